#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the status reports the lost paths of a standby, and that their repair cures each fault.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array supervisor

await_protection() {
	lab_await_verdict 'Protected: b can take over\. 2 of 2 paths on both'
}

lab_begin 2 --quorum survivors --heartbeat 250ms --suspect 2s --isolation 4s --lease 3s --in-flight 3s --slot-timeout 3s
LAB_HOST=([1]=a [2]=b)
LAB_ARRAY_PATHS=2 LAB_VERDICT_S=40
lab_use_array 1 2
lab_node 1
must 60 "node 1 leads" lab_is_leader 1
lab_node 2
await_protection

say "One path fails, and then the other."
lab_array break-path 2 data loss 1
must 30 "the lost path is a fault" lab_status_is 2 '.volumes[0].trouble_cause == "path-lost"'
lab_array break-path 2 data loss 0
lab_await_verdict 'b cannot reach a data device\. Check its storage paths'
lab_array repair-path 2 data
await_protection
must 30 "the repair clears the fault" lab_status_is 2 '.volumes[0].trouble_cause == null'

say "Only the other host shows that a path has been missing since the start."
lab_stop_node 2
lab_array reduce-map 2 data 0
lab_node 2
must 40 "the status compares the paths" lab_status_is 1 '.volumes[0].protection_cause == "path-missing"'
lab_array reload-map 2 data
await_protection
