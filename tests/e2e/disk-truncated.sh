#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Makes a quorum disk shorter than its area. The daemon must refuse to start on that disk, or
# continue with the other disks, and doctor must report a failure. If a disk shrinks while it is
# in use, the daemon must report that and stop using it.
. "$(dirname "$0")/../lib/lab.sh"

export LAB_FENCE=expiry
lab_begin 1 --quorum survivors
area_bytes=$((41 * 4096)) # what is left: half of it
shrink() {
	truncate -s $area_bytes "$LAB_DISKS/$1"
	losetup -c "$2" || lab_skip "losetup -c does not work here"
}
short="has $area_bytes bytes, but its quorum area needs [0-9]*. The device has shrunk"

one=$LAB_AREA
cp --sparse=always "$LAB_DISKS/shared" "$LAB_DISKS/whole"
shrink shared "$one"
lab_nodes 1
must 5 "the daemon ends" lab_has_exited "${LAB_DAEMON[1]}"
wait "${LAB_DAEMON[1]}"
[ $? -eq 74 ] || lab_fail "another exit than 74"
unset "LAB_DAEMON[1]"
expect "it says why" lab_has_logged 1 "error $one: The device $short"
expect_exit 1 tool 1 doctor --config "$LAB/node1.conf"
expect_output "FAIL size .*$one: The device has $area_bytes bytes"

# Of three, one shrinks under a leader, and grows again.
disks=()
make_three_quorum_disks
LAB_AREA="${disks[0]}, ${disks[1]}, ${disks[2]}" LAB_DATA=
disks_good() {
	tool 1 --json status | grep -q "\"disks_good\": $1"
}
lab_nodes 1
must 8 "node 1 leads" lab_is_leader 1
shrink quorum2 "${disks[1]}"
must 30 "the node lets go of it" disks_good 2
expect_exit 0 tool 1 status
expect_output "${disks[1]}: The device $short"
expect "it leads on" lab_is_leader 1
truncate -s 4M "$LAB_DISKS/quorum2"
losetup -c "${disks[1]}"
must 30 "the disk is used again" disks_good 3
[ "$(grep -c 'disk-missing' "$LAB/node1.log")" = 1 ] || lab_fail "not said once"
say "one too short, one of three that shrank"
