#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the guard of a fenced epoch writes back when the daemon has crashed and its state holder hangs.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array restart
lab_needs strace

# The second host only reads the medium.
is_on_medium() {
	dd if="${LAB_DEVICE[2]}" iflag=direct bs=4096 count=1 status=none | grep -qa unsynced-line
}

lab_begin 2 --quorum survivors --profile san
lab_use_array 1 2
lab_node 1
must 90 "the node leads" lab_is_leader 1

# The daemon's exit would undo a SIGSTOP, so a stopped tracer holds the state holder.
holder=$(pgrep -x -P "${LAB_DAEMON[1]}" ringfence-will)
strace -o /dev/null -p "$holder" 2>"$LAB/strace.log" &
tracer=$!
LAB_PIDS+=("$tracer" "$holder")
must 5 "the state holder is traced" grep -q attached "$LAB/strace.log"
lab_suspend_process "$tracer"

echo unsynced-line 1<>"${LAB_DEVICE[1]}"
expect "the line is only cached" eval '! is_on_medium'
restart_end_daemon KILL 1
# The kernel would write the page back by itself after 30 s.
wait_until 15 is_on_medium || lab_fail "the line has not reached the medium"
kill -KILL "$tracer"
