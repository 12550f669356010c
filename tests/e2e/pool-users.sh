#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the test before a join finds each kind of writer of a LUN (rule PR_DRAIN), and
# accepts a reader. tests/vm/guest/pool-array.sh covers multipath devices and their paths.
. "$(dirname "$0")/../lib/lab.sh"

lab_require_built rf-lun-user
disks_begin partx sfdisk
lab_disk lun 4
lun=$LAB_DEV

is_unused() {
	"$LAB_BIN/rf-lun-user" find "$lun"
}

# expect_user KIND NODE PATTERN: hold the device NODE in the given way during the test.
expect_user() {
	expect_exit 1 "$LAB_BIN/rf-lun-user" "$1" "$2" "$lun"
	expect_output "$3"
}

read -r major minor < <(stat -c '%Hr %Lr' "$lun")
mknod "$LAB/node" b "$major" "$minor"

must 20 "a reader is no user" "$LAB_BIN/rf-lun-user" read "$lun" "$lun"
expect_user write "$LAB/node" '^process .*(rf-lun-user)'
expect_user thread "$lun" '^process .*(rf-lun-user)'
expect_user map "$lun" '^a mapping of process'
expect_user receive "$lun" '^process .*(rf-lun-user)'
expect_user send-and-read "$lun" '^a file sent to process'
must 20 "another file in a socket is no user" "$LAB_BIN/rf-lun-user" send-and-read /dev/null "$lun"
must 20 "an exclusive claim is found" eval \
	"'$LAB_BIN/rf-lun-user' claim $lun $lun | grep -q '^a hidden user of loop'"
"$LAB_BIN/rf-lun-user" ring "$lun" "$lun" >"$LAB/ring.log"
[ $? = 77 ] || expect "a registered file is found" grep -q '^an io_uring of process' "$LAB/ring.log"

say "A partition counts only while it has a writer."
lab_exclude_udev "$lun"
echo , | sfdisk -q --no-reread --no-tell-kernel "$lun"
partx -a "$lun"
must 20 "the partition is no user" is_unused
expect_user map "${lun}p1" '^a mapping of process'
partx -d "$lun"

say "A loop device is found although its backing node is gone."
lab_attach_loop "$LAB/node"
rm "$LAB/node"
must 20 "the loop device is named" eval "is_unused | grep -qx 'device ${LAB_LOOP#/dev/}'"
