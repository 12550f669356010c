#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks handovers to a named node and to the best node, resignations (one of which races with
# the next claim), and a shutdown by SIGTERM. Each must soon result in a new leader. The epochs
# pass 2^32 during the test, to detect truncation in the daemon, the fencer, the fence, the
# tools and the library.
# See tests/CASES 9 and 17.
. "$(dirname "$0")/../lib/lab.sh"

# The newest epoch that wrote belongs to this node.
lab_wrote_last() {
	"$LAB_BIN/rf-gap" --changes "$LAB"/write[0-9]*.log | tail -n 1 | grep -q " node=$1 "
}

epoch() {
	tool "$LAB_LEADER" leader "$LAB_VOLUME" | sed 's/.* epoch //'
}

lab_conf_more() {
	say "priority = $((100 + $1))"
}

lab_begin 3
# repair leaves out 2^16 epochs
# shellcheck disable=SC2016
expect_exit 0 in_node 1 sh -c 'PATH=$0:$PATH ringfence repair --yes --all-stopped --above $1 "$2"' \
	"$LAB_BIN" $(((1 << 32) - (1 << 16) - 6)) "$LAB_AREA"
lab_target
lab_start_workload
[ "$(epoch)" -lt $((1 << 32)) ] || lab_fail "epoch $(epoch) is beyond 2^32 already"

for i in 1 2 3 4 5; do
	from=$LAB_LEADER
	to=$((from % 3 + 1))
	expect_exit 0 tool "$from" handover "$LAB_VOLUME" --to $to
	expect "node $to leads as soon as that is over" lab_is_leader $to
	LAB_LEADER=$to
done

# refused NODE WHY: it is asked for in vain, and the volume stays where it is.
refused() {
	expect_exit 75 tool "$LAB_LEADER" handover "$LAB_VOLUME" --to "$1"
	expect "'$2' is said" grep -q "Node $1 (.*) $2" "$LAB/out"
	expect "node $LAB_LEADER leads on" lab_is_leader "$LAB_LEADER"
}
knows() {
	tool "$LAB_LEADER" nodes | grep -Eq "^ *$1 .*$2"
}
# best NODE: nobody is named, and the best one takes it.
best() {
	expect_exit 0 tool "$LAB_LEADER" handover "$LAB_VOLUME"
	expect "node $1 is said: $(cat "$LAB/out")" grep -q "to node $1 (" "$LAB/out"
	expect "node $1 leads" lab_is_leader "$1"
	LAB_LEADER=$1
}
paused() {
	expect_exit 0 tool "$1" pause
	must 3 "node $1 is known to be paused" knows "$1" paused
}
[ "$LAB_LEADER" -eq 3 ] || best 3
best 2
paused 3
refused 3 "is paused"
best 1
paused 2
expect_exit 75 tool 1 handover "$LAB_VOLUME"
expect "why nobody can" grep -q "no other node can take over. Node 2 (.*) is paused.* Node 3 (.*) is paused" "$LAB/out"
expect "node 1 leads on" lab_is_leader 1
expect_exit 0 tool 2 resume
expect_exit 0 tool 3 resume
to=2
lab_kill_node $to
must 5 "node $to is missed" lab_has_logged "$LAB_LEADER" " peer-lost node=$to "
refused $to "is not responding"
lab_node $to
# A node ignores a handover until it has accepted a heartbeat of the leader (rule HEARD_FIRST).
must 15 "node $to hears the leader" lab_has_heard $to "$LAB_LEADER"
must 15 "node $to is good again" tool "$LAB_LEADER" handover "$LAB_VOLUME" --to $to
must 3 "node $to leads, nobody else does" lab_is_leader $to
LAB_LEADER=$to

# Two resignations at once, one of them by a node that does not lead.
from=$LAB_LEADER
tool "$from" resign "$LAB_VOLUME" >/dev/null 2>&1 &
a=$!
tool $((from % 3 + 1)) resign "$LAB_VOLUME" >/dev/null 2>&1 &
b=$!
wait $a $b
must 5 "a leader after resignations" lab_find_leader

from=$LAB_LEADER
lab_stop_node "$from"
expect "its slot was closed" lab_has_logged "$from" ' left '
must 3 "another leader after TERM" lab_find_other_leader "$from"
must 3 "its slot is seen to be free" eval '! knows "$from" joined'
refused "$from" "has not joined"
must 3 "it writes" lab_wrote_last "$LAB_LEADER"
[ "$(epoch)" -gt $((1 << 32)) ] || lab_fail "epoch $(epoch) is not beyond 2^32"
lab_check
"$LAB_BIN/rf-gap" --changes "$LAB"/write*.log
