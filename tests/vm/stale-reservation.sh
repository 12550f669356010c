# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # scenario and failed belong to tests/vm/stale; $ is expanded on the nodes
# Scenarios of tests/vm/stale for "fence = reservation". The shared functions are in tests/vm/stale.sh.

SCENARIOS+=" pending_abort changed_key settled_key leads_again leads_again_gate two_gateways"

# ---- a write that stalls in the array ----

stall_old_write() { # DEVICE
	store stall_next && must 1 "tool is-leader vol0 && old_write $1" && store stall_no_more ||
		{ fail "$scenario: cannot run" "no write stalls"; return 1; }
	note "a write of node 1 stalls in the back end of the array"
}
release() { store release && note "the back end goes on"; }
claimed() { await "node 2 claims" 30 logged 2 ' decided volume=vol0 ' && note "node 2 has won the next epoch"; }

# Two paths. PREEMPT AND ABORT waits for the stalled write; after 7 s the fencer tries the other
# path, waits the grace and grants. Control: the stall ends within those 7 s.
pending_abort() {
	setup $MP reservation "multipath 0" && stall_old_write $MP && hang && claimed && race $MP "${1:-18}" release
}
pending_abort_control() { pending_abort 4; }

# One path, where an abort is waited for 30 s. Node 1 follows itself, which changes its key while
# the write stalls; Linux's target then neither aborts that write nor waits for it.
# Control: the key stays.
changed_key() {
	setup /dev/path-a reservation && stall_old_write /dev/path-a || return
	if [ "${1:-}" != control ]; then
		must 2 "tool pause" && must 1 "tool resign vol0" || return
		if wait_until 20 logged 1 ' opened volume=vol0 '; then
			note "node 1 has resigned and leads again"
			pause 2
		else
			note "node 1 has resigned and does not lead again"
		fi
		quote 1 'reservation epoch=' | tail -n 1
		must 2 "tool resume" || return
	fi
	hang && claimed && race /dev/path-a 12 release
}
changed_key_control() { changed_key control; }

# Every takeover changes its key when it settles, after 100 ms. The write that stalls is the first
# one that the array accepts from node 1, of a writer that tries until it may. The control is
# changed_key_control, where the write comes 2 s later.
settled_key() {
	setup /dev/path-a reservation && hand_over 1 2 && await "node 1 follows" 30 follows 1 || return
	pause 6
	# Not a handover: Linux's target has locked up when the preempt met commands of both nodes.
	must 2 'kill -STOP $(whole)' && store stall_next && must 1 "old_write /dev/path-a insist" || return
	await "node 1 takes over" 30 logged 1 ' opened volume=vol0 ' && store stall_no_more || return
	note "node 1 has taken over; its first write stalls in the back end of the array"
	must 2 'kill -CONT $(whole)' && await "node 2 follows" 30 follows 2 || return
	pause 6
	seen[2]=$(said 2 | wc -l)
	hang && claimed && race /dev/path-a 12 release
}

# ---- a write that its own host holds ----

# Node 1 loses both paths to the data, and multipath queues a write. Node 2 leads and writes. The
# paths come back, and node 1 leads again before multipathd has reinstated them.
# Control: they are reinstated first, and the array refuses the write.
leads_again() {
	local fence=${2:-reservation} device=${3:-$MP}
	setup $MP "$fence" "multipath '1 queue_if_no_path'" || return
	must 1 "paths offline; tool is-leader vol0 && old_write $device" || return
	note "node 1 has lost its paths; multipath queues its write"
	pause 2
	on 1 "tool handover vol0 --to 2"
	await "node 2 leads" 60 leads 2 && new_writes "$device" && must 1 "paths running" || return
	if [ "${1:-}" = control ]; then
		must 1 reinstate && note "the paths of node 1 are reinstated" && old_ends || return
	fi
	pause 10
	on 1 'xargs </sys/dev/block/$(dmsetup info -c --noheadings -o devno mp)/inflight'
	note "reads and writes in flight on the multipath device, by sysfs: $SAID"
	seen[1]=$(said 1 | wc -l)
	on 2 "tool handover vol0 --to 1 >/dev/null 2>&1 &"
	wait_until 15 logged 1 'reservation epoch=.*reserved on' && note "handover: node 1 has the reservation again"
	[ "$device" = $GATE ] || { wait_until 10 leads 1 && note "node 1 leads again"; }
	if [ "${1:-}" != control ]; then
		must 1 reinstate && note "the paths of node 1 are reinstated" && old_ends || return
	fi
	quote 1 'reservation epoch=|way=grant' | head -n 2
	verdict
}
leads_again_control() { leads_again control; }
# The same behind a gate, which the manual names as the remedy. The gate refuses the new epoch,
# but the reservation was taken before it was asked.
leads_again_gate() { leads_again '' "reservation, gate" $GATE; }

# ---- reservations that the hosts do not share ----

# Each node reaches the medium through a backstore of its own. Both have led before, so each
# holds "the" reservation. Control: one backstore.
two_gateways() {
	local device=${1:-/dev/gateway}
	setup "$device" reservation && hand_over 1 2 && await "node 1 follows" 30 follows 1 || return
	pause 10
	hand_over 2 1 || return
	pause 3
	on 2 doctor
	grep -E '^[A-Z]+ +reservation|^(FAIL|WARN)' <<<"$SAID" | sed 's/^/#        doctor: /'
	seen[2]=$(said 2 | wc -l)
	hang && await "node 2 leads" 60 leads 2 && new_writes "$device" || return
	quote 2 'reservation epoch='
	on 2 "tool status" && grep '^vol0: ' <<<"$SAID" | sed 's/^/#        status: /'
	must 1 "old_write $device" && old_ends && verdict
}
two_gateways_control() { two_gateways /dev/path-a; }
