#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs keepalived with the shipped example configuration on two hosts. The address must follow
# the leadership, and no host may have it while there is no leader. If a tracked interface
# fails, the leadership must move to the other host.
# limit: 240
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/pacemaker.sh"

address=10.99.0.74

command -v keepalived >/dev/null || lab_skip "needs keepalived; run tools/packaging/bootstrap"

# Beside the shared network, which the heartbeats need: an interface to lose.
pm_etc() {
	mkdir -p "$1/keepalived" "$1/ringfence/hooks.d"
	ln -s /usr/share/ringfence/keepalived/leads "$1/ringfence/hooks.d/60-keepalived"
	sed -E 's/^(\t*)#(track_interface|\teth1|\})/\1\2/; s/eth1/svc0/' \
		"$LAB/stage/usr/share/ringfence/keepalived/keepalived.conf" >"$1/keepalived/keepalived.conf"
}

has_address() {
	in_pm "$1" ip -4 addr show dev eth0 | grep -q "inet $address/"
}
has_no_address() {
	! has_address "$1"
}
node_leads() {
	in_pm "$1" ringfence -q is-leader "$LAB_VOLUME"
}
only_at() {
	must 30 "$2: the address is at node $1" has_address "$1"
	must 30 "$2: node $((3 - $1)) has it no more" has_no_address $((3 - $1))
	say "$2: node $1"
}
a_leader() {
	for LEADER in 1 2; do
		node_leads $LEADER && return 0
	done
	return 1
}

pm_begin 2 --quorum survivors
for i in 1 2; do
	in_node $i ip link add svc0 type veth peer name svc1
	in_node $i ip link set svc0 up
	in_node $i ip link set svc1 up
	pm_node $i ringfenced "keepalived -n -l -D"
done
must 20 "a leader" a_leader
first=$LEADER
other=$((3 - first))
only_at "$first" "at first"

must 30 "a handover" in_pm "$first" ringfence handover "$LAB_VOLUME" --to $other
must 30 "node $other leads" node_leads $other
only_at $other "handed over"

in_node $other ip link set svc0 down
must 30 "the other one leads" node_leads "$first"
only_at "$first" "an interface failed"
grep -q 'losing .*cause=resigned' "$LAB/pm$other/ringfenced.log" ||
	lab_fail "not by the notification: $(tail "$LAB/pm$other"/*.log)"

# No leader, no address; whoever comes back gets it.
in_node $other ip link set svc0 up
expect_exit 0 in_pm $other ringfence pause
expect_exit 0 in_pm "$first" ringfence pause
expect_exit 0 in_pm "$first" ringfence resign "$LAB_VOLUME"
must 30 "nobody has the address" has_no_address "$first"
expect "node $other has none" has_no_address $other
expect_exit 0 in_pm $other ringfence resume
must 30 "node $other leads" node_leads $other
only_at $other "after a time without a leader"

pm_kill $other
expect_exit 0 in_pm "$first" ringfence resume
must 30 "node $first leads" node_leads "$first"
must 30 "the address is at node $first" has_address "$first"
say "keepalived: followed, given up, nobody, death"
