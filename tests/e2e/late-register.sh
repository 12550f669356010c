#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Pauses the leader of a volume just before a REGISTER, and resumes it after the failover. The late key must
# admit no write, even if the fencer is killed and the multipath device is reloaded.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array

# stop_at_register NODE: pause the host while its REGISTER is on the way, and let the other host take over.
stop_at_register() {
	old=$1 new=$((3 - $1))
	must 30 "node $old sends a REGISTER" lab_array is-trapped "$old"
	lab_signal_host STOP "$old"
	must 90 "node $new takes over" lab_is_leader "$new"
	lab_expect_writes "$new"
}

# land_register: deliver the REGISTER while the new leader cannot remove the key again.
land_register() {
	lab_array refuse "$new" data preempt abort
	lab_array release-trap "$old"
	must 30 "the late REGISTER creates a key" lab_has_key "$old"
}

expect_old_leader_fenced() {
	lab_array reload-map "$old" data
	lab_expect_fenced "$old"
}

expect_cleanup() {
	lab_array refuse "$new" data
	must 60 "the leader removes the late key" lab_has_no_key "$old"
	must 60 "the path returns to the multipath device" lab_array is-in-map "$old" data 1
	must 60 "node $old is a standby" lab_status_is "$new" ".volumes[0].standby == $old"
	expect_old_leader_fenced
	lab_expect_writes "$new"
}

# return_second_path: let a path return to a leader that has taken over without it.
return_second_path() {
	lab_expect_writes "$1"
	lab_array trap "$1" before register
	lab_array repair-path "$1" data
}

lab_begin 2 --quorum survivors --heartbeat 250ms --suspect 2s --isolation 4s --lease 3s --in-flight 3s --slot-timeout 3s
LAB_ARRAY_PATHS=2
lab_use_array 1 2
lab_array break-path 1 data loss 1
lab_array break-path 2 data loss 1
lab_nodes 1 2
must 60 "a node leads" lab_find_leader
must 30 "the leader has a standby" lab_status_is "$LAB_LEADER" '.volumes[0].standby != null'

say "A path returns, and the leader is paused before it registers that path."
return_second_path "$LAB_LEADER"
stop_at_register "$LAB_LEADER"
land_register
expect_old_leader_fenced
lab_signal_host CONT "$old"
must 30 "node $old no longer leads" lab_is_not_leader "$old"
expect_old_leader_fenced
expect_cleanup

say "The same happens to the other host, whose processes are then killed."
return_second_path "$new"
stop_at_register "$new"
land_register
lab_signal_host KILL "$old"
expect_old_leader_fenced
expect_exit 1 lab_array is-in-map "$old" data 1
lab_node "$old"
must 30 "node $old knows the leader" lab_knows_leader "$old" "$new"
expect_old_leader_fenced
expect_cleanup

say "A host is paused before the first REGISTER of its takeover."
lab_array trap "$old" before register
expect_exit 0 tool "$new" resign --timeout 0 "$LAB_VOLUME"
stop_at_register "$old"
land_register
expect_old_leader_fenced
lab_signal_host CONT "$old"
must 30 "node $old knows the leader" lab_knows_leader "$old" "$new"
expect_old_leader_fenced
expect_cleanup

say "The disk is blocked with the REGISTER in its queue, and the host's processes are replaced."
lab_array break-path "$old" data loss 1
expect_exit 0 tool "$new" handover "$LAB_VOLUME" --to "$old" --timeout 60
return_second_path "$old"
stop_at_register "$old"
lab_array break-path "$old" data blocked 1
# The thread that waits for the command survives the signal, so the daemon is the only process to wait for.
lab_signal_host KILL "$old"
lab_node "$old"
must 30 "node $old knows the leader" lab_knows_leader "$old" "$new"
# These checks outlast the grace period.
lab_await_key_reads "$old" 6
expect_exit 1 lab_array is-in-map "$old" data 1
lab_array repair-path "$old" data
land_register
expect_old_leader_fenced
expect_cleanup
