#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a host that leaves a pool keeps its key and its locks until the holders have stopped,
# even if that takes longer than the lease. See rule STOP_FIRST.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array
. "$(dirname "$0")/../lib/lock-clients.sh"

lab_begin_pool 2 --nodes 4 --heartbeat 100ms --suspect 2s --isolation 4s --lease 3s --in-flight 3s --slot-timeout 3s
lab_use_array 1 2
lab_start_pool 1 2
write="dd if=/dev/zero of=$LAB/host1/data bs=4k count=1 oflag=direct"

leave_by_resigning() {
	tool 1 resign --timeout 0 "$LAB_POOL"
}

leave_by_shutdown() {
	kill -TERM "${LAB_DAEMON[1]}"
}

for leave in leave_by_resigning leave_by_shutdown; do
	rm -f "$LAB"/{running,stopping,result}
	touch "$LAB/hold"
	must 30 "the host has joined" lab_status_is 1 '.volumes[0].role == "active"'
	tool 1 lock --kill-after 60s "$LAB_POOL" data bash -c "
		trap 'touch $LAB/stopping; while [ -e $LAB/hold ]; do sleep 0.05; done; $write && touch $LAB/result; exit' TERM
		touch $LAB/running; sleep infinity & wait" >>"$LAB/lock.log" 2>&1 &
	LAB_PIDS+=($!)
	must 30 "the program holds the lock" test -e "$LAB/running"
	expect_exit 0 $leave
	must 10 "the program gets SIGTERM" test -e "$LAB/stopping"
	expect "$leave: the lock does not move meanwhile" eval '! tool 2 lock --timeout 5s "$LAB_POOL" data -- true'
	rm "$LAB/hold"
	expect_exit 0 tool 2 lock --timeout 30s "$LAB_POOL" data -- true
	expect "$leave: the program could still write" test -e "$LAB/result"
done
must 30 "the daemon exits" lab_has_daemon_exited 1
