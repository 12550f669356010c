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

say "A guard that waits longer than the timeout is not replaced, also if the daemon restarts meanwhile."
iostats=/sys/block/$(basename "$(readlink "$lun")")/queue/iostats
echo 0 >"$iostats"
begin=$SECONDS
tool 1 lock pool0 job -c "dd if=/dev/zero of=$lun bs=4k count=1 oflag=direct status=none; exit 143" &
HOLDER=$!
wait_until 30 lab_status_is 1 '.processes[0].state == "writes-back"' && restart_daemon USR2 1
wait "$HOLDER"
status=$?
echo 1 >"$iostats"
expect "the daemon has restarted" lab_has_logged 1 resumed
expect "the release has succeeded" [ $status = 143 ]
expect "the release has waited for the in-flight time" [ $((SECONDS - begin)) -ge 12 ]
expect "the guard has not been replaced" eval '! lab_has_logged 1 "is replaced"'

say "A stopped guard does not keep the lock, even if the daemon has never had a packet from it."
# The release fails, because only that guard could have reported each write error.
tool 1 lock pool0 job -c "touch $LAB/started; read line <$LAB/go" &
HOLDER=$!
must 30 "the job runs" test -e "$LAB/started"
guard=$(print_guards 1 --newest)
LAB_PIDS+=("$guard")
lab_suspend_process "$guard"
restart_daemon USR2 1
echo >"$LAB/go"
expect_holder_exit 74
must 10 "the guard has been killed" lab_has_exited "$guard"
expect_exit 0 tool 2 lock -n pool0 job true
