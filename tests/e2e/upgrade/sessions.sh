#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Replaces the daemons of the latest release one by one, and then goes back. On each host, a writer,
# `ringfence run`, `ringfence events` and the library's example of that release keep running. The leader
# must keep its epoch, and no hook or program may notice. The waiting programs must then work with the
# new daemon.
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/upgrade/mixed.sh
. "$LAB_ROOT/tests/e2e/upgrade/mixed.sh"
lab_use restart

lab_conf_more() {
	restart_install_hook "$1"
}

# start_sessions NODE: start two programs of the release, which wait until the node leads.
start_sessions() {
	: >"$LAB/ran$1"
	"$old_bin/ringfence" --socket "$(lab_socket "$1")" run "$LAB_VOLUME" -- \
		sh -c "echo \$RINGFENCE_CLUSTER \$RINGFENCE_NODE_ID \$RINGFENCE_NODE \$RINGFENCE_EPOCH >$LAB/ran$1; exec sleep 1000" 2>>"$LAB/run$1.log" &
	run[$1]=$!
	"$LAB/example" "$LAB_VOLUME" "$(lab_socket "$1")" >"$LAB/example$1.log" 2>&1 &
	example[$1]=$!
	LAB_PIDS+=("${run[$1]}" "${example[$1]}")
}

# The example counts the leaderships in the committed state.
expect_sessions_lead() {
	leaderships=$((leaderships + 1))
	epoch=$(lab_epoch "$LAB_LEADER")
	must 20 "the command runs in epoch $epoch" grep -qx "lab $LAB_LEADER $HOSTNAME $epoch" "$LAB/ran$LAB_LEADER"
	must 20 "the example counts leadership $leaderships" grep -qx "leadership $leaderships" "$LAB/example$LAB_LEADER.log"
	for i in 1 2; do
		must 20 "the hook of node $i knows the leader" grep -q "^leader-change $LAB_VOLUME $epoch" "$LAB/events$i"
	done
	must 20 "the leader's hook has run" grep -q "^promote $LAB_VOLUME $epoch" "$LAB/events$LAB_LEADER"
}

# A write that the server has refused during a handover is reported some time later.
list_hook_events() {
	grep -v ^gate-refused "$LAB"/events?
}

# replace_daemon NODE DIRECTORY
replace_daemon() {
	local i events written
	events=$(list_hook_events)
	LAB_PROGRAM[$1]=$2/ringfenced
	restart_daemon USR2 "$1"
	expect "node $1 runs $2" [ "/proc/${LAB_DAEMON[$1]}/exe" -ef "$2/ringfenced" ]
	# Only renewals by the new daemon can keep the programs running for longer than the lease.
	never 6 "node $LAB_LEADER loses its sessions" \
		eval "lab_has_exited ${run[LAB_LEADER]} || lab_has_exited ${example[LAB_LEADER]}"
	for i in 1 2; do
		expect "ringfence run continues on node $i" lab_is_running "${run[i]}"
		expect "the example continues on node $i" lab_is_running "${example[i]}"
	done
	expect "node $LAB_LEADER still leads" lab_is_leader "$LAB_LEADER"
	expect "the epoch is unchanged" [ "$(lab_epoch "$LAB_LEADER")" = "$epoch" ]
	expect "no hook has received an event" [ "$(list_hook_events)" = "$events" ]
	written=$(stat -c %s "$LAB/write$LAB_LEADER.log")
	must 10 "the writer continues" eval "[ \$(stat -c %s $LAB/write$LAB_LEADER.log) -gt $written ]"
}

hand_over() {
	local from=$LAB_LEADER i mark
	LAB_LEADER=$((3 - from))
	mark=$(lab_mark)
	must 30 "node $from hands over" eval "lab_is_leader $LAB_LEADER || tool $from handover $LAB_VOLUME --to $LAB_LEADER"
	expect_session_lost "${run[from]}"
	expect_session_lost "${example[from]}"
	must 20 "node $LAB_LEADER writes" lab_wrote_since "$mark"
	expect_sessions_lead
	for i in 1 2; do
		must 20 "ringfence events reports the epoch on node $i" grep -q "\"epoch\":$epoch," "$LAB/printed$i"
	done
	start_sessions "$from"
}

build_old build/bin/rf-writer
lab_begin 2 --quorum survivors --lease 5s --in-flight 5s --suspect 2s --isolation 4s
expect_exit 0 cc "-I$old/include" -o "$LAB/example" "$old/tools/libringfence/example.c" "$old/build/lib/libringfence.a"
LAB_PLUGIN=$old_plugin lab_target
LAB_PROGRAM=('' "$old_bin/ringfenced" "$old_bin/ringfenced")
lab_nodes 1 2
must 30 "a node leads" lab_find_leader
run=() example=() leaderships=0
for node in 1 2; do
	as_old lab_writer "$node" --pause-us 2000
	start_sessions "$node"
	"$old_bin/ringfence" --socket "$(lab_socket "$node")" events --follow >"$LAB/printed$node" 2>&1 &
	LAB_PIDS+=($!)
done
expect_sessions_lead

for programs in "$LAB_BIN" "$old_bin"; do
	replace_daemon $((3 - LAB_LEADER)) "$programs"
	hand_over
	hand_over
	replace_daemon "$LAB_LEADER" "$programs"
	hand_over
done
lab_check
