#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Changes the disks, the timings and the node IDs of a pool while its hosts hold locks. No lock may be
# lost or granted twice, also if a host is paused throughout the change.
# limit: 400
. "$(dirname "$0")/../../lib/lab.sh"
lab_use array
# shellcheck source=tests/e2e/change/fixture.sh
. "$(dirname "$0")/fixture.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_require_built rf-lock-client
lab_begin_pool 3 --lease 2s --suspect 1s --isolation 2s
spares 3
for disk in "$LAB_DISKS"/spare?; do truncate -s 24M "$disk"; done
for disk in "${spare[@]}"; do losetup -c "$disk"; done
lab_use_array 1 2 3 4
lab_start_pool 1 2 3
client_start a 1
client_start b 2
client_expect a "set one $EXCLUSIVE"
client_expect b "set two $EXCLUSIVE"
client_expect a "set both $SHARED"
client_expect b "set both $SHARED"
lab_stop_node 3

expect_locks_kept() {
	client_expect a "set two $EXCLUSIVE" ".*EAGAIN"
	client_expect b "set one $SHARED" ".*EAGAIN"
	client_expect a "holders both" "1:$SHARED 2:$SHARED ok"
	client_expect b "set free $EXCLUSIVE"
	client_expect b "set free 0"
	expect "a host was evicted" [ "$(cat "$LAB"/node?.log | grep -c ' host-evicted ')" = 0 ]
	verified
}

count_key_removals() {
	cat "$LAB"/node?.log | grep -c " key-removed .*node=$1 "
}

has_new_key_removal() {
	[ "$(count_key_removals "$1")" -gt "$2" ]
}

# A peer that stopped while it removes the key would leave a claim, which only an eviction can end.
leave() {
	local before
	before=$(count_key_removals "$1")
	lab_stop_node "$1"
	must 30 "a peer removes the key of node $1" has_new_key_removal "$1" "$before"
}

expect_exit 2 change --nodes 2
expect_output "cannot have fewer node IDs"
expect_exit 2 change --volume-add logs
expect_output "neither volumes nor voters"

echo "The pool moves to three disks, and gets a longer lease and a fourth node ID."
expect_exit 0 change --disks "${spare[0]},${spare[1]},${spare[2]}"
expect_locks_kept
expect_exit 0 change --lease 3s --nodes 4
expect_locks_kept
lab_add_host 4
lab_start_pool 3 4
client_start d 4
client_expect d "set one $EXCLUSIVE" ".*EAGAIN"
client_expect d "set four $EXCLUSIVE"

echo "A hung state holder does not prevent the restart into the new area."
holder=$(pgrep --exact --parent "${LAB_DAEMON[4]}" ringfence-will)
LAB_PIDS+=("$holder")
lab_suspend_process "$holder"
expect_exit 0 change --lease 4s
must 30 "the state holder is killed" lab_has_logged 4 'ringfence-will has not responded'
must 30 "node 4 is in the pool" lab_is_in_pool 4
client_expect a "set four $EXCLUSIVE" ".*EAGAIN"

echo "A host is paused throughout a change. No lock is granted until that host is evicted."
kill -STOP "${LAB_DAEMON[4]}"
expect_exit 0 change --lease 2s
expect_output "Node 4 .* is not responding.*loses its locks"
expect "node 4 has lost its key without a request" lab_has_key 4
client_expect a "set four $EXCLUSIVE"
expect "node 4 was not fenced" lab_has_no_key 4
kill -CONT "${LAB_DAEMON[4]}"
client_expect d await-loss
client_kill d
must 30 "node 4 rejoins" lab_is_in_pool 4
client_expect b "set four $SHARED" ".*EAGAIN"

echo "After an offline change, the first host needs no eviction."
client_kill a
client_kill b
for i in 1 2 3; do leave "$i"; done
lab_stop_node 4
expect_exit 0 change --offline --disks "${spare[0]}"
lab_start_pool 3
expect_exit 0 tool 3 lock -n "$LAB_POOL" one -- true
expect "node 3 has evicted a stopped host" [ "$(grep -c ' host-evicted ' "$LAB/node3.log")" = 0 ]
verified
