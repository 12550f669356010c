#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that wipe erases only the quorum area, and exits with 107 unless --force is given if
# the area may be in use. Also checks that image copies only the area and reports unreadable
# sectors.
. "$(dirname "$0")/../lib/lab.sh"
lab_use seed

disks_begin
image=$LAB_DISKS/area
truncate -s 16M "$image"
expect_exit 0 rf format --yes --cluster lab --nodes 3 --volume vol0 --profile san \
	--heartbeat 400ms "$image"
seed_past "$image"
bytes=$((89 * 4096))
printf 'data of somebody' | dd of="$image" bs=1 seek=$((8 << 20)) conv=notrunc status=none
cp "$image" "$LAB_DISKS/clean"

# ---- image ----
expect_exit 64 rf image "$image"
expect_exit 0 rf image --to "$LAB_DISKS/copy" "$image"
cmp -n "$bytes" "$image" "$LAB_DISKS/copy" || lab_fail "the copy differs"
[ "$(stat -c %s "$LAB_DISKS/copy")" = "$bytes" ] || lab_fail "the copy is more than the area"
[ "$(stat -c %a "$LAB_DISKS/copy")" = 600 ] || lab_fail "others may read the copy"
for words in '^good: cluster' 'epoch 11, claimed by node 1' '^ballot of node 1 on volume 0' \
	'^superblock copy' 'area at byte 0' '==== ringfence slots'; do
	grep -q "$words" "$LAB_DISKS/copy.txt" || lab_fail "the report has no '$words'"
done
# Everything that reads works on it.
for command in verify history slots 'dump --unused'; do
	# shellcheck disable=SC2086 # an option of its own
	cmp <(rf $command "$image" 2>&1) <(rf $command "$LAB_DISKS/copy" 2>&1) ||
		lab_fail "$command: the copy says something else"
done
expect_exit 107 rf image --to "$LAB_DISKS/copy" "$image"
expect_output 'already exists'
expect_exit 0 rf image --force --to "$LAB_DISKS/copy" "$image"
ln -s "$LAB_DISKS/clean" "$LAB_DISKS/link"
expect_exit 74 rf image --force --to "$LAB_DISKS/link" "$image"
cmp "$image" "$LAB_DISKS/clean" || lab_fail "image followed a link"
# A damaged area is what it is for; at the end of a device; all keys in JSON.
write_bytes "$image" 80 rot
expect_exit 0 rf --json image --to "$LAB_DISKS/hurt" "$image"
for key in schema images device image copied_bytes unreadable_bytes report; do
	expect_output "\"$key\":"
done
grep -q 'damaged:.*superblock' "$LAB_DISKS/hurt.txt" || lab_fail "the report knows no damage"
truncate -s 16M "$LAB_DISKS/end"
expect_exit 0 make_area --reserve end "$LAB_DISKS/end"
expect_exit 0 rf image --to "$LAB_DISKS/end-copy" "$LAB_DISKS/end"
expect_exit 0 rf verify "$LAB_DISKS/end-copy"
[ "$(du -k "$LAB_DISKS/end-copy" | cut -f 1)" -lt 1024 ] || lab_fail "the copy has no holes"
# Sectors that cannot be read are holes with a name.
if command -v nbdfuse >/dev/null && [ -w /dev/fuse ]; then
	mkdir "$LAB_DISKS/bad-path"
	lab_serve_nbd "$LAB_DISKS/bad-path/sock" "$LAB/bad.log" eval get_size="echo $((16 << 20))" \
		pread="if [ \$4 -lt 86016 ] && [ \$((\$3 + \$4)) -gt 81920 ]; then echo EIO bad sector >&2; exit 1; fi
			dd if=$LAB_DISKS/clean skip=\$4 count=\$3 iflag=count_bytes,skip_bytes status=none"
	lab_mount_nbd -r "$LAB_DISKS/bad-path/disk" --unix "$LAB_DISKS/bad-path/sock"
	expect_exit 74 rf image --to "$LAB_DISKS/bad" "$LAB_DISKS/bad-path/disk"
	expect_output 'Failed to read 4096 bytes'
	grep -q 'holes in the image, at byte offsets 81920' "$LAB_DISKS/bad.txt" || lab_fail "the bad sector has no name"
	cmp -n 81920 "$LAB_DISKS/clean" "$LAB_DISKS/bad" || lab_fail "what was good is not there"
	cmp -i 86016 -n $((bytes - 86016)) "$LAB_DISKS/clean" "$LAB_DISKS/bad" ||
		lab_fail "what was good behind it is not there"
	# Records are read many at a time: the one that is bad is found all the same, and it alone.
	expect_exit 74 rf verify "$LAB_DISKS/bad-path/disk"
	expect_output 'history 8 of volume 0'
	[ "$(grep -c 'of volume\|of node' "$LAB/out")" -eq 1 ] || lab_fail "more is bad: $(cat "$LAB/out")"
	expect_exit 65 rf dump --record history "$LAB_DISKS/bad-path/disk"
	expect_output 'dump: 1 records are corrupt or unreadable'
	expect_exit 0 rf slots "$LAB_DISKS/bad-path/disk"
fi

# ---- wipe ----
cp "$LAB_DISKS/clean" "$image"
unchanged() {
	cmp "$image" "$LAB_DISKS/clean" || lab_fail "written by: $1"
}
expect_exit 0 rf wipe --dry-run "$image"
expect_output "Would erase .* bytes 0 to $((bytes - 1))\.$"
unchanged --dry-run
expect_exit 2 rf wipe --yes --cluster prod "$image"
unchanged --cluster
# A slot that a crash left, as long as it is silent: perhaps alive.
seed "$image" slot 0 2 state=0x892f902b incarnation=77 host=san-b generation=1
expect_exit 107 rf wipe --yes "$image"
expect_output 'node 2 \(san-b\) may still be running: the heartbeat slot on the quorum disk shows no clean shutdown'
expect_exit 0 rf verify "$image"
# Two readings: a slot that moves is alive.
(
	for ((n = 10; n < 2000; n++)); do
		"$LAB_BIN/rf-seed" "$image" slot 0 2 seq=$n
		sleep 0.02
	done
) &
writer=$!
LAB_PIDS+=("$writer")
expect_exit 107 rf wipe --yes "$image"
kill $writer
wait $writer 2>/dev/null
expect_output 'quorum area that is in use by node 2 \(san-b\)'
expect_exit 0 rf verify "$image"
# An unreadable slot may be anybody's.
seed "$image" slot 0 2 state=0x59c3a61d
write_bytes "$image" $((4096 + 300)) torn
expect_exit 107 rf wipe --yes "$image"
expect_output 'node 1 may still be running: the heartbeat slot on the quorum disk is unreadable'
expect_exit 0 rf wipe --yes --force "$image"
expect_output ': Erased the quorum area'
expect_exit 2 rf verify "$image"
cmp -n "$bytes" "$image" /dev/zero || lab_fail "not all of the area was erased"
cmp <(tail -c +$((bytes + 1)) "$image") <(tail -c +$((bytes + 1)) "$LAB_DISKS/clean") ||
	lab_fail "data beside the area was written"
expect_exit 2 rf wipe --yes "$image"
# Free slots need no force; several disks go together; the end of a device.
expect_exit 0 rf wipe --yes "$LAB_DISKS/end"
expect_exit 2 rf verify "$LAB_DISKS/end"
for i in 1 2 3; do
	truncate -s 8M "$LAB_DISKS/q$i"
done
expect_exit 0 make_area --reserve whole "$LAB_DISKS"/q[123]
expect_exit 0 rf wipe --yes "$LAB_DISKS"/q[123]
for i in 1 2 3; do
	expect_exit 2 rf dump "$LAB_DISKS/q$i"
done
# A device that is held by another one.
cp "$LAB_DISKS/clean" "$image"
lab_attach_loop "$image"
loop=$LAB_LOOP
if command -v python3 >/dev/null; then
	python3 -c 'import os, signal, sys
fd = os.open(sys.argv[1], os.O_RDWR | os.O_EXCL)
print("held", flush=True)
signal.pause()' "$loop" >"$LAB/held" &
	holder=$!
	LAB_PIDS+=("$holder")
	must 5 "the device is held" grep -q held "$LAB/held"
	expect_exit 107 rf wipe --yes "$loop"
	expect_output 'in use'
	expect_exit 0 rf verify "$loop"
	kill $holder
	wait $holder 2>/dev/null
fi
expect_exit 0 rf wipe --yes "$loop"
expect_exit 2 rf verify "$loop"
exit 0
