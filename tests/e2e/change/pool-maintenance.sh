#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Maintenance mode protects a dead host of a pool only until that host has missed a change, so that free locks
# stay available (rule MIGRATE_ABSENT).
. "$(dirname "$0")/../../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"

LAB_MIB=64
lab_begin_pool 4 --lease 2s --suspect 1s --isolation 2s --reserve whole
lab_use_array 1 2 3 4
lab_start_pool 1 2 3 4
lab_signal_host KILL 3
expect_exit 0 tool 1 maintenance on --config "$LAB/node1.conf" --for 1h --reason test
expect_exit 0 tool 1 lock -w 60 "$LAB_POOL" free -- true
expect "node 3 is not evicted before the change" lab_has_key 3

expect_exit 0 rf change --yes --suspect 1100ms "$LAB_AREA"
expect_exit 0 tool 1 lock -w 60 "$LAB_POOL" free -- true
expect "node 3 is evicted" lab_has_no_key 3

say "A host that dies after it has switched keeps its lock."
hold_lock 4 disk
lab_signal_host KILL 4
expect_exit 0 tool 2 lock -w 60 "$LAB_POOL" free -- true
tool 2 lock -w 8 "$LAB_POOL" disk -- true && lab_fail "the lock has moved in maintenance mode"
expect "node 4 is not evicted" lab_has_key 4
