#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks the cases in which a restart cannot resume: no new daemon starts, the daemon crashes
# twice, the disk hangs for the state holder or for the last write of the daemon, or resuming is
# disabled. Gates, sessions and hooks must then be shut down, so that no node waits for the lease.
. "$(dirname "$0")/../lib/lab.sh"
lab_use restart
lab_require_programs strace

lab_conf_more() {
	restart_install_hook "$1"
	printf '[restart]\nafter-crash = yes\nwithin = 2s\n'
}

leads() {
	must 15 "somebody leads" lab_find_leader
	n=$LAB_LEADER
	epoch=$(lab_epoch "$n")
	must 5 "promote" grep -q "^promote vol0 $epoch" "$LAB/events$n"
	restart_open_session "$n" vol0
}

# given_away WHY
given_away() {
	restart_await_log "$n" " restart-failed .*$1"
	expect_session_lost "$SESSION"
	restart_await_log "$n" " closed volume=vol0 node=$n epoch=$epoch "
	expect "lost, then demote" [ "$(grep -E "^(lost|demote) vol0 $epoch\$" "$LAB/events$n" |
		cut -d ' ' -f 1 | paste -sd ' ')" = "lost demote" ]
}

# rejoins: start node n, which must join without a wait for the writes of its previous daemon.
rejoins() {
	lab_node "$n"
	restart_await_log "$n" ' join(ed|-wait) '
	expect "node $n waits for its old lease" eval "! lab_has_logged_since $n $RESTART_LINE ' join-wait '"
}

# Without a fence: only a slot that says closed spares the others the lease.
LAB_FENCE=expiry
lab_begin 3 --lease 60s --in-flight 60s --suspect 1s --isolation 2s
lab_path 1
lab_nodes 1 2 3

leads
restart_end_daemon KILL "$n"
given_away "no new daemon started in time"
must 10 "another leads" lab_find_other_leader "$n"
must 5 "nothing stays behind" eval "[ -z \"\$(list_node_processes $n)\" ]"
rejoins

leads
restart_daemon KILL "$n"
restart_daemon USR2 "$n"
touch "$LAB/demote-waits"
restart_end_daemon KILL "$n"
lab_node "$n"
restart_await_log "$n" 'waiting for ringfence-will'
expect "nobody leads while a hook runs" eval '! lab_find_leader'
rm "$LAB/demote-waits"
given_away "crashed for the second time"
restart_await_log "$n" ' joined '

to_first() {
	lab_is_leader 1 || { lab_find_leader && tool "$LAB_LEADER" handover vol0 --to 1; }
}
writes_hang() {
	[ "$(awk '{ print $2 }' "/sys/block/${LAB_PATH_DEV[1]##*/}/inflight")" -gt 0 ]
}

# The daemon exits with no write in flight, and the disk then hangs for longer than `within`. The
# daemon's exit would undo a SIGSTOP, so a stopped tracer holds the state holder until the stall.
must 15 "node 1 leads" to_first
leads
strace -o /dev/null -p "$(pgrep -x -P "${LAB_DAEMON[1]}" ringfence-will)" 2>"$LAB/strace.log" &
tracer=$!
LAB_PIDS+=("$tracer")
must 5 "the state holder is traced" grep -q attached "$LAB/strace.log"
lab_suspend_process "$tracer"
restart_end_daemon USR2 1
lab_path_stall 1
kill -KILL "$tracer"
wait "$tracer" 2>/dev/null
given_away "a quorum disk is not responding"
lab_path_resume 1
rejoins

# Rule ONE_PROCESS: the process is gone, and its write is not.
must 15 "node 1 leads" to_first
leads
lab_path_stall 1
must 5 "a write hangs" writes_hang
RESTART_LINE=$(lab_count_log_lines 1)
kill -KILL "${LAB_DAEMON[1]}"
lab_hold_fault 2.5
expect "nothing is said of the slot" eval "! '$LAB_BIN/ringfence' slots '$LAB_AREA' | grep restarting"
lab_path_resume 1
wait "${LAB_DAEMON[1]}" 2>/dev/null
sed -i 's/^within.*/within = 0/' "$LAB/node1.conf"
given_away ""
rejoins

must 15 "node 1 leads" to_first
leads
restart_end_daemon USR2 1
restart_await_log 1 'Cannot restart without a failover because the restart socket is not open'
restart_await_log 1 " released volume=vol0 node=1 epoch=$epoch "
expect_session_lost "$SESSION"
