#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Grows an odd-sized LUN with a quorum area at its end to 3 TiB. That is too large to search for
# the former end, so the commands must locate the area from the size of the ext4, XFS or LVM
# data in front of it.
. "$(dirname "$0")/../lib/lab.sh"

disks_begin losetup mkfs.ext4 mkfs.xfs pvcreate
WAS=$(((411 << 20) + 3 * 4096 + 512))

# Each takes all of DEVICE.
ext4() {
	mkfs.ext4 -qF "$1"
}
xfs() {
	mkfs.xfs -qf "$1"
}
lvm() {
	pvcreate -qqy "$1"
}

# grown FILL: found again by every command, and not formatted.
grown() {
	local dev data begin
	truncate -s $WAS "$LAB_DISKS/$1"
	lab_attach_loop "$LAB_DISKS/$1"
	dev=$LAB_LOOP
	expect_exit 0 make_area --reserve end "$dev"
	begin=$(rf --json probe "$dev" | jq .area_offset_bytes)
	expect "$1: the area lies in the end" [ "$begin" -gt $((WAS - (2 << 20))) ]
	lab_attach_loop "$LAB_DISKS/$1" --sizelimit "$begin" # as a gate gives it
	data=$LAB_LOOP
	expect_exit 0 "$1" "$data"
	lab_detach_loop "$data"
	truncate -s 3T "$LAB_DISKS/$1"
	losetup -c "$dev" || lab_skip "losetup -c does not work here"
	expect_exit 0 rf probe "$dev"
	expect_exit 0 rf verify "$dev"
	expect_exit 107 make_area --reserve end "$dev"
	expect_output "already holds a quorum area: cluster 'lab'"
}

for fill in ext4 xfs lvm; do
	grown $fill
done
say "found behind ext4, xfs and LVM after the device had grown to 3 TiB"
