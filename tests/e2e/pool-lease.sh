#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks the daemon's part of a pool with fence = reservation.
# A lock must survive a storage stall, a slow restart and a new LUN, and `fence` must need a proof.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"
lab_use restart

lab_conf_more() {
	printf '%s\n' '[restart]' 'after-crash = yes'
}

expect_lock_kept() {
	must 30 "node 1 could evict node 2" lab_status_is 2 '.volumes[0].standby == 1'
	expect "node 2 keeps its lock" lab_status_is 2 ".volumes[0] | .locks == 1 and .epoch == $epoch"
}

add_device() {
	sed -i "s|^device = .*|& $LAB/host$1/new|" "$LAB/node$1.conf"
	expect_exit 0 tool "$1" reload
	expect "node $1 registers on the new LUN" lab_has_key "$1" new
}

lab_require_built rf-lock-client
lab_begin_pool 2 --nodes 3
lab_use_array 1 2
lab_add_lun new
lab_path 2

say "The array rejects the first registration of a host."
lab_array refuse 2 data register
lab_nodes 2
must 30 "node 2 names the failed step" lab_has_logged 2 'evict-failed .*Failed to register this host'
lab_array refuse 2 data
must 30 "node 2 joins the pool" lab_is_in_pool 2
lab_start_pool 1
"$LAB_BIN/rf-lock-client" "$(lab_socket 2)" pool0 <<<"set disk $EXCLUSIVE $PERSISTENT" >"$LAB/lock.log"
must 20 "node 2 holds a lock" lab_status_is 2 '.volumes[0].locks == 1'
epoch=$(tool 2 --json status | jq '.volumes[0].epoch')

say "The daemon is down for longer than the lease."
restart_end_daemon KILL 2
lab_hold_fault 2
lab_node 2
restart_await_log 2 ' resumed '
expect_lock_kept

say "A LUN is added. The first attempt fails at the array, which must fail only the reload."
lab_array refuse 2 new register
sed -i.before "s|^device = .*|& $LAB/host2/new|" "$LAB/node2.conf"
expect_exit 78 tool 2 reload
expect_output "Failed to fence the added devices"
expect_lock_kept
mv "$LAB/node2.conf.before" "$LAB/node2.conf"
lab_array refuse 2 new
add_device 2
must 30 "the lists differ" lab_status_is 1 '.volumes[0].trouble_cause == "unsafe-fence"'
add_device 1
expect_lock_kept

say "The storage stalls and the network is lost. Meanwhile no host needs the lock."
lab_cut 2
lab_path_stall 2
lab_hold_fault "${STALL_SECONDS:-2}"
lab_path_resume 2
lab_heal 2
expect_lock_kept

say "Node 1 no longer sees the key of node 2, which renews its lease, so the hosts do not share their reservations."
lab_await_key_reads 1 6
begin=$SECONDS
lab_array separate 1 new
must 60 "the missing key is reported" lab_has_logged 1 'reservation of node 2 is not visible'
# The daemon polls its fencer at intervals of at least 0.9 s.
expect "node 1 waits for 16 replies without the key, and not for $((SECONDS - begin)) s" [ $((SECONDS - begin)) -ge 13 ]
lab_array share 1 new 2
must 30 "the fault clears" lab_status_is 1 '.volumes[0].trouble_cause != "unsafe-fence"'

say "A dead host counts as fenced only when its keys are removed."
lab_array refuse 1 new preempt abort
lab_kill_with_holder 2
tool 1 fence --config "$LAB/node1.conf" 2 --wait --timeout 2500ms && lab_fail "fence needs no proof"
lab_array refuse 1 new
expect_exit 0 tool 1 --json fence --config "$LAB/node1.conf" 2 --wait --timeout 60
expect_output '"proof": "aborted"'
expect_exit 0 tool 1 lock -n pool0 disk -- true
lab_expect_fenced 2
lab_expect_fenced 2 new
