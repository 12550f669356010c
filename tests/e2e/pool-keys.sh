#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks the warning about a host that has left a pool, and whose key its peers fail to remove.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array pool

leave_with_key() {
	lab_array refuse 1 data preempt abort
	lab_array refuse 3 data preempt abort
	lab_stop_node 2
	must 20 "node 2 has left" lab_pool_host_is 1 2 left
}

has_warning() {
	lab_status_is 1 '.volumes[0].trouble_cause == "leftover-key"'
}

expect_no_fault() {
	must 30 "the fault clears" lab_status_is 1 '.volumes[0].trouble == null'
}

# A host that leaves searches all processes of this machine for users of the LUN, within the lease time.
LAB_TIMING=(--profile fast --lease 8s --in-flight 8s --slot-timeout 8s)
lab_begin_pool 3 --nodes 4
lab_use_array 1 2 3
lab_path 1
lab_start_pool 1 2 3

say "A host leaves with its key, after another host has left without one."
lab_stop_node 3
must 30 "a peer removes the key of node 3" lab_has_no_key 3
leave_with_key
must 30 "the key is reported" has_warning
expect_exit 0 tool 1 status
expect_output 'ringfence fence 2 --wait'

say "The warning ends when the host returns, and does not apply to its next departure."
# Without its fencer, node 1 gets no list of keys between the two departures.
fencer=$(lab_list_fencers 1)
kill -STOP "$fencer"
lab_start_pool 2
must 20 "node 1 sees the return" lab_pool_host_is 1 2 active
expect_exit 1 has_warning
leave_with_key
expect_exit 1 has_warning
kill -CONT "$fencer"
lab_start_pool 2 3
expect_no_fault
must 30 "node 1 has the reports of both hosts" lab_status_is 1 '.volumes[0].protection == "protected"'

say "The command in the message removes the key, and the host can join again."
leave_with_key
must 30 "the key is reported again" has_warning
expect_exit 1 tool 1 status --check
lab_array refuse 1 data
lab_array refuse 3 data
expect_exit 0 tool 1 fence --config "$LAB/node1.conf" 2 --wait
expect "the key is removed" lab_has_no_key 2
expect_no_fault
lab_start_pool 2

say "Node 3 joins while node 1 cannot read the quorum disk. Node 1 must not report a leftover key."
lab_stop_node 3
must 20 "node 3 has left" lab_pool_host_is 1 3 left
lab_path_fail 1 read
lab_path_fail 1 write
lab_start_pool 3
must 20 "node 1 has lost the quorum disk" lab_has_logged 1 storage-lost
lab_await_key_reads 1 8
expect_exit 1 lab_has_logged 1 'Node [134] has left the pool but'
