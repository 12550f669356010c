#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a pool is not protected while a host that renews its lease could not evict another host, or
# grant or release a lock, and that a hung path monitor does not hide the loss of a LUN.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"

# await_cause CAUSE: wait until the verdict of both hosts has this cause, which is a JSON value.
await_cause() {
	local i
	for i in 1 2; do
		must 60 "node $i has the protection cause $1" lab_status_is $i ".volumes[0].protection_cause == $1"
	done
}

lab_require_built rf-lock-client
lab_begin_pool 2 --lease 5s --in-flight 5s --suspect 2s --isolation 4s
lab_use_array 1 2
lab_start_pool 1 2
await_cause null

say "The array fails the reservation commands of node 1."
lab_array refuse 1 data read read-keys
await_cause '"locks-blocked"'
expect "the status names the cause" lab_status_is 1 '.volumes[0].trouble | test("reservation commands")'
lab_array refuse 1 data
await_cause null

say "Node 1 gets more clients than it admits."
clients=()
for ((n = 0; n < 330; n++)); do
	"$LAB_BIN/ringfence" --socket "$(lab_socket 1)" events --follow >/dev/null 2>&1 &
	clients+=($!)
done
LAB_PIDS+=("${clients[@]}")
await_cause '"locks-blocked"'
expect_exit 75 tool 1 lock -n "$LAB_POOL" free -- true
kill "${clients[@]}" 2>/dev/null
await_cause null
expect_exit 0 tool 1 lock -n "$LAB_POOL" free -- true

say "The guard of a holder hangs, and its replacement cannot start."
guards=$(lab_socket 1).guards
client_start holder 1
client_expect holder "set written $EXCLUSIVE $BUFFERED"
kill -STOP "$(print_guards 1 --newest)"
mv "$guards" "$guards.away"
touch "$guards"
client_kill holder
await_cause '"locks-blocked"'
expect "the log names the hung guard" lab_has_logged 1 "ringfence-cache of process .* does not run"
expect_exit 1 tool 2 lock -n "$LAB_POOL" written -- true
rm "$guards"
mv "$guards.away" "$guards"
expect_exit 0 tool 2 lock -w 60 "$LAB_POOL" written -- true
await_cause null

say "Node 1 loses the LUN while its path monitor hangs."
hold_lock 1 disk
kill -STOP "$(pgrep -x -P "${LAB_DAEMON[1]}" ringfence-paths)"
lab_array break-path 1 data loss
expect_exit 0 tool 2 lock -w 90 "$LAB_POOL" disk -- true
expect "the log names the helper" lab_has_logged 1 'ringfence-paths was restarted'
