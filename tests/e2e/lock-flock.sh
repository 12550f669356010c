#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test that `ringfence lock` behaves like flock(1), and that lines with `--` keep their meaning.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_require_programs flock python3
lab_begin_pool 1 --nodes 2 --lease 5s --in-flight 5s --suspect 2s --isolation 4s
lab_start_pool 1

RINGFENCE_SOCKET=$(lab_socket 1) python3 "$LAB_ROOT/tests/lib/compare_flock.py" "$LAB_BIN/ringfence" pool0 "$LAB" ||
	lab_fail "ringfence lock differs from flock"

# Options may follow the operands. Such a line does not wait by default, and reports a conflict.
hold_lock 1 5
expect_exit 1 tool 1 lock pool0 5 -- true
expect_output 'holds the lock'
expect_exit 1 tool 1 lock -- pool0 5 true
expect_exit 1 tool 1 lock pool0 5 --shared true
expect_exit 124 tool 1 lock --timeout 0.01 pool0 5 -- true
expect_exit 124 tool 1 lock pool0 --wait 5 --timeout 0.01 true
expect_exit 1 tool 1 lock -w 0.01 pool0 5 -- true
expect_exit 105 tool 1 lock --wait 5 pool0 -- true
expect_exit 1 tool 1 lock --wait 0.01 pool0 5 -- true
expect_exit 1 tool 1 lock pool0 5 --wait 0.01 -- true
expect_exit 9 tool 1 lock pool0 5 --timeout 0.01 --conflict-exit-code 9 -- true
expect_exit 1 tool 1 lock pool0 5 --quiet -- true
expect "--quiet does not silence a conflict" test ! -s "$LAB/out"
expect_exit 0 tool 1 lock pool0 other -q -- echo -- -q
expect_output '^-- -q$'

# A command that waits also waits for a daemon that is starting.
kill -KILL "$WORKER"
lab_stop_node 1
tool 1 lock pool0 late --wait -- true &
waiter=$!
lab_nodes 1
expect_exit 0 wait $waiter
