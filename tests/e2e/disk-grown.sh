#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Grows a LUN that has a quorum area at its end. The node must continue to lead and must be able
# to restart, and the commands must still find the area. format must refuse the device, even
# with --force while the node is running.
. "$(dirname "$0")/../lib/lab.sh"

export LAB_FENCE=expiry
lab_begin 1 --quorum survivors --reserve end
dev=$LAB_AREA was=$(blockdev --getsize64 "$LAB_AREA")
lab_nodes 1
must 5 "node 1 leads" lab_is_leader 1
truncate -s $((was + (300 << 20))) "$LAB_DISKS/shared"
losetup -c "$dev" || lab_skip "losetup -c does not work here"
expect "the device has grown" [ "$(blockdev --getsize64 "$dev")" -gt "$was" ]

another() {
	rf format --yes --cluster new --nodes 2 --volume v --profile fast --reserve end "$@" "$dev"
}
expect_exit 0 rf probe "$dev"
expect_output "area of cluster 'lab'"
expect_exit 0 rf verify "$dev"
expect_exit 107 another
expect_output "already holds a quorum area: cluster 'lab'"
expect_exit 107 another --force
expect_output 'a running node writes to it'
expect_exit 0 tool 1 doctor --config "$LAB/node1.conf"
expect "it leads on" lab_is_leader 1

lab_stop_node 1
lab_nodes 1
must 5 "it leads after a restart" lab_is_leader 1
! grep -E 'disk-missing|blank' "$LAB/node1.log" || lab_fail "it lost sight of the area"
lab_stop_node 1

# Once it may be overwritten nothing of it is left.
expect_exit 0 another --force
expect_exit 0 rf probe "$dev"
expect_output "area of cluster 'new'"
[ "$(grep -c "already holds a quorum area" <(another 2>&1))" = 1 ] || lab_fail "two areas"

# udev probes each LV at its activation and after each write. A long search would make `lvchange -an` fail.
DM_LV_NAME=lv expect_exit 0 rf probe --export "$dev"
truncate -s 1G "$LAB_DISKS/lv"
lab_attach_loop "$LAB_DISKS/lv"
count_reads() { awk '{print $1}' "/sys/block/${LAB_LOOP##*/}/stat"; }
lab_exclude_udev "$LAB_LOOP"
before=$(count_reads)
DM_LV_NAME=lv expect_exit 2 rf probe --export "$LAB_LOOP"
reads=$(($(count_reads) - before))
((reads > 0 && reads <= 20)) || lab_fail "The probe of an LV has made $reads reads."
say "grown by 300 MiB: leads on, starts again, not formatted"
