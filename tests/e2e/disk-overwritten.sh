#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Overwrites the quorum area under running daemons. The nodes must stop leading and writing, and
# report the cause. The recovery in ringfence-guide(7) must keep the data beside the area.
. "$(dirname "$0")/../lib/lab.sh"

export LAB_FENCE=expiry
lab_require_programs blkid wipefs mkswap mkfs.ext4
lab_begin 2 --quorum survivors

has_guard() {
	[ "$(blkid -p -o value -s LABEL "$LAB_AREA")" = ringfence ]
}
reports_fault() {
	tool "$1" status | sed -n 1p | grep -q "a quorum disk was overwritten"
}
checksum() {
	tail -c "+$(($1 + 1))" "$LAB_DISKS/shared" | cksum
}
zero_head() {
	dd if=/dev/zero of="$1" bs=64k count=1 oflag=direct status=none
}
# A swap signature replaces only the superblock. The reload starts a scrub, which must not repair it.
make_swap() {
	mkswap -f "$1" && tool 1 reload && tool 2 reload
}

# overwrite_and_recover COMMAND...: run the command on the disk of a running cluster.
overwrite_and_recover() {
	local i before
	lab_nodes 1 2
	must 30 "a node leads" lab_find_leader
	must 30 "both nodes have joined" lab_has_heard 1 2
	expect_exit 0 "$@" "$LAB_AREA"
	for i in 1 2; do
		must 40 "node $i reports the fault after $1" reports_fault $i
		must 10 "node $i does not lead" lab_is_not_leader $i
		expect_exit 2 tool $i status --check
	done
	before=$(checksum 0)
	expect_exit 1 tool 1 doctor --config "$LAB/node1.conf"
	expect_output "RECOVER AN OVERWRITTEN AREA"
	grep -e --replace "$LAB/out" && lab_fail "doctor advises replacing the only disk"
	lab_stop_node 1
	lab_stop_node 2
	expect "no node has written to the disk" [ "$(checksum 0)" = "$before" ]
	lab_format "$LAB_AREA" --quorum survivors --force
}

expect "blkid recognizes the disk" has_guard
expect_exit 0 wipefs --all "$LAB_AREA"
expect_exit 0 rf repair --dry-run --json "$LAB_AREA"
expect_output '"changed": true'
has_guard && lab_fail "wipefs does not recognize the disk"
expect_exit 0 rf repair --yes "$LAB_AREA"
expect "repair restores the signature" has_guard

# These programs leave every record of an area intact if a change has moved it.
move_area() {
	expect_exit 0 rf change --yes --offline --nodes 3 "$LAB_AREA"
}

overwrite_and_recover mkfs.ext4 -qF
write_bytes "$LAB_AREA" "$LAB_OFFSET" "user data"
data=$(checksum "$LAB_OFFSET")
overwrite_and_recover zero_head
overwrite_and_recover make_swap
move_area
overwrite_and_recover make_swap
move_area
overwrite_and_recover zero_head
lab_nodes 1 2
must 30 "a node leads after the recovery" lab_find_leader
expect "the data is unchanged" [ "$(checksum "$LAB_OFFSET")" = "$data" ]
