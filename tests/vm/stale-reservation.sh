# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # scenario and failed belong to tests/vm/stale; $ is expanded on the nodes
# This file defines the scenarios of tests/vm/stale for "fence = reservation". The shared
# functions are in tests/vm/stale.sh.

SCENARIOS+=" pending_abort changed_key early_write leads_again leads_again_gate two_gateways"

# ---- a write that stalls in the array ----

stall_old_write() { # DEVICE
	if ! { store stall_next && run_or_fail 1 "tool is-leader vol0 && old_write $1" && store stall_no_more; }; then
		fail "$scenario: cannot run" "no write stalls"
		return 1
	fi
	note "a write of node 1 stalls in the back end of the array"
}
release() { store release && note "the back end resumes"; }
claimed() { await "node 2 claims" 30 logged 2 ' decided volume=vol0 ' && note "node 2 has won the next epoch"; }
has_taken_or_refused() { logged "$1" 'reservation epoch=|Cannot take the reservation|way=(grant|evict).*result=failed'; } # NODE

# PREEMPT AND ABORT waits for the stalled write. The second path already shows clean keys, but
# node 2 must not lead before the abort has completed.
pending_abort() {
	setup "$MP" reservation "multipath 0" && stall_old_write "$MP" && hang && claimed && race "$MP" 12 release
}

# Node 1 resigns and claims again while its write stalls. If it changed its key, Linux's target
# would neither abort that write nor wait for it.
changed_key() {
	setup /dev/path-a reservation && stall_old_write /dev/path-a || return
	run_or_fail 2 "tool pause" && run_or_fail 1 "tool resign vol0 >/dev/null 2>&1 &" || return
	await "node 1 claims again" 30 has_taken_or_refused 1 || return
	quote 1 'reservation epoch=' | tail -n 1
	hang && run_or_fail 2 "tool resume" && claimed && race /dev/path-a 5 release
}

# A program on node 1 writes without waiting for the grant, and the first write that the array
# accepts stalls. That write must not escape the next abort.
early_write() {
	setup /dev/path-a reservation && hand_over 1 2 && await "node 1 follows" 30 follows 1 || return
	seen[1]=$(vm_read_output 1 | wc -l)
	run_or_fail 2 'kill -STOP $(whole)' && store stall_next && run_or_fail 1 "old_write /dev/path-a insist" || return
	await "node 1 claims" 30 logged 1 ' decided volume=vol0 ' && store stall_no_more || return
	note "node 1 is registered; its first write stalls in the back end of the array"
	await "the takeover of node 1 ends" 30 has_taken_or_refused 1 || return
	quote 1 'reservation epoch=' | tail -n 1
	seen[2]=$(vm_read_output 2 | wc -l)
	hang && run_or_fail 2 'kill -CONT $(whole)' && claimed && race /dev/path-a 5 release
}

# ---- a write that its own host holds ----

# Node 1 loses both paths to the data, and multipath queues a write. Node 2 leads and writes. The
# paths come back, and node 1 claims again before multipathd has reinstated them. It must not
# register until the queued write has been rejected, and it must be able to lead afterwards.
leads_again() { # [FENCE DEVICE STEP]
	local fence=${1:-reservation} device=${2:-$MP} step=${3:-claim_with_queued_write}
	setup "$MP" "$fence" "multipath '1 queue_if_no_path'" || return
	# A node that has noticed the failed paths does not claim. It can claim before its next check of them.
	run_or_fail 1 "signal_path_monitor STOP" || return
	run_or_fail 1 "paths offline; tool is-leader vol0 && old_write $device" || return
	await "multipath fails both paths" 20 on 1 "dmsetup status mp | grep -q ' F .* F '" || return
	note "node 1 has lost its paths; multipath queues its write"
	hand_over 1 2 && new_writes "$device" && run_or_fail 1 "paths running" || return
	seen[1]=$(vm_read_output 1 | wc -l)
	"$step" || return
	run_or_fail 1 "signal_path_monitor CONT" || return
	run_or_fail 1 reinstate && note "the paths of node 1 are reinstated" && old_ends || return
	await "a node leads" 40 eval 'leads 1 || leads 2' || return
	leads 1 || hand_over 2 1 || return
	note "node 1 leads again"
	verdict
}
claim_with_queued_write() {
	await "node 1 follows" 30 follows 1 || return
	await "node 1 claims again" 40 claims_after_handover || return
	await "the takeover of node 1 ends" 30 has_taken_or_refused 1 || return
	quote 1 'reservation epoch=|way=(grant|evict)' | head -n 2
}
claims_after_handover() {
	on 2 "tool handover vol0 --to 1 >/dev/null 2>&1 &"
	wait_until 1 logged 1 ' decided volume=vol0 '
}
# The same behind a gate. Node 1 does not even claim until the gate has drained (rule PR_CLOSED).
leads_again_gate() { leads_again "reservation, gate" "$GATE" stay_undrained; }
stay_undrained() {
	run_or_fail 2 "! tool handover vol0 --to 1" || return
	run_or_fail 1 "tool status | grep -q ' closing '" || return
	note "node 1 refuses the volume while its gate has a write in flight"
}

# ---- reservations that the hosts do not share ----

# Each node reaches the medium through a backstore of its own, so no reservation can stop the
# other node. The follower must detect that while node 1 leads.
two_gateways() {
	setup /dev/gateway reservation || return
	on 2 doctor
	grep -E '^FAIL +reservation' <<<"$SAN_OUTPUT" | sed 's/^/#        doctor: /'
	if ! grep -Eq '^FAIL +reservation .*Node 1 leads epoch' <<<"$SAN_OUTPUT"; then
		harm "doctor accepts a reservation that does not belong to the leader"
	elif ! wait_until 15 is_unsafe 2; then
		harm "the daemon reports no fault for a reservation that the hosts do not share"
	else
		quote 2 "$UNSAFE" | head -n 1
		echo "ok $scenario: doctor and the daemon report the setup as unsafe"
	fi
}
