#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Cuts the power of the leader's VM while it writes, and checks that another node takes over.
# The VM restarts while its slot still appears to be in use. It must rejoin, and lead again when
# the other node fails.
# See tests/CASES 19.
. "$(dirname "$0")/../../lib/lab.sh"

lab_begin 3
lab_start_workload
old=$LAB_LEADER
lab_crash "$old"
must 6 "another node writes" lab_wrote_since "$LAB_MARK"
say "crashed node $old: $LAB_GAP"
lab_boot "$old"
must 20 "the machine is back" vm_reset_node "$old"
line=$(lab_count_log_lines "$old")
lab_node "$old"
lab_writer "$old"
must 10 "its daemon joins" lab_has_logged_since "$old" "$line" ' joined '
must 5 "a leader" lab_find_leader
second=$LAB_LEADER
lab_crash "$second"
must 6 "somebody writes after the second crash" lab_wrote_since "$LAB_MARK"
say "crashed node $second: $LAB_GAP"
lab_check
