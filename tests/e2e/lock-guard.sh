#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test that the daemon replaces a guard that does not run, but not one that waits for a LUN.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array restart
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_begin_pool 2 --lease 5s --in-flight 12s --suspect 5s --isolation 10s
lab_use_array 1 2
lab_start_pool 1 2
lun=$LAB/host1/data
mkfifo "$LAB/go"

say "A guard that waits longer than the timeout is not replaced."
echo 0 >"/sys/block/$(basename "$(readlink "$lun")")/queue/iostats"
begin=$SECONDS
tool 1 lock pool0 job -c "dd if=/dev/zero of=$lun bs=4k count=1 oflag=direct status=none; exit 143"
status=$?
echo 1 >"/sys/block/$(basename "$(readlink "$lun")")/queue/iostats"
expect "the release has succeeded" [ $status = 143 ]
expect "the release has waited for the in-flight time" [ $((SECONDS - begin)) -ge 12 ]
expect "the guard has not been replaced" eval '! lab_has_logged 1 "is replaced"'

say "A stopped guard does not keep the lock, even if the daemon has never had a packet from it."
hold_lock_with_stopped_guard 1 job "$LAB/go"
restart_daemon USR2 1
echo >"$LAB/go"
expect_holder_exit 0
must 10 "the guard has been killed" lab_has_exited "$GUARD"
expect_exit 0 tool 2 lock -n pool0 job true
