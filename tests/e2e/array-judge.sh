#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the array of the labs reports stale and wrongly rejected writes. The test changes keys behind the
# back of dead hosts, so that no fencer can repair them.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array pool

# expect_violation PATTERN: require this report, and remove all reports so that they do not fail this test.
expect_violation() {
	expect "the array reports: $1" grep -q "VIOLATION $1" "$LAB/array.log"
	: >"$LAB/array.log"
}

lab_begin_pool 2 --heartbeat 250ms --suspect 2s --isolation 4s --lease 3s --in-flight 3s --slot-timeout 3s
LAB_ARRAY_PATHS=2
lab_use_array 1 2
lab_add_lun spare
lab_start_pool 1 2
lab_expect_writes 1
lab_expect_writes 2
lab_array copy-key 2 data spare
lab_signal_host KILL 2
expect_exit 0 tool 1 fence --config "$LAB/node1.conf" 2 --wait
lab_signal_host KILL 1
lab_expect_fenced 2
expect_exit 1 grep VIOLATION "$LAB/array.log"

say "A program writes in a later epoch than its own."
expect_exit 0 lab_write_block "$LAB/host1/data" 0 "epoch 0"
expect_violation 'stale-write: a program of epoch 0'

say "The key of an evicted host returns."
lab_array copy-key 2 spare data
expect_exit 0 lab_write 2
expect_violation 'stale-write: .* which was preempted'

say "A path without a key carries the writes of a host that is not fenced."
lab_array remove-key 1 data 1
lab_write 1 && lab_write 1 && lab_fail "the path without a key has accepted a write"
expect_violation rejected-write
