#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test that `ringfence lock` behaves like flock(1), and that no other line waits unless it says so.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_require_programs flock python3
lab_begin_pool 1 --nodes 2 --lease 5s --in-flight 5s --suspect 2s --isolation 4s
lab_start_pool 1

RINGFENCE_SOCKET=$(lab_socket 1) python3 "$LAB_ROOT/tests/lib/compare_flock.py" "$LAB_BIN/ringfence" pool0 "$LAB" ||
	lab_fail "ringfence lock differs from flock"

# A line with "--" or a late option is refused without a choice, whether the lock is free or held.
hold_lock 1 5
for name in 5 free; do
	for line in "pool0 $name -- touch" "-- pool0 $name touch" "pool0 $name --shared touch" "pool0 -q $name touch"; do
		expect_exit 64 tool 1 lock $line "$LAB/ran"
		expect_output 'Add -n to fail at once, or --wait to wait'
	done
done
expect "a refused line has run its command" test ! -e "$LAB/ran"

# With a choice, it means the same as the line of flock(1).
expect_exit 1 tool 1 lock -n pool0 5 -- true
expect "-n does not silence a conflict" test ! -s "$LAB/out"
expect_exit 1 tool 1 lock pool0 5 -n --verbose -- true
expect_output 'holds the lock'
expect_exit 1 tool 1 lock --timeout 0.01 pool0 5 -- true
expect_exit 1 tool 1 lock pool0 5 --wait 0.01 -- true
expect_exit 1 tool 1 lock pool0 5 --wait=0.01 -- true
expect_exit 0 tool 1 lock pool0 free --wait 60 -- printenv RINGFENCE_LOCK
expect_output '^free$'
expect_exit 64 tool 1 lock pool0 --wait 60 touch -- "$LAB/ran"
expect_output 'timeout or the name of the lock'
expect "the name of the lock has run as the command" test ! -e "$LAB/ran"
expect_exit 1 tool 1 lock --wait 0.01 pool0 5 -- true
expect_exit 124 tool 1 lock pool0 5 --timeout 0.01 -E 124 -- true
expect_exit 0 tool 1 lock pool0 other -n -- echo -- -q
expect_output '^-- -q$'
expect_exit 0 tool 1 lock -n -- pool0 -name printenv RINGFENCE_LOCK
expect_output '^-name$'

# A command that waits also waits for a daemon that is starting.
kill -KILL "$WORKER"
lab_stop_node 1
tool 1 lock pool0 late --wait -- true &
waiter=$!
lab_nodes 1
expect_exit 0 wait $waiter
