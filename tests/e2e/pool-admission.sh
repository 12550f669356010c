#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Interrupts a host of a pool while it registers. A path must carry no data before the quorum disk has confirmed
# the epoch, and the eviction of a host that dies meanwhile must need no administrator.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"

# join_with_one_path: start node 2 while its second path is down, and let it take a lock.
join_with_one_path() {
	lab_array break-path 2 data loss 1
	lab_start_pool 2
	"$LAB_BIN/rf-lock-client" "$(lab_socket 2)" pool0 <<<"set disk $EXCLUSIVE $PERSISTENT" >"$LAB/lock.log"
	must 20 "node 2 holds a lock" lab_status_is 2 '.volumes[0].locks == 1'
	epoch=$(tool 2 --json status | jq '.volumes[0].epoch')
}

# return_path MOMENT: repair the second path, and stop its REGISTER "before" or "after" the execution.
return_path() {
	lab_array trap 2 "$1" register
	lab_array repair-path 2 data
	must 30 "node 2 registers the path" lab_array is-trapped 2
}

is_path_usable() {
	lab_array reload-map 2 data
	lab_array is-in-map 2 data 1
}

expect_admission() {
	must 60 "the path returns to the multipath device" lab_array is-in-map 2 data 1
	expect "the path has a key" lab_array has-key 2 data 1
	lab_expect_writes 2
	expect "node 2 keeps its lock" lab_status_is 2 ".volumes[0] | .locks == 1 and .epoch == $epoch"
}

kill_and_evict() {
	lab_signal_host KILL 2
	lab_array release-trap 2
	expect_exit 0 tool 1 lock --timeout 90 pool0 disk -- true
	expect "node 2 has no key" lab_has_no_key 2
	lab_expect_fenced 2
	lab_expect_writes 1
}

lab_require_built rf-lock-client
lab_begin_pool 2 --heartbeat 250ms --suspect 2s --isolation 4s --lease 3s --in-flight 3s --slot-timeout 3s
LAB_ARRAY_PATHS=2
lab_use_array 1 2
lab_path 2
lab_start_pool 1

say "The fencer is killed while it holds a path. Its successor completes the admission."
join_with_one_path
return_path after
kill -KILL "$(lab_list_fencers 2)"
lab_expect_writes 2
lab_array release-trap 2
expect_exit 1 is_path_usable
expect_admission
kill_and_evict

say "The quorum disk becomes unreadable before the REGISTER is answered."
join_with_one_path
return_path after
lab_path_fail 2 read
must 30 "node 2 has lost the quorum disk" lab_has_logged 2 storage-lost
lab_array release-trap 2
never 4 "the path is used without a confirmation" is_path_usable
lab_path_repair 2
expect_admission
kill_and_evict

for moment in before after; do
	say "The host dies $moment the REGISTER of a path."
	join_with_one_path
	return_path $moment
	kill_and_evict

	say "The host dies $moment the REGISTER with which it joins."
	lab_array trap 2 $moment register
	lab_node 2
	must 30 "node 2 registers" lab_array is-trapped 2
	lab_signal_host KILL 2
	lab_array release-trap 2
	expect_exit 0 tool 1 fence --config "$LAB/node1.conf" 2 --wait --timeout 90
	expect "node 2 has no key" lab_has_no_key 2
	lab_node 2
	must 30 "node 2 reads the stop request" lab_has_logged_since 2 "$(($(lab_count_log_lines 2) - 1))" stop-ordered
	lab_stop_node 2
done
