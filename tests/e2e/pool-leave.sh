#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a host leaves a pool without a peer and without a change at the array, also in maintenance
# mode. A peer removes its key without a reset, and the last key stays. See rule PR_LEAVE.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array pool

count_changes() {
	lab_array count-commands "$1" probe register change-key unregister reserve preempt abort reset forbidden
}

# leave NODE: stop the daemon, which must send no PERSISTENT RESERVE OUT and no reset.
leave() {
	local changes
	changes=$(count_changes "$1")
	lab_stop_node "$1"
	expect "node $1 changes nothing at the array" [ "$(count_changes "$1")" = "$changes" ]
	lab_expect_fenced "$1"
}

count_aborts() {
	lab_array count-commands "$1" abort reset
}

expect_removal() { # PEER NODE
	must 30 "node $1 removes the key of node $2" lab_has_no_key "$2"
	must 30 "node $1 completes the removal" lab_has_logged "$1" "key-removed .*node=$2"
	expect "the removal needs no abort and no reset" [ "$(count_aborts "$1")" = "$aborts" ]
	lab_expect_writes "$1"
}

lab_begin_pool 2 --heartbeat 250ms --suspect 2s --isolation 4s --lease 3s --in-flight 3s --slot-timeout 3s
lab_use_array 1 2
lab_start_pool 1 2

say "An idle pool changes nothing at the array."
changes="$(count_changes 1) $(count_changes 2)"
lab_await_key_reads 1 3
expect "no command has been sent" [ "$(count_changes 1) $(count_changes 2)" = "$changes" ]

say "A host leaves, and then the last host leaves."
aborts=$(count_aborts 1)
leave 2
expect_removal 1 2
leave 1
expect "the last key stays" lab_has_key 1

say "Another host joins, and removes that key."
aborts=$(count_aborts 2)
lab_start_pool 2
expect_removal 2 1

say "A host leaves just after it has lost its path, so the array may still have one of its writes (rule PR_FAILED)."
lab_start_pool 1
lab_array break-path 1 data loss
lab_await_key_reads 2 3
lab_array repair-path 1 data
aborts=$(count_aborts 2)
leave 1
expect_exit 0 tool 2 fence --config "$LAB/node2.conf" 1 --wait
expect "the removal of its key needs a reset" [ "$(count_aborts 2)" -gt "$aborts" ]

say "Both hosts leave in maintenance mode."
lab_start_pool 1
expect_exit 0 tool 1 maintenance --config "$LAB/node1.conf" on --for 1h --reason test
for i in 1 2; do
	must 30 "node $i is in maintenance mode" lab_has_logged $i maintenance
done
aborts=$(count_aborts 1)
: >"$LAB/node1.log"
leave 2
expect_removal 1 2
leave 1
expect "the last key stays" lab_has_key 1
