#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Applies the remedies that no test of their fault applies (tests/lint/remedies.list), and checks
# that the tables for people use the terms of the manual.
. "$(dirname "$0")/../lib/lab.sh"

lab_use supervisor restart
lab_conf_more() {
	printf '[hooks]\ndir = %s\n' "$LAB/hooks$1"
}
lab_begin 2 --quorum majority --heartbeat 300ms --suspect 2s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
LAB_HOST=([1]=a [2]=b)
mkdir "$LAB/hooks1" "$LAB/hooks2"
lab_target
lab_nodes 1 2
must 30 "a node leads" lab_find_leader

await_protection() {
	LAB_VERDICT_S=30 lab_await_verdict 'Protected: . can take over\.( The last.*)?$'
}

lab_await_verdict 'would get 1 of 2 required votes\. Run `ringfence change --quorum survivors`'
expect_exit 0 tool 1 change --quorum survivors --yes --config "$LAB/node1.conf"
await_protection
must 30 "a node leads" lab_find_leader
standby=$((3 - LAB_LEADER))

# expect_hook_cure EVENT VERDICT MESSAGE: install a hook with a syntax error, and correct it.
expect_hook_cure() {
	printf '#!/bin/sh\n# ringfence-events: %s\nif true; then :\n' "$1" >"$LAB/hook"
	install -m 755 "$LAB/hook" "$LAB/hooks$standby/own"
	lab_await_verdict "$2"
	expect_exit 0 tool $standby status
	expect_output "$3: The hook own cannot run"
	say 'fi' >>"$LAB/hooks$standby/own"
	await_protection
}
expect_hook_cure promote 'NOT protected: . cannot run a hook that a takeover needs' rehearsal-fails
expect_hook_cure degraded 'Protected: .*which has a broken hook' hook-broken

kill -KILL "$(pgrep -P "${LAB_DAEMON[$standby]}" -x ringfence-conf)"
lab_await_verdict 'has lost a helper process'
lab_stop_node $standby
lab_await_verdict 'has not joined the cluster' "$LAB_LEADER"
lab_node $standby
await_protection

first=$LAB_LEADER
lab_kill_with_holder "$first"
must 30 "the standby takes over" lab_is_leader $standby
lab_await_verdict 'is not responding' $standby
lab_node "$first"
await_protection
for command in status nodes "history --config $LAB/node1.conf" "timeline --config $LAB/node1.conf"; do
	expect_exit 0 tool "$first" $command
	! grep -Ew 'follower|no-word|survivors|life|aborted|EXCLUDED-BY' "$LAB/out" || lab_fail "$command uses a name of the protocol"
done

# The remaining remedies concern services, which the mock supervisor reports.
for node in $standby "$first"; do
	lab_report "$node" db
	lab_supervise "$node"
	lab_await_verdict 'db runs on' "$node"
done
await_protection
mv "$LAB/services$first/"{db,web}
lab_await_verdict 'defines the services differently' $standby
mv "$LAB/services$first/"{web,db}
await_protection
lab_report "$first" db flags=0x60
lab_await_verdict 'has no link'
lab_report "$first" db
await_protection

rehearsal=$(pgrep -P "$(pgrep -P "${LAB_DAEMON[$first]}" -x ringfence-hooks)" -x ringfence-ready)
LAB_PIDS+=("$rehearsal")
lab_suspend_process "$rehearsal"
LAB_VERDICT_S=90 lab_await_verdict 'has not completed its rehearsal of a takeover.*restart ringfenced'
restart_daemon USR2 "$first"
await_protection

expect_exit 0 tool 1 stop db
lab_stop_node 1
lab_stop_node 2
for offset in $(rf --json dump --record state "$LAB_AREA" | jq '.. | .offset_bytes? // empty'); do
	write_bytes "$LAB_AREA" $((offset + 64)) corrupt
done
lab_nodes 1 2
LAB_VERDICT_S=30 lab_await_verdict 'db is DOWN\. .*record of the stopped services is unreadable.*run `ringfence start vol0`'
expect_exit 0 tool 2 start vol0
lab_await_verdict 'db runs on'
