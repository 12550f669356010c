#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Upgrades the hosts of a volume with reservations from the latest release. The leader keeps its epoch, first
# with the inherited fencer, and then with a new fencer that admits a returning path under the old key.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use array restart
# shellcheck source=tests/e2e/upgrade/mixed.sh
. "$(dirname "$0")/mixed.sh"

expect_same_leadership() {
	expect "node 1 leads" lab_is_leader 1
	expect "the epoch is unchanged" [ "$(lab_epoch 1)" = "$epoch" ]
	lab_expect_writes 1
	lab_expect_fenced 2
}

# shellcheck disable=SC2119 # This test needs no further goal.
build_old
lab_begin 2 --quorum survivors --heartbeat 250ms --suspect 4s --isolation 8s --lease 6s --in-flight 6s --slot-timeout 6s
LAB_ARRAY_PATHS=2
lab_use_array 1 2
LAB_PROGRAM=('' "$old_bin"/ringfenced{,})
lab_array break-path 1 data loss 1
lab_node 1
must 60 "node 1 leads" lab_is_leader 1
lab_node 2
must 60 "node 2 is the standby" lab_status_is 1 '.volumes[0].standby == 2'
epoch=$(lab_epoch 1)
fencer=$(lab_list_fencers 1)

for i in 2 1; do
	LAB_PROGRAM[i]=$LAB_BIN/ringfenced
	restart_daemon USR2 $i
done
expect "the leader keeps its fencer" [ "$(lab_list_fencers 1)" = "$fencer" ]
expect_same_leadership

kill -KILL "$fencer"
restart_await_log 1 'The fencer was restarted'
lab_array repair-path 1 data
must 60 "the path gets the key" lab_array has-key 1 data 1
must 60 "the path returns to the multipath device" lab_array is-in-map 1 data 1
expect_same_leadership

lab_signal_host KILL 1
must 90 "node 2 takes over" lab_is_leader 2
lab_expect_writes 2
lab_expect_fenced 1
