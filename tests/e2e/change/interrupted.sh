#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the cluster recovers from an interrupted `ringfence change`. The test kills the
# command, the leader or all nodes during a change, and suspends a node during two changes. It
# also starts two commands at once, makes a quorum disk fail, and removes the new disks after
# the change has been decided.
# limit: 240
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/change/fixture.sh
. "$(dirname "$0")/fixture.sh"

lab_begin 3 --lease 2s --suspect 1s --isolation 2s
spares 4
lab_target
lab_start_workload
expect_exit 0 put "$LAB_LEADER" kept

all_are() {
	local i
	for i in 1 2 3; do
		must 30 "node $i: $1" node_is "$i" "$1"
	done
	must 15 "a leader" lab_find_leader
	expect "the state is kept" state_is "$LAB_LEADER" kept
}

# The command stands still once all have agreed, so that the test can be between the two.
agreed() {
	[ "$(rf dump --record slots "$(disks_now | head -n 1)" | grep -Ec '\banswer\b[ :=]+1\b')" -ge 3 ]
}

# decide_without "NODE..." OPTION...: these stand still from before the decision; the command dies.
decide_without() {
	local i
	# No node accepts the change until the NBD server has accepted it.
	lab_suspend_process "$LAB_TARGET"
	change_begin "${@:2}"
	must 10 "it is proposed" grep -q 'Waiting for the nodes to accept' "$LAB/change.out"
	lab_hold_fault 0.5 # it sees who lives
	kill -STOP "$CHANGE"
	kill -CONT "${LAB_TARGET}"
	must 15 "all agree" agreed
	for i in $1; do
		kill -STOP "${LAB_DAEMON[$i]}"
	done
	kill -CONT "$CHANGE"
	must 10 "it is decided" grep -q 'The change is decided' "$LAB/change.out"
	kill -KILL "$CHANGE"
}

say "the command, before the decision"
change_begin --history 32
must 10 "it is proposed" area_is '.under_way == "proposed"'
kill -KILL "$CHANGE"
must 5 "status says so" node_is 1 '.waiting | test("proposed")'
expect_exit 0 change --finish --dry-run --json
expect_output '"changed": true'
expect_exit 0 change --finish
expect "nothing has happened" area_is '.changes == 0 and .under_way == "none"'
expect_exit 0 change --finish --dry-run --json
expect_output '"changed": false'
all_are '.waiting == null'

say "the command, after it"
before=$(epoch 1)
decide_without "" --hold 400ms
expect_exit 75 rf fence 2 "$LAB_AREA"
all_are '.hold_ms == 400 and .waiting == null'
expect "in the same epoch" [ "$(epoch 1)" = "$before" ]

say "the leader, too"
# On a slow machine, another node takes over before the stopped leader is killed.
dead=$LAB_LEADER mark=$(lab_mark)
decide_without "$dead" --hold 300ms
lab_kill_with_holder "$dead"
must 15 "another one writes" lab_wrote_since "$mark"
lab_node "$dead"
all_are '.hold_ms == 300'

say "everybody"
decide_without "1 2 3" --disks "${spare[0]},${spare[1]},${spare[2]}"
for i in 1 2 3; do
	lab_kill_with_holder "$i"
done
expect "nobody has crossed" area_is '.under_way == "decided"'
lab_nodes 1 2 3
all_are '.disks == 3'

say "the leader sleeps through two changes"
asleep=$LAB_LEADER
kill -STOP "${LAB_DAEMON[$asleep]}"
expect_exit 0 change --history 16
expect_output "Node $asleep .* is not responding"
expect_exit 107 change --history 8
expect_output "Node $asleep .* missed the previous change"
expect_exit 0 change --history 8 --hold 200ms --force
kill -CONT "${LAB_DAEMON[$asleep]}"
all_are '.hold_ms == 200'
verified

say "a node that is fenced while it sleeps does not come back by itself"
asleep=$((LAB_LEADER % 3 + 1))
kill -STOP "${LAB_DAEMON[$asleep]}"
expect_exit 0 change --history 16
expect_exit 0 rf fence --wait "$asleep" "$LAB_AREA"
kill -CONT "${LAB_DAEMON[$asleep]}"
must 15 "it leaves" lab_has_exited "${LAB_DAEMON[$asleep]}"
expect "and says why" lab_has_logged "$asleep" 'has a stop request'
lab_node "$asleep"
all_are true

say "two commands"
change_begin --hold 100ms
change --hold 150ms >"$LAB/out" 2>&1
other=$?
wait "$CHANGE"
expect "one gives way" [ $? = 75 -o "$other" = 75 ]

say "a dead disk is replaced"
expect_exit 0 change --finish
before=$(epoch 1)
truncate -s 0 "$LAB_DISKS/spare2"
losetup -c "${spare[2]}"
must 10 "it is missed" node_is 1 '.disks_good == 2'
expect_exit 0 change --disks "${spare[0]},${spare[1]},$LAB_DATA"
all_are '.disks_good == 3'
expect "in the same epoch" [ "$(epoch 1)" = "$before" ]

say "the new disk is lost"
decide_without "1 2 3" --disks "${spare[3]}"
dd if=/dev/zero of="${spare[3]}" bs=1M count=1 oflag=direct status=none
for i in 1 2 3; do
	kill -CONT "${LAB_DAEMON[$i]}"
done
must 10 "nobody leads in a sealed area" lab_is_not_leader "$LAB_LEADER"
expect_exit 74 change --finish
for i in 1 2 3; do
	lab_stop_node "$i"
done
expect_exit 0 change --abandon --offline --force
mark=$(lab_mark)
lab_nodes 1 2 3
all_are '.disks == 3'
must 5 "it is written again" lab_wrote_since "$mark"
lab_check
verified
