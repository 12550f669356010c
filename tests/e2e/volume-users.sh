#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a host does not lead a reserved volume while a user of an older epoch can write to the LUN, and that
# the status names that user. See rule PR_USERS.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array

hand_over() { # FROM TO
	must 30 "node $2 is the standby" lab_status_is "$1" ".volumes[0].standby == $2"
	expect_exit 0 tool "$1" handover "$LAB_VOLUME" --to "$2" --timeout 60
}

names_user() {
	tool 1 status | grep -q "$1"
}

# expect_refusal USER: the volume must return to node 2 without a registration of node 1.
expect_refusal() {
	local registers
	registers=$(lab_array count-commands 1 register)
	must 30 "node 1 is the standby" lab_status_is 2 '.volumes[0].standby == 1'
	tool 2 handover "$LAB_VOLUME" --to 1 --timeout 0
	must 30 "the takeover of node 1 names $1" lab_has_logged 1 "still used by $1"
	must 30 "the status names $1" names_user "$1"
	must 60 "node 2 leads again" lab_is_leader 2
	expect "node 1 has not registered" [ "$(lab_array count-commands 1 register)" = "$registers" ]
}

lab_begin 2 --quorum survivors --heartbeat 250ms --suspect 2s --isolation 4s --lease 3s --in-flight 3s --slot-timeout 3s
lab_use_array 1 2
lab_add_lun log
for i in 1 2; do
	LAB_DEVICE[i]+=", $LAB/host$i/log"
done
lab_node 1
must 60 "node 1 leads" lab_is_leader 1
lab_node 2
device=$LAB/host1/log

say "A process keeps the second LUN open for writing."
sleep infinity 3<>"$device" &
writer=$!
LAB_PIDS+=("$writer")
hand_over 1 2
expect_refusal "process $writer"

say "A reader does not count."
sleep infinity 3<"$device" &
LAB_PIDS+=($!)
kill "$writer"
hand_over 2 1
lab_expect_writes 1
