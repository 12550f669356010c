#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test when a holder stops on a host that may have been evicted unnoticed (rule LOCK_ISOLATION).
. "$(dirname "$0")/../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_begin_pool 2
lab_use_array 1 2
lab_path 1
lab_path 2
lab_start_pool 1 2

hold_lock 2 unlimited --isolation-timeout 0
unlimited=$WORKER unlimited_holder=$HOLDER
hold_lock 1 default --kill-after 100ms
default=$HOLDER default_worker=$WORKER
hold_lock 1 short --isolation-timeout 1500ms --kill-after 100ms
client_start library 1
client_expect library "set library $EXCLUSIVE"
client_expect library "isolation 1500"

say "The storage stalls for all hosts."
lab_path_stall 1
lab_path_stall 2
must 30 "the lease has long been overdue" lab_status_is 1 '.volumes[0].lease_left_ms < -1500'
expect "no command was stopped" [ ! -s "$LAB/lock.log" ]

say "Node 1 also loses the network, and the daemon of node 2 hangs."
lab_cut 1
kill -STOP "${LAB_DAEMON[2]}"
expect_holder_exit 110
client_expect library await-loss
never 5 "the short lease has shortened the default timeout" lab_has_exited "$default_worker"
must 60 "the default timeout expires" lab_has_exited "$default"
HOLDER=$default expect_holder_exit 110
expect "the cause is reported" [ "$(grep -c 'neither the quorum disks nor all other hosts' "$LAB/lock.log")" = 2 ]
expect "the command without a limit runs" lab_is_running "$unlimited"
kill -CONT "${LAB_DAEMON[2]}"
lab_path_resume 1
lab_path_resume 2
# Without a limit, its supervisor would outlast the test and wait for the next daemon.
kill -KILL "$unlimited"
must 60 "the command without a limit ends" lab_has_exited "$unlimited_holder"

say "A daemon that hangs stops a command with a limit."
hold_lock 2 hung --wait --isolation-timeout 500ms --kill-after 100ms
kill -STOP "${LAB_DAEMON[2]}"
expect_holder_exit 110
kill -CONT "${LAB_DAEMON[2]}"
expect "the cause is reported" grep -q 'The daemon does not answer' "$LAB/lock.log"
