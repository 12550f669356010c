# shellcheck shell=bash disable=SC2154 # pool-lab sets the variables of a round.
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The faults of pool-lab. Each function injects its fault into the host $victim, and ends it again.
#
# In a "private" round each host has its own blocks, so no host may lose a lock. In a "contended"
# round all hosts use the same blocks, and the victim holds one of their locks when the fault begins.

# These main faults leave the victim able to respond, so it keeps its locks even in a contended round.
HARMLESS_FAULTS=(stall kill_fencers)
# These faults silence the victim. It may lose its locks in a contended round, and only by an eviction.
SILENCING_FAULTS=(restart crash_twice kill_all freeze pause cut_storage)
# These faults end the victim's locks, so their rounds are always contended.
FINAL_FAULTS=(isolate stop power_off)
# One of these faults lasts for the whole round, on any host. None of them excuses a lost lock.
BACKGROUND_FAULTS=(none cut_path cut_network hang_quorum_disk)

# The plan of a short run, as MAIN:SHARING:BACKGROUND. Its background faults hit the victim.
SHORT_PLAN=(
	restart:private:hang_quorum_disk crash_twice:private:cut_network kill_all:private:none
	stall:contended:cut_path pause:contended:none isolate:contended:none
)

# Let a fault last for longer than the suspect timeout, and for less than two lease times.
outlast_suspicion() { sleep $((SUSPECT_S + 1 + RANDOM % 4)); }

was_evicted() { [ "$(count_evictions "$victim")" -gt "${evictions_before[victim]}" ]; }

# Let a silencing fault last until it has had its effect.
await_effect() {
	if [ "$sharing" = private ]; then
		outlast_suspicion
	else
		wait_until 90 was_evicted || abort "no host has evicted the silent host $victim"
		sleep $((RANDOM % 3))
	fi
}

fault_stall() {
	vm_monitor target stop
	outlast_suspicion
	vm_monitor target cont
}

fault_kill_fencers() { must_on "$victim" signal_programs KILL ringfence-fencer; }

fault_restart() {
	sleep 2 # Let a heartbeat run into the background fault first.
	must_on "$victim" end_daemon USR2
	outlast_suspicion
}

fault_crash_twice() {
	must_on "$victim" "end_daemon KILL && until_true 60000 is_daemon_listening && end_daemon KILL"
}

fault_kill_all() {
	must_on "$victim" ": >/tmp/down && signal_programs KILL ringfenced ringfence-fencer"
	await_effect
	must_on "$victim" rm /tmp/down
}

fault_freeze() {
	must_on "$victim" signal_programs STOP ringfenced ringfence-fencer
	await_effect
	must_on "$victim" signal_programs CONT ringfenced ringfence-fencer
}

fault_pause() {
	vm_monitor "$victim" stop
	await_effect
	vm_monitor "$victim" cont
}

fault_cut_storage() {
	vm_monitor "$victim" "set_link nicsan off"
	outlast_suspicion
	vm_monitor "$victim" "set_link nicsan on"
}

fault_isolate() {
	vm_monitor "$victim" "set_link nicsan off"
	set_cluster_link "$victim" off
	await_effect
	set_cluster_link "$victim" on
	vm_monitor "$victim" "set_link nicsan on"
}

fault_stop() { must_on "$victim" end_daemon TERM; }

fault_power_off() {
	vm_kill "$victim"
	await_effect
	save_history "$victim"
	boot_host "$victim"
	start_hosts "$victim"
}

# background_NAME HOST on|off: begin or end a background fault.
background_none() { :; }
background_cut_path() { must_on "$1" set_path $((round % 2)) "$([ "$2" = on ] && echo offline || echo running)"; }
background_cut_network() { set_cluster_link "$1" "$([ "$2" = on ] && echo off || echo on)"; }
background_hang_quorum_disk() {
	must_on "$1" dmsetup "$([ "$2" = on ] && echo suspend || echo resume)" --noflush --nolockfs quorum$((1 + round % 3))
}
