#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Crashes both nodes of a cluster and restarts only one. That node must become leader after a
# bounded wait, although the other node's slot is still marked as in use.
# See tests/CASES 18 and 19.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 2 --quorum survivors
lab_target
lab_start_workload
dead=$LAB_LEADER
other=$((3 - dead))
lab_kill_with_holder $other
lab_kill_with_holder "$dead"
mark=$(lab_mark)
lab_node $other
must 10 "the node that came back writes" lab_wrote_since "$mark"
say "alone: $LAB_GAP"
lab_check
