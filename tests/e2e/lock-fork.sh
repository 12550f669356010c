#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test that a forked child learns of a loss, although its parent has replaced the connection and exited.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array restart
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_begin_pool 2 --lease 5s --in-flight 5s --suspect 5s --isolation 10s
lab_use_array 1 2
lab_start_pool 1 2
client_start parent 1
client_expect parent "set vm $EXCLUSIVE"
client_expect parent "fork $LAB/notified" '[0-9]+ ok'
child=${ANSWER% ok}
LAB_PIDS+=("$child")

lab_suspend_process "$child"
lab_kill_with_holder 1
lab_start_pool 1
client_expect parent "set vm $EXCLUSIVE" # This call reconnects.
client_kill parent
kill -CONT "$child"
expect_exit 1 tool 2 lock -n pool0 vm true
expect "the child still has its lock" test ! -e "$LAB/notified"

expect_exit 0 tool 2 fence --config "$LAB/node2.conf" 1 --wait
must 30 "the child is notified" test -e "$LAB/notified"
