#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Moves the wall clock of the leader forward and back by an hour, while the boot clocks of the
# two nodes differ by an hour. The leadership must not be affected.
# See tests/CASES 23.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 2 --quorum survivors
shift_lib=$LAB_BUILD/lib/rf-clockshift.so
[ -f "$shift_lib" ] || lab_skip "needs $shift_lib; run make tests"
unshare --time --boottime 3600 --monotonic 3600 --fork true 2>/dev/null ||
	lab_skip "no time namespaces here"
lab_target
LAB_UNDER="env LD_PRELOAD=$shift_lib RF_CLOCKSHIFT=$LAB/hour" lab_node 1
lab_writer 1
must 8 "node 1 leads" lab_is_leader 1
LAB_UNDER="unshare --time --boottime 3600 --monotonic 3600" lab_node 2
must 8 "node 2 joins" lab_has_logged 2 ' joined '

touch "$LAB/hour"
never 2 "an hour forth ended a leadership" lab_is_not_leader 1
rm "$LAB/hour"
never 2 "an hour back ended a leadership" lab_is_not_leader 1
lab_kill_node 1
must 6 "node 2, an hour ahead, leads after a crash" lab_is_leader 2
lab_check
