#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a follower does not displace the leader if it cannot receive, cannot send, or
# loses 40% of its packets. A leader that is cut off from both followers must be replaced, and
# its writes must be rejected.
# See tests/CASES 21.
. "$(dirname "$0")/../lib/lab.sh"

epoch() {
	tool "$1" --json leader "$LAB_VOLUME" | sed -n 's/.*"epoch": *\([0-9]*\).*/\1/p' | head -n 1
}

lab_begin 3
lab_target
lab_start_workload --stale
leader=$LAB_LEADER
follower=$((leader % 3 + 1))
before=$(epoch "$leader")

moved() {
	[ "$(epoch "$leader")" != "$before" ] || lab_is_not_leader "$leader"
}

lab_cut $follower in
never 1 "a follower that hears nobody displaced the leader" moved
lab_cut $follower out
never 1 "a follower that nobody hears displaced the leader" moved
lab_lossy $follower 40
never 1 "loss of 40 % displaced the leader" moved
lab_heal $follower

lab_cut "$leader"
mark=$(lab_mark)
must 6 "the larger side writes" lab_wrote_since "$mark"
say "cut node $leader: $LAB_GAP"
lab_heal "$leader"
must 5 "one leader" lab_find_leader
lab_check
