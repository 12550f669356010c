#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# `ringfence devices` must report the data path of the running configuration, and `nbd-name` must not
# sign a name that bypasses the fence.
. "$(dirname "$0")/../lib/lab.sh"

# start_with_fence FENCE
start_with_fence() {
	if [ -n "${LAB_DAEMON[1]-}" ]; then
		# A daemon that stops while it joins leaves all gates open in its slot (rule FIRST_OPEN),
		# and a daemon with another fence cannot revoke them.
		must 20 "a leader" lab_find_leader
		lab_stop_node 1
	fi
	LAB_FENCE=$1 lab_conf 1 >"$LAB/node1.conf"
	lab_node 1
	must 20 "the daemon answers" tool 1 devices vol0
}

devices_are() {
	expect "the devices are not '$1'" [ "$(tool 1 devices vol0)" = "$1" ]
}

lab_begin 1
lab_target

start_with_fence target
sed -i 's/^nbd-uri.*/nbd-uri = nbd+unix:\/\/\/?socket=\/edited/' "$LAB/node1.conf"
devices_are "target nbd+unix:///?socket=$LAB_SOCK"
expect "JSON" [ "$(tool 1 --json devices vol0 | jq -r '.devices[0].fence')" = target ]
expect_exit 105 tool 1 devices other

start_with_fence expiry
devices_are "expiry $LAB_DATA"
must 20 "a leader" lab_find_leader
expect_exit 0 tool 1 nbd-name --key-file "$LAB/key" vol0
expect_output 'Set fence = target'

start_with_fence gate
devices_are "gate /dev/mapper/vol0"
expect_exit 78 tool 1 nbd-name --key-file "$LAB/key" vol0
expect_output 'would bypass its fence'
expect_exit 0 tool 1 nbd-name --key-file "$LAB/key" --kind quorum vol0
