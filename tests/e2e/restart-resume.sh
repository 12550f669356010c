#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a new daemon keeps the epoch, state, fencer, hooks and sessions after a planned
# restart, a crash or an abort. Hooks and clients must receive no event. If two daemons start at
# once, only one may resume.
. "$(dirname "$0")/../lib/lab.sh"
lab_use restart

lab_conf_more() {
	restart_install_hook "$1"
	printf '[restart]\nafter-crash = yes\ncrash-window = 0\n'
}

ulimit -c 0
lab_begin 3 --lease 10s --in-flight 10s --suspect 3s --isolation 4s
lab_target
touch "$LAB/promote-waits"
lab_start_workload
n=$LAB_LEADER other=$((LAB_LEADER % 3 + 1))
epoch=$(lab_epoch "$n")
must 5 "promote runs" grep -q ^promote "$LAB/events$n"
restart_open_session "$n" vol0
echo one | tool "$n" state put vol0 || lab_fail "state put"
fencer=$(pgrep -P "${LAB_DAEMON[$n]}" ringfence-fence) || lab_fail "no fencer"
for i in 1 2 3; do
	must 5 "node $i has told who leads" grep -q "^leader-change vol0 $epoch" "$LAB/events$i"
done
cat "$LAB"/events? >"$LAB/before"

restart_daemon KILL "$n"
rm "$LAB/promote-waits"
restart_await_log "$n" 'hook promote vol0: waited'
for signal in USR2 ABRT KILL; do
	restart_daemon $signal "$n"
	[ $signal != USR2 ] || expect "stepping aside is a success" [ "$RESTART_EXIT" = 0 ]
	expect "$signal: the state is there" [ "$(tool "$n" state get vol0)" = "${state:-one}" ]
	state=$signal
	echo $signal | tool "$n" state put vol0 || lab_fail "$signal: state put"
	restart_daemon $signal $other
done
LAB_UNDER=$LAB_BIN/rf-no-uring restart_daemon USR2 "$n"
restart_daemon KILL "$n"

# Longer than the suspect time, with a start that fails. A node that hears nothing reads it.
lab_cut $other in
line=$(lab_count_log_lines $other)
restart_end_daemon KILL "$n"
must 3 "the slot says it" lab_has_logged_since $other "$line" " peer-restarts node=$n "
lab_heal $other
expect "nodes show it" eval "tool $other nodes | grep -Eq '^ *$n .*restarting'"
printf '[watchdog]\nmode = required\ndevice = /dev/null\n' | cat "$LAB/node$n.conf" - >"$LAB/bad.conf"
expect_exit 78 in_node "$n" "$LAB_BIN/ringfenced" -c "$LAB/bad.conf" -s "$(lab_socket "$n")"
lab_hold_fault 3.2
lab_node "$n"
restart_await_log "$n" ' resumed '

# Rule ONE_PROCESS: beside one that only stands still, and two at once.
one_ended() {
	lab_has_exited "$first" || lab_has_exited "${LAB_DAEMON[$n]}"
}
kill -STOP "${LAB_DAEMON[$n]}"
(lab_hold_fault 1 && kill -CONT "${LAB_DAEMON[$n]}") &
expect_exit 78 in_node "$n" "$LAB_BIN/ringfenced" -c "$LAB/node$n.conf" -s "$(lab_socket "$n")"
wait $!
restart_end_daemon KILL "$n"
lab_node "$n"
first=${LAB_DAEMON[$n]}
lab_node "$n"
must 10 "one of two gives way" one_ended
lab_has_exited "$first" || LAB_DAEMON[$n]=$first
restart_await_log "$n" ' resumed '
restart_await_log "$n" 'Another ringfenced is already listening'
expect "one has gone on" [ "$(tail -n "+$((RESTART_LINE + 1))" "$LAB/node$n.log" | grep -c ' resumed ')" = 1 ]
restart_daemon USR2 "$n"

expect "the same leader" lab_is_leader "$n"
expect "the same epoch" [ "$(lab_epoch "$n")" = "$epoch" ]
expect "the same fencer" lab_is_running "$fencer"
expect "the session runs on" lab_is_running "$SESSION"
cat "$LAB"/events? | diff "$LAB/before" - || lab_fail "hooks were told something"
! grep -E ' (suspect|degraded|peer-lost|lease-held) ' "$LAB"/node?.log || lab_fail "somebody noticed"
must 5 "nothing piles up" eval "[ \"\$(list_node_processes $n)\" = \"\$(list_node_processes $((other % 3 + 1)))\" ]"
lab_check
expect "no write was refused" [ "$(lab_count refused)" = 0 ]

# It ends like any other.
lab_stop_node "$n"
expect_session_lost "$SESSION"
expect "demote" grep -q "^demote vol0 $epoch" "$LAB/events$n"
must 5 "nothing stays behind" eval "[ -z \"\$(list_node_processes $n)\" ]"
must 5 "another leads" lab_find_other_leader "$n"
expect "and finds the state" [ "$(tool "$LAB_LEADER" state get vol0)" = KILL ]
