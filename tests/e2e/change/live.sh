#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Reconfigures the quorum area while the leader writes through the NBD server, commits state and
# runs a command. The area changes from one disk to three, from three nodes to five, to other
# timings and volumes, to disks with another sector size, and back. The leader must keep its
# epoch, and a new node must be able to take over afterwards. The test prints the longest pause
# between writes.
# limit: 150
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/change/fixture.sh
. "$(dirname "$0")/fixture.sh"

lab_begin 3 --lease 2s --suspect 1s --isolation 2s
spares 2
spares 3 --sector-size 4096
lab_target
lab_start_workload
leader=$LAB_LEADER
first=$(epoch "$leader")
steps=0

"$LAB_BIN/ringfence" --socket "$(lab_socket "$leader")" run "$LAB_VOLUME" -- sleep 600 >"$LAB/run.out" 2>&1 &
service=$!
(
	for ((n = 1; ; n++)); do
		[ ! -e "$LAB/enough" ] || exit
		put "$leader" "$n" 2>>"$LAB/refused" && say "$n" >"$LAB/committed"
		lab_hold_fault 0.02
	done
) &
putter=$!
LAB_PIDS+=("$service" "$putter")

# step FILTER OPTION...
step() {
	local i
	expect_exit 0 change "${@:2}"
	for i in "${!LAB_DAEMON[@]}"; do
		must 5 "${*:2}: node $i has it" node_is "$i" "$1"
	done
	expect "${*:2}: the leader stays" lab_is_leader "$leader"
	expect "${*:2}: so does its epoch" [ "$(epoch "$leader")" = "$first" ]
	expect "${*:2}: its command runs on" lab_is_running "$service"
	steps=$((steps + 1))
}

step '.disks == 3' --disks "$LAB_DATA,${spare[0]},${spare[1]}"
expect_exit 0 rf maintenance on --for 10m --reason moving "$LAB_AREA"
step '.nodes == 5' --nodes 5
lab_add_host 4
lab_node 4 # with the configuration of the first day
lab_writer 4
must 10 "a fourth node joins" node_is 4 '.health | test("maintenance")'
expect_exit 0 rf maintenance off "$LAB_AREA"
in_node 4 "$LAB_BIN/ringfence" --socket "$(lab_socket 4)" doctor --config "$LAB/node4.conf" >"$LAB/out" 2>&1
expect_output 'has moved'
step '.lease_ms == 3000' --lease 3s --heartbeat 200ms --history 16 --volume-add logs --volume-rename vol0=data
step '.lease_ms == 2000' --lease 2s --heartbeat 100ms --disks "${spare[2]},${spare[3]},${spare[4]}"
expect_exit 0 rf wipe --yes "${spare[0]}"
step '.disks == 1' --disks "$LAB_DATA" --volume-remove logs --volume-rename data=vol0

touch "$LAB/enough"
wait "$putter"
pause=$("$LAB_BIN/rf-gap" --pause "$LAB/write$leader.log")
expect "no node joined anew" [ "$(cat "$LAB"/node?.log | grep -c ' joined node=')" = 4 ]
expect "no helper is left unreaped" [ "$(ps -o stat= --ppid "${LAB_DAEMON[$leader]}" | grep -c Z)" = 0 ]

mark=$(lab_mark)
expect_exit 0 tool "$leader" handover --to 4 "$LAB_VOLUME"
must 10 "the new node writes" lab_wrote_since "$mark"
must 5 "and leads" lab_is_leader 4
expect "in the next epoch" [ "$(epoch 4)" = $((first + 1)) ]
expect "with the last state" state_is 4 "$(cat "$LAB/committed")"
lab_kill_node 4
must 10 "a failover" lab_wrote_since "$LAB_MARK"
lab_check
verified
say "bench-change: fence=target steps=$steps longest_pause_ms=$pause puts=$(cat "$LAB/committed") puts_refused=$(wc -l <"$LAB/refused")"
