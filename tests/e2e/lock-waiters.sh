#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test that waiters are not holders: more of them than there are sessions delay no other lock, no volume
# and no rejoin. WAITERS sets their number.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_conf_more() {
	printf '%s\n' '[volume vol0]' "area = $volume_disk" 'fence = expiry'
}

timings=(--heartbeat 500ms --suspect 10s --isolation 20s --lease 20s --in-flight 20s)
count=${WAITERS:-400}
lab_begin_pool 1 --nodes 2 "${timings[@]}"
lab_disk volume 8
volume_disk=$LAB_DEV
expect_exit 0 rf format --cluster lab --nodes 2 --quorum survivors --volume vol0 --profile fast "${timings[@]}" \
	--reserve whole --yes "$volume_disk"
lab_start_pool 1
client_start holder 1
client_expect holder "set stuck $EXCLUSIVE"

say "A library session that gives up its wait is a session again."
client_start library 1
client_expect library "try stuck 200" "1:$EXCLUSIVE EAGAIN"
client_expect library "set other $EXCLUSIVE"
client_kill library

client_start suspended 1
client_send suspended "set stuck $EXCLUSIVE $AWAIT"
waiters=()
for ((i = 0; i < count; i++)); do
	"$LAB_BIN/ringfence" --socket "$(lab_socket 1)" lock pool0 stuck -c "echo >>$LAB/ran" 2>>"$LAB/waiters.log" &
	waiters+=($!)
done
LAB_PIDS+=("${waiters[@]}")
must 60 "the status names all waiters" lab_status_is 1 \
	"[.processes[] | select(.state == \"waits\" and .pid)] | length == $count + 1"
expect_exit 0 tool 1 locks --config "$LAB/node1.conf"
expect_output "^stuck +exclusive +holds +${CLIENT_PID[holder]} +rf-lock-client$"
expect_output "^stuck +exclusive +waits +${waiters[-1]} +ringfence$"
expect_exit 0 tool 1 status
expect_output "^pool0 +stuck +exclusive +holds +${CLIENT_PID[holder]} "
expect_exit 0 tool 1 lock -n pool0 free true
expect_exit 0 tool 1 run --timeout 60s vol0 -- true

say "Only the holder delays the rejoin, although two waiters are suspended."
kill -STOP "${CLIENT_PID[suspended]}" "${waiters[0]}"
expect_exit 0 tool 1 resign --timeout 0 pool0
client_expect holder await-loss
must 30 "the status names the holder" lab_status_is 1 \
	"[.processes[] | select(.state == \"delays-rejoin\") | .pid] == [${CLIENT_PID[holder]}]"
client_kill holder
must 60 "the host rejoins" lab_status_is 1 'any(.volumes[]; .pool and .role == "active" and .epoch > 1)'
kill -CONT "${CLIENT_PID[suspended]}" "${waiters[0]}"
expect "the library's waiter learns of the loss" client_receive suspended ESTALE
must 120 "each command has run" eval "[ \"\$(wc -l <'$LAB/ran')\" = $count ] 2>/dev/null"
expect "no waiter has failed" test ! -s "$LAB/waiters.log"
