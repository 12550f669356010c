#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# A host of a pool is down during a change. Only a host with the same LUNs can take its lock, and the
# host does not rejoin before its old session has closed.
# limit: 400
. "$(dirname "$0")/../../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"
lab_use restart

lab_require_built rf-lock-client
LAB_MIB=64
lab_begin_pool 3 --lease 2s --suspect 1s --isolation 2s --reserve whole
lab_use_array 1 2 3
lab_add_lun data2
for i in 2 3; do LAB_DEVICE[i]+=", $LAB/host$i/data2"; done
lab_start_pool 1 2 3
client_start old 2
client_expect old "set one $EXCLUSIVE"
restart_end_daemon KILL 2
expect_exit 0 rf change --yes --suspect 1100ms "$LAB_AREA"

echo "Node 1 lacks a LUN of node 2."
expect_exit 75 tool 1 lock -n "$LAB_POOL" one -- true
expect "node 1 has not tried the eviction" lab_has_no_key 2
lab_stop_node 1
expect_exit 0 tool 3 lock --timeout 60 "$LAB_POOL" one -- true
expect "node 2 still has a key" lab_has_no_key 2 data2

echo "Node 2 waits for its old session, but not for a command that waits for the lease."
names_old_sessions() { [[ $(tool 2 status 2>&1) = *"sessions of an earlier lease"* ]]; }
lab_node 2
must 60 "the status of node 2 names the reason" names_old_sessions
tool 2 lock --timeout 60 "$LAB_POOL" one -- true &
waiter=$!
LAB_PIDS+=("$waiter")
never 1 "the command gives up" lab_has_exited "$waiter"
expect "node 2 has registered" lab_has_no_key 2
client_kill old
expect_exit 0 wait "$waiter"
