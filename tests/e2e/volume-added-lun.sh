#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a leader keeps its epoch while a reload adds a LUN, also with missing-devices (rule ADD_DEVICES).
. "$(dirname "$0")/../lib/lab.sh"
lab_use array

# add_lun NAME: add the LUN on the leader, and then on the standby.
add_lun() {
	local node
	lab_add_lun "$1"
	for node in 1 2; do
		sed -i "/^fence = /i device = $LAB/host$node/$1" "$LAB/node$node.conf"
		expect_exit 0 tool "$node" reload
	done
	lab_await_key_reads 1 20
	lab_expect_writes 1 "$1"
	lab_expect_fenced 2 "$1"
	must 30 "node 2 is a standby in the first epoch" lab_status_is 1 '.volumes[0] | .standby == 2 and .epoch == 1'
	expect "no fence operation has failed" eval "! lab_has_logged 1 gate-failed"
}

lab_begin 2 --quorum survivors --heartbeat 250ms --suspect 3s --isolation 6s --lease 6s --in-flight 6s --slot-timeout 6s
lab_use_array 1 2
lab_node 1
must 60 "node 1 leads" lab_is_leader 1
lab_node 2
must 30 "node 2 is a standby" lab_status_is 1 '.volumes[0].standby == 2'

say "A second and a third LUN are added."
add_lun second
add_lun third

say "One LUN may be missing from now on, and a fourth is added."
sed -i '/^fence = /a missing-devices = 1' "$LAB"/node[12].conf
add_lun fourth

say "A fifth LUN is added."
add_lun fifth
