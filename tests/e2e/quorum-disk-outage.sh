#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Stalls the quorum disk on all nodes for three leases. All daemons must keep running, and none
# may still lead. A leader must be elected soon after the disk recovers.
# See tests/CASES 20.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 3
for i in 1 2 3; do
	lab_path $i
done
lab_target
lab_start_workload
for i in 1 2 3; do
	lab_path_stall $i
done
lab_hold_fault 3 # three leases: longer than any of them may hold
for i in 1 2 3; do
	lab_is_daemon_running $i || lab_fail "daemon of node $i died without its disk"
	lab_is_leader $i && lab_fail "node $i says that it leads, three leases without a disk"
done
mark=$(lab_mark)
for i in 1 2 3; do
	lab_path_resume $i
done
must 6 "somebody writes after the disk is back" lab_wrote_since "$mark"
say "after the blackout: $LAB_GAP"
lab_check
