#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the network test of `ringfence doctor` passes on fresh heartbeats, and never on the
# heartbeats that arrived before a fault.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
# This suspect timeout exceeds the time limit of doctor.
lab_begin 2 --nodes 3 --quorum survivors --heartbeat 200ms --suspect 100s --lease 100s --isolation 100s --in-flight 100s
doctor() {
	in_node 1 "$LAB_BIN/ringfence" --socket "$(lab_socket 1)" doctor --config "$LAB/node1.conf"
}

lab_nodes 1 2
for i in 1 2; do
	must 30 "node $i joins" lab_has_logged "$i" ' joined '
done
doctor >"$LAB/out" 2>&1
expect_output '^PASS multicast +node 2 .*both directions'

for direction in in out; do
	lab_cut 2 "$direction"
	doctor >"$LAB/out" 2>&1 &
	waiting=$!
	LAB_PIDS+=("$waiting")
	lab_hold_fault 2
	expect "cut $direction: doctor does not trust the earlier heartbeats" lab_is_running "$waiting"
	lab_heal 2
	wait "$waiting"
	expect_output '^PASS multicast +node 2 .*both directions'
done
