#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Kills the leader while the NBD server is not responding. No node may report a takeover until
# the server responds again. A restarted server must read its epoch from the disk and reject
# older epochs.
# See tests/CASES 1.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 3
lab_target
lab_start_workload --stale
leader=$LAB_LEADER
lab_suspend_process "$LAB_TARGET"
lab_kill_with_holder "$leader"
never 1 "a takeover was reported without the target" lab_find_other_leader "$leader"
kill -CONT "$LAB_TARGET"
must 8 "somebody writes when the target is back" lab_wrote_since "$LAB_MARK"
say "$LAB_GAP"

line=$(lab_count_log_lines "$leader")
lab_node "$leader"
must 8 "the killed node joins again" lab_has_logged_since "$leader" "$line" ' joined '
lab_stop_process "$LAB_TARGET"
lab_target
must 8 "somebody leads after the target restarted" lab_find_leader
mark=$(lab_mark)
lab_kill_with_holder "$LAB_LEADER"
must 8 "the restarted target serves the next epoch" lab_wrote_since "$mark"
say "$LAB_GAP"
lab_check
