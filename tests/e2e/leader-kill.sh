#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Kills one leader with SIGKILL. Then suspends the next leader for longer than its lease, and
# resumes it while its writer still tries to write. No stale write may reach the disk, and a
# restarted daemon must not inherit a lease.
# See tests/CASES 6 and 17.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lab.sh"

lab_begin 3
lab_target
lab_start_workload --stale

first=$LAB_LEADER
for signal in STOP CONT; do # who tells of the death is not put out by it
	lab_signal_holder $signal "$first" || lab_fail "no ringfence-will"
done
lab_kill_node "$first"
must 5 "somebody else writes after the kill" lab_wrote_since "$LAB_MARK"
say "killed node $first: $LAB_GAP"
for ((i = 1; i <= LAB_N; i++)); do
	[ $i = "$first" ] ||
		must 2 "node $i hears of the death" lab_has_logged $i " peer-died node=$first "
done
line=$(lab_count_log_lines "$first")
lab_node "$first"
must 8 "the killed node joins again" lab_has_logged_since "$first" "$line" ' joined '
expect "the new incarnation leads without an election" \
	eval '! lab_has_logged_since "$first" "$line" " opened "'

must 5 "a leader" lab_find_other_leader "$first"
second=$LAB_LEADER
mark=$(lab_signal STOP "$second")
must 5 "somebody else writes after the stop" lab_wrote_since "$mark"
say "stopped node $second: $LAB_GAP"
lab_signal CONT "$second" >/dev/null
must 5 "the stopped node learns that it lost" lab_has_logged "$second" ' (superseded|losing) '
must 5 "a leader" lab_find_leader
lab_check
[ "$(lab_count refused)" -gt 0 ] || [ "$(lab_count turned_away)" -gt 0 ] ||
	lab_fail "the stale writers were never refused: they did not try"
