#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Kills all daemons together, once also during a claim, and restarts them at once, while their
# slots still appear to be in use. Epochs must only increase. A restarted daemon must log that
# it waits, and the wait must be bounded.
# See tests/CASES 8, 18, 19 and 28.
. "$(dirname "$0")/../lib/lab.sh"

epochs() {
	sed -n 's/.* decided .*epoch=\([0-9]*\).*/\1/p' "$LAB"/node*.log | sort -n | tail -n 1
}

wrote_after() {
	"$LAB_BIN/rf-gap" --newer "$1" "$LAB"/write[0-9]*.log
}

lab_begin 2 --quorum survivors
lab_target
lab_nodes 1 2
lab_writers
must 8 "a first leader" lab_find_leader

for round in 1 2; do
	lab_kill_with_holder 1
	lab_kill_with_holder 2
	top=$(epochs) # only now: node 2 may have taken over between the two kills
	line=$(lab_count_log_lines 1)
	lab_nodes 1 2
	must 3 "round $round: it says that it waits" lab_has_logged_since 1 "$line" ' join-wait '
	# In the middle of the election: the claim begins, and its node dies.
	must 8 "round $round: somebody claims" lab_has_logged_since 1 "$line" ' (quorum|decided|learned|leader) '
	if [ "$round" = 1 ]; then
		lab_kill_with_holder 1
		lab_node 1
	fi
	must 8 "round $round: somebody writes in a newer epoch than $top" wrote_after "$top"
done
lab_check
