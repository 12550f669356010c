#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Kills a daemon at each step of its switch to a new area, with and without another host that completes
# the change. The host must keep its lock.
# limit: 400
. "$(dirname "$0")/../../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"
lab_use restart

lab_require_built rf-lock-client
LAB_MIB=64
lab_conf_more() { printf '%s\n' '[restart]' 'after-crash = yes'; }
lab_begin_pool 2 --lease 4s --in-flight 4s --slot-timeout 4s --suspect 2s --isolation 4s --reserve whole
lab_use_array 1 2
lab_start_pool 1 2
client_start a 1
client_expect a "set one $EXCLUSIVE"
history=20

# crash_at SYSCALL N: make a change, and kill node 1 before its Nth call.
crash_at() {
	local changer
	echo "Node 1 crashes before call $2 of $1."
	strace -q -o /dev/null -p "${LAB_DAEMON[1]}" -e "inject=$1:signal=KILL:when=$2" &
	LAB_PIDS+=("$!")
	must 30 "strace attaches" grep -q 'TracerPid:.[1-9]' "/proc/${LAB_DAEMON[1]}/status"
	history=$((history + 1))
	rf change --yes --history $history "$LAB_AREA" >"$LAB/change.log" 2>&1 &
	changer=$!
	LAB_PIDS+=("$changer")
	must 60 "node 1 crashes" lab_has_daemon_exited 1
	lab_node 1
	expect_exit 0 wait "$changer"
	client_expect a "set one $EXCLUSIVE"
	client_expect a "holders one" "1:$EXCLUSIVE ok"
}

crash_at_each_step() {
	crash_at execve 1
	crash_at fallocate 1
	for n in 1 2 3 4 5; do crash_at pwritev2 $n; done
	crash_at /^rename 1
	crash_at io_uring_setup 1
}

crash_at_each_step
expect_exit 1 tool 2 lock -n "$LAB_POOL" one -- true
lab_stop_node 2
crash_at_each_step
lab_start_pool 2
expect_exit 1 tool 2 lock -n "$LAB_POOL" one -- true
