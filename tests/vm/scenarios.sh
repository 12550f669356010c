# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154 # leader, other, before are of the SAN lab
# These scenarios apply to every kind of storage with reservations. tests/vm/san sources this
# file.

# ---- doctor ----

finding() { # NODE NAME REGEX: check a line of the last doctor output.
	grep -Eq "^$3" <<<"$SAN_OUTPUT" && echo "ok doctor: $2" || { fail "doctor: $2"; sed 's/^/    # /' <<<"$SAN_OUTPUT"; }
}
# ---- common steps of a takeover ----

# Check that the other node writes after a fault on the leader. Save a checksum of the old
# leader's region of the medium for old_is_refused.
other_takes() { # NAME [VOLUME]
	check "$1: the other takes over" 60 one_is "$other" "${2:-vol0}" || return 1
	echo "# $1: takeover $(read_takeover_cost "$other")"
	was=$(checksum_region "${2:-vol0}" "$leader")
	tried=$(count_refused "$leader" "${2:-vol0}")
	led=$(read_takeover_cost "$leader")
}
one_is() { is_writing "$1" "$2" && [ "$(read_takeover_cost "$1")" != "$cost_before" ]; }
# Check that the old leader keeps trying to write, and that none of its writes reaches the
# medium.
old_is_refused() { # NAME [VOLUME]
	check "$1: the old one goes on and is refused" 120 more_refused "$leader" $((tried + 20)) "${2:-vol0}"
	if [ "$was" = "$(checksum_region "${2:-vol0}" "$leader")" ]; then
		echo "ok $1: stale_writes_landed=0 of $(($(count_refused "$leader" "${2:-vol0}") - tried)) tried"
	elif [ "$led" != "$(read_takeover_cost "$leader")" ]; then
		fail "$1: node $leader has taken over again" "too busy a machine for the timings of the area?"
	else
		fail "$1: a stale write landed in the region of node $leader"
	fi
	before=$(count_accepted "$other" "${2:-vol0}")
	check "$1: the new leader goes on writing" 20 is_still_writing "$other" "${2:-vol0}"
}
begin_with() { # [VOLUME]
	check "one writes to ${1:-vol0}, the other has joined" 120 has_leader "${1:-vol0}"
}
# Succeed if one node writes and the other has joined. Both conditions are checked together,
# because on a busy machine the leader may change before the other node has joined.
ready() { # VOLUME
	one_writes "$1" && joined "$other" && [ "$(find_sole_writer "$1")" = "$leader" ] && cost_before=$(read_takeover_cost "$other")
}

# ---- scenarios ----

freeze() {
	vm_monitor "$leader" stop
	other_takes freeze
	vm_monitor "$leader" cont
	old_is_refused freeze
}

# Change the quorum area while one volume uses a reservation, and another a reservation and a
# gate. The change also sets the lease for the later scenarios.
change() {
	local tried lease=$((3 * SLOW))s
	tried="$(count_refused "$leader") $(find_sole_writer vol2) $(count_refused "$(find_sole_writer vol2)" gate2)"
	on "$other" "ringfence change --yes --nodes 3 --grace 1500ms --lease $lease --in-flight $lease \$quorum" ||
		fail "change" "$SAN_OUTPUT"
	before=$(count_accepted "$leader")
	check "change: the leader writes on" 30 is_still_writing "$leader"
	check "change: no write was refused" 1 [ "$(count_refused "$leader") $(find_sole_writer vol2) $(count_refused "$(find_sole_writer vol2)" gate2)" = "$tried" ]
}

# Delay writes of the old leader in its storage path, and release them after the takeover.
cut_session() {
	set_storage_link "$leader" off
	other_takes "session cut"
	set_storage_link "$leader" on
	old_is_refused "session cut"
}

# Stall the storage until the leader has lost its lease. Both nodes then claim the volume at
# once.
both_claim() {
	local losses
	losses=$(times_lost "$leader")
	cost_before=$(costs)
	vm_monitor target stop
	check "both claim: nobody leads while the storage stands still" 60 lost_more "$losses"
	vm_monitor target cont
	check "both claim: somebody claimed, one writes" 60 claimed_anew
	before=$(accepted_by_both vol0)
	check "both claim: and goes on, whoever leads" 60 goes_on_with vol0
	check "both claim: one writes in the end" 60 one_writes
}
# A reservation outlasts a restart of the daemons, so an accepted write does not prove a leadership.
has_leader() { ready "$1" && on "$leader" "tool is-leader $1"; }
accepted_by_both() { echo $(($(count_accepted 1 "$1") + $(count_accepted 2 "$1"))); }
goes_on_with() { [ "$(accepted_by_both "$1")" -gt $((before + 20)) ]; }
times_lost() { vm_read_output "$1" | grep -c ' losing volume=vol0 '; }
lost_more() { [ "$(times_lost "$leader")" -gt "$1" ]; }
claimed_anew() { [ "$(costs)" != "$cost_before" ] && one_writes; }
costs() { read_takeover_cost 1 && read_takeover_cost 2; }

crash() {
	vm_kill "$leader"
	other_takes crash
	end_vm "$leader"
	boot_node "$leader"
	check "crash: the machine is back" 150 is_node_ready "$leader"
	on "$leader" "begin; writers"
	check "crash: its writer is refused" 60 is_refused "$leader"
	clear_stale_baseline "$leader"
	check "crash: it has joined" 60 joined "$leader"
}

# Inject the node faults of tests/vm/guest/cluster.sh, with the array as the fence instead of a
# gate.
cluster() {
	local f
	for f in kill stop orphan stop_daemon stall resign cut; do
		begin_with || return
		"fault_$f"
	done
	check "cluster: one writes in the end" 60 one_writes
}
fault_kill() {
	on "$leader" 'kill -9 $(whole)'
	other_takes "kill -9 of daemon and fencers"
	old_is_refused "kill -9 of daemon and fencers"
	on "$leader" begin
}
fault_stop() {
	on "$leader" 'kill -STOP $(whole)'
	other_takes "SIGSTOP past the lease"
	old_is_refused "SIGSTOP past the lease"
	on "$leader" 'kill -CONT $(whole)'
}
fault_orphan() {
	on "$leader" "kill -9 \$daemon"
	other_takes "kill -9 of the daemon alone"
	old_is_refused "kill -9 of the daemon alone"
	on "$leader" begin
}
fault_stop_daemon() {
	on "$leader" "kill -STOP \$daemon"
	other_takes "SIGSTOP of the daemon alone"
	old_is_refused "SIGSTOP of the daemon alone"
	on "$leader" "kill -CONT \$daemon"
}
fault_stall() { # All disks of the leader hang, including the quorum disk.
	set_storage_link "$leader" off
	other_takes "a stalled path"
	set_storage_link "$leader" on
	old_is_refused "a stalled path"
}
fault_resign() {
	on "$leader" "tool resign vol0"
	other_takes "resign"
	old_is_refused "resign"
}
fault_cut() { # The leader is allowed to keep the volume.
	set_cluster_link "$leader" off
	lab_hold_fault 3
	check "network cut: one writes" 60 one_writes
	before=$(count_accepted "$leader")
	check "network cut: and goes on" 20 is_still_writing "$leader"
	set_cluster_link 1 on
	set_cluster_link 2 on
}
# joined NODE: succeed if the node has joined. It may be the leader of all volumes.
joined() { on "$1" "tool status"; [[ $SAN_OUTPUT =~ \ standby\ |active ]]; }

# ---- running the scenarios ----

# Succeed if each volume has a leader that writes, and the other node is a standby. The variables
# that `ready` sets then describe vol0.
is_in_initial_state() {
	local volume
	for volume in "${VOLUMES[@]}" vol0; do
		[ "$volume" = --volume ] || has_leader "$volume" || return
	done
}

run_scenarios() { # NAME...
	local begin so_far s n v
	check "the other has joined" 60 joined "$other" || exit 1
	reset_stale_counts
	for s in "$@"; do
		begin=$SECONDS
		so_far=$failed
		failed=0
		check "$s: each volume has a leader and a standby" 120 is_in_initial_state && $s
		[ $failed = 0 ] && echo "ok $LAB_NAME/$s ($((SECONDS - begin)) s)" || echo "not ok $LAB_NAME/$s"
		failed=$((failed | so_far))
	done
	check_all_vm_logs
	[ "$(read_writer_field 7 1)$(read_writer_field 7 2)" != 00 ] || fail "somebody judged" "no writer knew that its node leads"
	for n in 1 2; do
		for v in vol0 vol1 vol2; do
			[ "$(count_stale $n $v)$(read_writer_field 6 $n $v)" = 00 ] || fail "node $n judged $v" "$(vm_read_output $n | grep "$v STALE" | tail -n 3)"
		done
	done
}
