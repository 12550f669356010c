#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a node that rejoins takes no volumes until an administrator runs `ringfence
# rebalance`. Each node must then lead its share, and a node with a lower priority must lead
# none.
. "$(dirname "$0")/../lib/lab.sh"

volumes=(vol1 vol2 vol3 vol4 vol5 vol6)
LAB_VOLUME=${volumes[0]}
LAB_FENCE=expiry

lab_conf_more() {
	local v
	for v in "${volumes[@]:1}"; do
		printf '\n[volume %s]\narea = %s\nfence = expiry\npriority = %d\n' "$v" "$LAB_AREA" "${priority:-100}"
	done
}

# leads NODE COUNT: as it says itself.
leads() {
	[ "$(tool "$1" --json status | jq '[.volumes[] | select(.role == "active")] | length')" -eq "$2" ]
}

more=()
for v in "${volumes[@]:1}"; do
	more+=(--volume "$v")
done
lab_begin 2 --quorum survivors "${more[@]}"
LAB_DATA=
lab_nodes 1
must 15 "node 1 leads all" leads 1 6
expect_exit 0 tool 1 rebalance
expect "a single node moves nothing" grep -q "no ready node" "$LAB/out"

lab_node 2
must 10 "node 2 knows the leader" lab_knows_leader 2 1
# Node 1 hears node 2, and has read in its slot what fences its volumes have there.
planned() {
	tool 1 --json rebalance --dry-run >"$LAB/out" &&
		[ "$(jq '[.moves[] | select(.to_node == 2 and .moved == false)] | length' "$LAB/out")" -eq 3 ]
}
must 5 "a plan to hand over three" planned
expect "a plan moves nothing" leads 1 6
must 5 "node 2 has the same plan" eval 'tool 2 --json rebalance --dry-run | jq -e ".moves | length == 3"'
expect_exit 0 tool 2 rebalance
expect "node 1 has its half" leads 1 3
expect "node 2 has the other: $(cat "$LAB/out")" leads 2 3
expect_exit 0 tool 1 rebalance
expect "and keeps it" leads 2 3

# Volumes are spread over the best nodes only.
sed -i 's/^priority = .*/priority = 50/' "$LAB/node2.conf"
sed -i "/^\[volume $LAB_VOLUME\]/a priority = 50" "$LAB/node2.conf"
expect_exit 0 tool 2 reload
must 5 "node 2 knows that node 1 is better" eval 'tool 2 nodes | grep -Eq "^ *2 .* 50 "'
expect_exit 0 tool 2 rebalance
expect "node 1 leads all again" leads 1 6

# Heartbeats carry only the highest priority of an area, so they do not show this.
sed -i "/^\[volume $LAB_VOLUME\]/{n;s/50/0/}" "$LAB/node2.conf"
expect_exit 0 tool 2 reload
must 5 "node 1 reports the priority" eval 'tool 1 status | grep "has priority = 0"'
expect_exit 75 tool 1 handover "$LAB_VOLUME" --to 2
expect_output "Cannot hand over .* has priority = 0"
expect "the refusal has ended a leadership" leads 1 6
expect_exit 0 tool 1 handover vol2 --to 2
say "rebalance: 3 and 3, then 6 and 0"
