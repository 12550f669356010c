#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks handovers while one node receives no datagrams. That node cannot learn that it was named, so the leader must
# refuse the handover unless the node will win an ordinary election.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry

# Node 3 would be the best target.
lab_conf_more() {
	local common="priority = $((100 + $1))"$'\ngroup = db'
	printf '%s\n' "$common" "[volume log]" "area = $LAB_AREA" "fence = expiry" "$common"
}

shows() { grep -Eq -- "$3" <<<"$(tool "$1" "$2")"; }

# expect_refusal LEADER
expect_refusal() {
	must 20 "node $1 reports the loss" shows "$1" status "no-network|no-multicast"
	expect_exit 75 tool "$1" handover "$LAB_VOLUME" --to 3
	expect_output "Node 3 .* receives no network heartbeats from the leader"
	expect "node $1 has lost the volume" lab_is_leader "$1"
}

lab_begin 3 --volume log
lab_nodes 1 2 3
must 8 "a first leader" lab_find_leader
[ "$LAB_LEADER" = 1 ] || must 15 "node 1 takes over" tool "$LAB_LEADER" handover "$LAB_VOLUME" --to 1
lab_cut 3 in

expect_refusal 1
expect_exit 0 tool 1 handover "$LAB_VOLUME"
expect_output "to node 2 "

lab_stop_node 1
must 5 "node 1 has left" eval '! shows 2 nodes "^ *1 .*joined"'
expect_exit 0 rf maintenance on --for 5min --reason switch --config "$LAB/node2.conf"
must 5 "node 3 is in maintenance mode" shows 2 nodes "^ *3 .*maintenance"
expect_refusal 2

expect_exit 0 rf maintenance off --config "$LAB/node2.conf"
must 5 "node 3 has left maintenance mode" eval '! shows 2 nodes "^ *3 .*maintenance"'
expect_exit 0 tool 2 handover "$LAB_VOLUME" --to 3
must 5 "node 3 leads" lab_is_leader 3

# Only the disks show that a standby has returned, and who leads the second volume of the group.
must 5 "node 3 leads the group" tool 3 is-leader log
lab_stop_node 2
must 5 "node 2 has left" eval '! shows 3 nodes "^ *2 .*joined"'
lab_node 2
must 15 "node 3 sees that node 2 has returned" shows 3 nodes "^ *2 .*joined"
must 15 "node 2 takes over" tool 3 handover "$LAB_VOLUME" --to 2
must 5 "node 2 leads the group" tool 2 is-leader log
must 5 "node 3 knows the leader of the second volume" eval 'tool 3 leader log | grep "^node 2 "'
