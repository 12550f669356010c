#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Starts a host on a copy of the quorum disk. Both hosts must report the fault, and the host that
# starts later must not campaign. The fault must end when that host uses the shared disk.
. "$(dirname "$0")/../lib/lab.sh"

export LAB_FENCE=expiry
lab_begin 2 --quorum survivors

reports_fault() {
	tool "$1" --json status | json_true '.areas[0].health | contains("disk-not-shared")'
}
# start_on_copy NAME NODE-ID: start host 2 on that copy, and wait for the fault on both hosts.
start_on_copy() {
	local i
	lab_attach_loop "$LAB_DISKS/$1"
	LAB_AREA=$LAB_LOOP LAB_DATA=$LAB_LOOP lab_conf 2 "$2" >"$LAB/node2.conf"
	lab_node 2
	for i in 1 2; do
		must 60 "host $i reports the copy '$1'" reports_fault $i
		expect_exit 2 tool $i status --check
		expect_exit 1 tool $i doctor --config "$LAB/node$i.conf"
		expect_output "copy of the disk"
	done
	# If host 1 stalled during the join, host 2 had no evidence yet and may lead.
	tool 2 resign "$LAB_VOLUME" >/dev/null 2>&1
	must 30 "host 2 does not lead" lab_is_not_leader 2
	never 1 "host 2 leads on the copy '$1'" lab_is_leader 2
	must 30 "host 1 logs the fault" lab_has_logged 1 "disk-not-shared node=$2 "
	lab_stop_node 2
}

cp "$LAB_DISKS/shared" "$LAB_DISKS/unused"
lab_node 1
must 30 "node 1 leads" lab_is_leader 1
cp "$LAB_DISKS/shared" "$LAB_DISKS/while-running"
cp "$LAB_DISKS/shared" "$LAB_DISKS/same-id"
start_on_copy unused 2
start_on_copy same-id 1
start_on_copy while-running 2

lab_conf 2 >"$LAB/node2.conf"
lab_node 2
must 60 "node 2 joins on the shared disk" lab_has_heard 1 2
must 60 "the fault ends" eval '! reports_fault 1 && ! reports_fault 2'
