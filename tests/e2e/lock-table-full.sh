#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the status reports a full lock table until a lock is released.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_begin_pool 2 --lease 5s --in-flight 5s --suspect 2s --isolation 4s
lab_start_pool 1 2
client_start a 1
client_expect a "many vm $EXCLUSIVE 0 4097" '.*ENOLCK'
must 10 "the full table is a fault" lab_status_is 1 '.volumes[0].trouble_cause == "locks-full"'
client_kill a
must 30 "the release clears the fault" lab_status_is 1 '.volumes[0].trouble_cause == null'
must 30 "a lock is granted again" tool 1 lock -n "$LAB_POOL" other true
