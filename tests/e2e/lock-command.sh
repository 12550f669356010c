#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test `ringfence lock`: conflicts, waiting, invalid input, and the lifetime of the lock.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_begin_pool 2 --lease 5s --in-flight 5s --suspect 2s --isolation 4s
lab_start_pool 1 2

expect_exit 0 tool 1 lock -n pool0 'a "b"' -- printenv RINGFENCE_LOCK
expect_output '^a "b"$'
expect_exit 7 tool 2 lock -n pool0 'a "b"' -- sh -c 'exit 7'
expect_exit 69 tool 1 lock -n pool0 a -- "$LAB/missing"
expect_exit 105 tool 1 lock -n other a -- true
expect_exit 105 tool 1 lock -n pool0 a --adopt -- true
expect_exit 64 tool 1 lock pool0 a
for name in '' $'a\nb' "$(printf %0128d 0)"; do
	expect_exit 2 tool 1 lock -n pool0 "$name" -- true
	expect_output 'invalid lock name'
done
expect_exit 0 tool 1 lock -n pool0 "$(printf %0127d 0)" -- true

# Two names that print alike stay distinct in JSON.
for byte in fe ff; do
	expect_exit 0 tool 1 lock -n pool0 "$(printf '%b' "a\\x$byte")" -- \
		"$LAB_BIN/ringfence" --json locks --config "$LAB/node1.conf"
	expect "the name is ambiguous" json_true "any(.locks[]; .name == \"a?\" and .name_hex == \"61$byte\")" "$LAB/out"
	expect_exit 0 tool 1 lock -n pool0 "$(printf '%b' "a\\x$byte")" -- \
		"$LAB_BIN/ringfence" --json dump --record locks "$LAB_AREA"
	expect "the name is ambiguous in the dump" \
		json_true "any(.records[].fields.entries[]; .name == \"a?\" and .name_hex == \"61$byte\")" "$LAB/out"
done
expect_exit 0 tool 1 lock -n pool0 'a?' -- "$LAB_BIN/ringfence" --json dump --record locks "$LAB_AREA"
expect "a printable name has name_hex" \
	json_true 'any(.records[].fields.entries[]; .name == "a?" and (has("name_hex") | not))' "$LAB/out"

# A conflict names the holder, and a waiting command starts only after the holder's command.
hold_lock 1 'vm 1'
expect_exit 1 tool 2 lock -nv pool0 'vm 1' --shared -- true
expect_output 'Node 1 \(.+\) holds the lock in exclusive mode'
must 10 "the log names the holder" lab_has_logged 2 \
	'lock-conflict pool=pool0 lock=vm.x201 requested=shared node=1 host=[^ -]'
expect_exit 9 tool 1 lock -nv pool0 'vm 1' --conflict-exit-code 9 -- true
expect_output "for process $HOLDER"
tool 2 lock pool0 'vm 1' --wait -- test ! -e "/proc/$WORKER" &
waiter=$!
must 10 "the second command waits" lab_has_logged 2 'lock-conflict .* requested=exclusive'
expect_exit 1 tool 2 lock pool0 'vm 1' --timeout 50ms -- true
kill -KILL "$WORKER"
expect_holder_exit 0
expect_exit 0 wait $waiter

# A shared lock stays until its last local holder has exited.
hold_lock 1 image --shared
expect_exit 0 tool 1 lock -n pool0 image --shared -- true
expect_exit 0 tool 2 lock -n pool0 image --shared -- true
expect_exit 1 tool 2 lock -nv pool0 image -- true
kill -KILL "$HOLDER"
expect_exit 0 tool 2 lock pool0 image --timeout 30 -- test ! -e "/proc/$WORKER"

# A process that survives both supervising processes keeps the lock.
hold_lock 1 job
supervisor=$(pgrep -P "$HOLDER")
kill -STOP "$HOLDER"
kill -KILL "$supervisor" "$HOLDER"
expect_holder_exit 137
expect_exit 1 tool 2 lock -nv pool0 job -- true
kill -KILL "$WORKER"
expect_exit 0 tool 2 lock pool0 job --timeout 30 -- true

# A shutdown stops the command before another host can get the lock.
hold_lock 1 job --kill-after 300ms
kill -TERM "${LAB_DAEMON[1]}"
expect_exit 0 tool 2 lock pool0 job --timeout 60 -- test ! -e "/proc/$WORKER"
expect_holder_exit 110
must 30 "node 1 exits" lab_has_daemon_exited 1
expect_exit 69 tool 1 lock -n pool0 job -- true

# If the daemon hangs, the command is killed before another host gets the lock.
lab_start_pool 1
hold_lock 2 job --kill-after 1000
kill -STOP "${LAB_DAEMON[2]}"
expect_exit 0 tool 1 lock pool0 job --timeout 90 -- test ! -e "/proc/$WORKER"
expect_holder_exit 110
kill -CONT "${LAB_DAEMON[2]}"
expect_exit 0 tool 2 lock pool0 job --timeout 90 -- true
