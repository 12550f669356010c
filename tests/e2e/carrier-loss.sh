#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Removes the carrier from the leader of a two-node cluster. The leader must detect that it is
# the isolated node and yield to the other one. If both nodes lose their carrier, the leader
# must keep the volume.
. "$(dirname "$0")/../lib/lab.sh"

plug() {
	ip -n "$LAB_TAG-b" link set "p$1" "$2"
}

lab_begin 2 --quorum survivors
lab_target
lab_start_workload

first=$LAB_LEADER other=$((3 - LAB_LEADER))
mark=$("$LAB_BIN/rf-mark")
plug "$first" down
must 5 "the other one writes" lab_wrote_since "$mark"
say "unplugged node $first: $LAB_GAP"
must 30 "the leader logs that it is isolated" lab_has_logged "$first" ' isolated .*hears=1 beating=2'
must 3 "nodes show it" eval 'tool "$other" nodes | grep -Eq "^ *$first .*no-link"'
plug "$first" up
must 5 "there is a carrier again" lab_has_logged "$first" "has a carrier again"
never 1 "it takes the volume back" lab_is_leader "$first"

LAB_LEADER=$other
lines=$(lab_count_log_lines "$other")
# One process removes both carriers, because a leader that lost its carrier alone would yield.
printf 'link set p%s down\n' "$first" "$other" | ip -n "$LAB_TAG-b" -batch -
must 3 "both have no carrier" eval 'lab_has_logged_since "$other" "$lines" "have lost their carrier"'
never 2 "the leader leaves though nobody is better off" lab_has_logged_since "$other" "$lines" ' losing '
lab_check
