#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the leader accepts a move directly after `ringfence resume` on the standby, and
# refuses a handover directly after `ringfence pause` (rule READY_NOTICE).
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 2 --quorum survivors --heartbeat 1s --suspect 5s --isolation 10s --lease 10s --in-flight 10s --slot-timeout 5s
lab_target
lab_nodes 1
must 30 "node 1 leads" lab_is_leader 1
lab_node 2
must 30 "node 2 receives heartbeats" lab_has_heard 2 1
must 30 "node 1 receives heartbeats" lab_has_heard 1 2

for leader in 1 2 1; do
	standby=$((3 - leader))
	expect_exit 0 tool $standby pause
	expect_exit 75 tool $leader handover "$LAB_VOLUME"
	expect_output "is paused"
	expect_exit 0 tool $standby resume
	expect_exit 0 tool $leader move "$LAB_VOLUME" --step release
	expect "node $standby leads" lab_is_leader $standby
done
