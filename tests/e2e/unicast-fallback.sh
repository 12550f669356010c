#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Blocks multicast in a running cluster, as a switch does that snoops IGMP without a querier.
# The nodes must continue by unicast to the addresses that they have learned, and log that once.
# See tests/CASES 21.
. "$(dirname "$0")/../lib/lab.sh"

hears() {
	[ "$(tool "$1" --json nodes | jq ".nodes[] | select(.node == $1) | .hears")" = "$2" ]
}
health() {
	tool "$1" status | grep -q "^lab .*$2"
}

lab_begin 3
lab_target
lab_nodes 1 2 3
must 10 "a leader" lab_find_leader
for i in 1 2 3; do
	must 5 "node $i hears all" hears $i 3
	lab_filter $i "chain in { type filter hook input priority 0; ip daddr 224.0.0.0/4 drop; ip6 daddr ff00::/8 udp dport 7411 drop; }"
done
for i in 1 2 3; do
	must 10 "node $i reports the loss of multicast" health $i no-multicast
	must 10 "node $i hears all again" hears $i 3
done
for i in 1 2 3; do
	must 30 "node $i logs the fault" lab_has_logged $i ' warning degraded .*cause=no-multicast '
	[ "$(grep -c ' warning degraded .*cause=no-multicast ' "$LAB/node$i.log")" = 1 ] || lab_fail "not said once"
done
lab_find_leader
lab_kill_node "$LAB_LEADER"
must 5 "a failover" lab_find_leader
must 30 "the new leader logs votes from the network" lab_has_logged "$LAB_LEADER" ' quorum .* votes=2 '
say "multicast died: heard by unicast, said once"
