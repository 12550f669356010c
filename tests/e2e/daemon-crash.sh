#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks rule CRASH_RECORD. The leader's daemon is killed and not restarted. Its state holder
# process must end the leadership and record that on the disk, so that neither the other nodes
# nor the next daemon wait for the 60-second lease to expire.
. "$(dirname "$0")/../lib/lab.sh"
lab_use restart

lab_conf_more() {
	restart_install_hook "$1"
}

LAB_FENCE=expiry
lab_begin 3 --lease 60s --in-flight 60s --suspect 1s --isolation 2s
lab_nodes 1 2 3
must 15 "somebody leads" lab_find_leader
n=$LAB_LEADER
epoch=$(lab_epoch "$n")
must 5 "promote" grep -q "^promote vol0 $epoch" "$LAB/events$n"
restart_open_session "$n" vol0

touch "$LAB/demote-waits"
restart_end_daemon KILL "$n"
restart_await_log "$n" ' restart-failed .*no automatic restart is expected'
expect_session_lost "$SESSION"
must 5 "demote" grep -q "^demote vol0 $epoch" "$LAB/events$n"
never 2 "another leads while demote runs" lab_find_other_leader "$n"
rm "$LAB/demote-waits"
must 10 "another leads" lab_find_other_leader "$n"
must 5 "node $n is missed" eval "tool $LAB_LEADER nodes | grep -Eq '^ *$n .* joined,silent '"
must 5 "nothing stays behind" eval "[ -z \"\$(list_node_processes $n)\" ]"

lab_node "$n"
restart_await_log "$n" ' joined '
expect "without a wait" eval "! lab_has_logged_since $n $RESTART_LINE ' join-wait '"

# A follower, started again while its stand-in may still be at work.
restart_end_daemon KILL "$n"
lab_node "$n"
restart_await_log "$n" ' joined '
must 10 "it is heard again" lab_knows_leader "$n" "$LAB_LEADER"
