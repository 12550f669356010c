#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks daemon/lib/cache on real devices: which write errors an epoch reports, which filesystems
# are thawed, and which users are found.
. "$(dirname "$0")/../lib/lab.sh"

lab_require_root
lab_require_programs unshare
# A namespace that another test creates would copy the mounts, and keep their filesystems in use.
[ -n "${STACK_ALONE-}" ] || STACK_ALONE=1 exec unshare --mount "$0" "$@"
lab_require_built rf-stack
disks_begin mkfs.ext4 mkfs.xfs fallocate fsfreeze addpart mkswap
stack=$LAB_BIN/rf-stack
cd "$LAB" || exit
mkdir thin mnt inner
mount -t tmpfs -o size=80m none thin || lab_skip "cannot mount a tmpfs"
lab_on_exit umount -l "$LAB/thin"
lab_on_exit umount -lq "$LAB/inner" "$LAB/mnt"
truncate -s 320M thin/data
lab_attach_loop "$LAB/thin/data" --partscan
export device=$LAB_LOOP
lab_exclude_udev "$device"

# These commands make the storage reject writes to unused blocks, and write to such blocks.
fill='! cp /dev/zero thin/filler 2>/dev/null'
dirty='head -c 1M /dev/urandom'

erase() {
	must 30 "the device is unused" "$stack" leftover "$device"
	rm -f thin/filler
	expect_exit 0 fallocate --punch-hole --length 320M thin/data
	expect_exit 0 blockdev --flushbufs "$device"
}

# loses WORK STOP: the writeback must report a failure.
loses() {
	expect_exit 74 "$stack" epoch "$device" "$@"
	expect_output '^The writeback of .* failed'
	erase
}

say "An error survives the fsync(2) of another program, and the last close of a partition."
loses "$fill; $dirty >\$device; ! sync -d \$device" true
expect_exit 0 addpart "$device" 1 2048 65536
loses "$fill; $dirty >\${device}p1" true

say "An older error is discarded, and the partitions stay removable."
expect_exit 0 sh -c "$fill; $dirty >\$device; $dirty >\${device}p1; blockdev --flushbufs \$device"
expect_exit 0 "$stack" epoch "$device" true true
expect_exit 0 "$stack" epoch "$device" 'delpart $device 1' true
erase

say "An error survives the unmount, and the filesystem is released before the writeback."
released='for i in $(seq 600); do ls -d /sys/fs/*/${device##*/} 2>/dev/null || exit 0; sleep 0.05; done; false'
for type in ext4 xfs; do
	loses "mkfs.$type -q \$device; mount \$device mnt; sync -f mnt; $fill" \
		"$dirty >mnt/file && umount mnt && $released"
done
mounted='mkfs.ext4 -q $device; mount $device mnt; sync -f mnt'
loses "$mounted; $fill" "exec 3>mnt/file; umount -l mnt; sleep 0.3; $dirty >&3; exec 3>&-; $released"
mkfifo ready go
loses "unshare --mount sh -c '$mounted; $fill; : >ready; : <go; $dirty >mnt/file' & : <ready" ": >go; $released"
expect_exit 0 "$stack" epoch "$device" "$mounted" "$dirty >mnt/file && umount mnt"
expect_output '^unheld=0'
erase

say "A filesystem on a removable device is not held, but its errors so far are collected."
expect_exit 74 "$stack" epoch "$device" \
	"mkfs.ext4 -q \$device; mount \$(losetup -f --show --direct-io=on \$device | tee loop) mnt; sync -f mnt; $fill; $dirty >mnt/file" \
	'loop=$(cat loop); umount mnt; [ ! -e /sys/fs/ext4/${loop##*/} ] && losetup -d $loop'
expect_output '^unheld=1'
erase

say "Nested filesystems of another namespace are thawed."
unshare --mount sh -ec "$mounted"'; truncate -s 8M mnt/image; mkfs.ext4 -q mnt/image; mount -o loop mnt/image inner
	fsfreeze -f inner; fsfreeze -f mnt; : >ready; : >inner/file; : >mnt/file; : >thawed; : <go' &
owner=$!
lab_on_exit "$stack" thaw "$device"
: <ready
expect_exit 0 "$stack" users "$device"
expect_output " the mount $LAB/mnt of process $owner\$"
expect_output " the mount $LAB/inner of process $owner\$"
expect_output ' device loop[0-9]*$'
expect "the writer is blocked" test ! -e thawed
expect_exit 0 "$stack" thaw "$device"
must 30 "the writer continues" test -e thawed
: >go
must 30 "the device is unused" "$stack" leftover "$device"

# is_left TEXT: TEXT describes the first leftover.
is_left() {
	expect_exit 1 "$stack" leftover "$device"
	expect_output "^$1\$"
}

say "Each kind of leftover is named, and a reader is none."
expect_exit 0 mount "$device" mnt
is_left "the mount $LAB/mnt"
exec {file}>mnt/file
expect_exit 0 umount -l mnt
is_left "the mount of ${device##*/} without a mount point"
exec {file}>&-
erase
expect_exit 0 mkswap -q "$device" 1024
if swapon "$device"; then
	left=$("$stack" leftover "$device")
	expect_exit 0 swapoff "$device"
	expect "swap space is named" [ "$left" = "the swap space on ${device##*/}" ]
fi
sleep infinity 3<"$device" &
reader=$!
sleep infinity 3<>"$device" 4<>"$device" &
writer=$!
LAB_PIDS+=("$reader" "$writer")
must 30 "the reader runs" grep -q sleep "/proc/$reader/comm"
must 30 "the writer runs" grep -q sleep "/proc/$writer/comm"
is_left "process $writer .sleep."
expect_exit 0 "$stack" users "$device"
expect_output "/$writer/$(cut -d ' ' -f 22 "/proc/$writer/stat") process $writer .sleep.\$"
expect_output " process $reader .sleep. reads\$"
kill "$writer"
must 30 "the device is unused" "$stack" leftover "$device"

say "A loop device is found even if it cannot be queried."
lab_attach_loop "$device"
expect_exit 1 unshare --mount sh -c 'mount --bind /dev/null "$1" && exec "$0" leftover "$device"' "$stack" "$LAB_LOOP"
expect_output "^device ${LAB_LOOP##*/}\$"

say "A removed device has no users."
expect_exit 0 "$stack" leftover "$LAB/missing"
