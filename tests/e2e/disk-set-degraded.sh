#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the disk commands on an area of three disks, of which one is missing, empty, corrupt or
# out of date. The commands must read the other disks and report the problem. They must warn if
# they have read less than a majority.
. "$(dirname "$0")/../lib/lab.sh"
lab_use seed

disks_begin jq
q=("$LAB_DISKS"/q1 "$LAB_DISKS"/q2 "$LAB_DISKS"/q3)
truncate -s 4M "${q[@]}"
expect_exit 0 make_area --reserve whole "${q[@]}"
for x in "${q[@]}"; do
	seed_past "$x"
	seed "$x" slot 0 2 state=0x892f902b incarnation=77 host=san-b generation=1 seq=3
	cp "$x" "$x-clean"
done
fresh() {
	local x
	for x in "${q[@]}"; do
		cp "$x-clean" "$x"
	done
}
# The last word of each command on these disks, without what was noted.
history_of() {
	rf -q --json history "$@" 2>/dev/null | jq -c '.volumes[0] | [.epoch_sector.epoch, (.leaderships | length)]'
}
whole=$(history_of "${q[@]}")
[ "$whole" = '[11,10]' ] || lab_fail "history of three: $whole"

# readers EXIT-OF-VERIFY DISK...: every command that only reads goes on.
readers() {
	local code=$1
	shift
	[ "$(history_of "$@")" = "$whole" ] || lab_fail "history of $*: $(history_of "$@")"
	expect_exit 0 rf history "$@"
	expect_exit 0 rf timeline "$@"
	expect_output 'epoch 11'
	expect_exit 0 rf timeline --svg "$LAB/t.svg" "$@"
	expect_exit 0 rf slots "$@"
	expect_output '^ *2 san-b +joined '
	expect_exit 0 rf dump --record claims "$@"
	expect_output '^  epoch +11'
	expect_exit 0 rf watch --once "$@"
	expect_output 'san-b'
	expect_exit 0 rf image --force --to "$LAB_DISKS/image" "$@"
	expect_exit "$code" rf verify "$@"
}

readers 0 "${q[@]}"
readers 0 "${q[0]}" "${q[2]}" # two are a majority: nothing to note but in verify
! grep -q 'may exist on the other disks' "$LAB/out" || lab_fail "a majority is noted: $(cat "$LAB/out")"
expect_output 'area has 3 disks, but only 2 were checked'

# Behind: the newest of each record counts. Alone it is no majority, and that is noted.
seed "${q[2]}" epoch 0 0 epoch=10 owner=3 incarnation=1058 seq=10
seed "${q[2]}" slot 0 2 state=0x892f902b incarnation=70 host=san-x generation=1 seq=2
for c in history timeline slots dump; do
	expect_exit 0 rf $c "${q[2]}"
	expect_output 'area has 3 disks, but only 1 can be used here.*may exist on the other disks'
done
dd if=/dev/zero of="${q[2]}" bs=4096 seek=23 count=1 conv=notrunc status=none
readers 1 "${q[2]}" "${q[0]}" "${q[1]}" # its history 11 is torn
fresh

# Not there; empty; without superblocks; truncated.
readers 74 "$LAB_DISKS/none" "${q[1]}" "${q[2]}"
expect_output 'none: Failed to open the device: No such file'
expect_output 'none: Failed to read the device'
expect_exit 0 rf history "${q[0]}" "$LAB_DISKS/none" "${q[2]}"
expect_output 'Continuing with 2 of the 3 specified disks'
dd if=/dev/zero of="${q[0]}" bs=1M count=4 conv=notrunc status=none
readers 2 "${q[@]}"
expect_output 'q1: The device is not a disk of this quorum area'
fresh
write_bytes "${q[1]}" 300 torn
write_bytes "${q[1]}" $((88 * 4096 + 300)) torn
readers 1 "${q[@]}"
expect_output 'q2: superblock, byte 0: .*no valid backup superblock was found'
rf --json verify "${q[@]}" | json_true --arg q "${q[1]}" '.verdict == 1 and
	any(.findings[]; .device == $q and .record == "superblock" and .offset_bytes == 0)' >/dev/null ||
	lab_fail "verify --json of a lost superblock"
fresh
truncate -s 100K "${q[1]}"
expect_exit 0 rf history "${q[@]}"
expect_output 'epoch 11'
expect_exit 1 rf verify "${q[@]}"
expect_output 'truncated'
fresh

# A pipe as a device: opening it would wait for its other end.
mkfifo "$LAB/pipe"
for c in history verify dump "watch --once" probe repair "wipe --yes" "image --to $LAB_DISKS/p"; do
	# shellcheck disable=SC2086 # words
	expect_exit 74 timeout $LAB_HANG_S "$LAB_BIN/ringfence" $c "$LAB/pipe"
	expect_output 'neither a block device nor an image file'
done

# One of another area was not meant; what writes wants all of them.
truncate -s 4M "$LAB_DISKS/other"
expect_exit 0 rf format --yes --cluster prod --nodes 3 --volume vol0 --profile fast "$LAB_DISKS/other"
expect_exit 65 rf history "${q[0]}" "$LAB_DISKS/other" "${q[2]}"
expect_exit 74 rf repair --yes "$LAB_DISKS/none" "${q[1]}" "${q[2]}"
expect_exit 74 rf wipe --yes "$LAB_DISKS/none" "${q[1]}" "${q[2]}"
for x in "${q[@]}"; do
	cmp "$x" "$x-clean" || lab_fail "$x was written"
done

# An image of each is as good as the disk; state and work are found on two of three.
expect_exit 0 rf image --force --to "$LAB_DISKS/image" "${q[@]}"
[ "$(history_of "$LAB_DISKS"/image.[123])" = "$whole" ] || lab_fail "history of images"
expect_exit 0 rf verify "$LAB_DISKS"/image.[123]
expect_exit 0 rf -q work list --device "${q[0]}" --device "$LAB_DISKS/none" --device "${q[1]}" vol0
say "three disks, one of them missing, empty, damaged, behind"
