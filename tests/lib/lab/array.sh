# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part gives hosts in namespaces a model of a SCSI array, for the real fencer with fence = reservation.
# tests/lib/storage/server runs the model. The test fails if the model has seen a stale write, has rejected a
# write of a host that was not fenced, or has received a command that would hang a real target.
#
# The device of node N for the LUN NAME is $LAB/hostN/NAME. The first LUN is "data".

LAB_ARRAY_NODES=()
LAB_ARRAY_PATHS=1 # Each host has this many paths to a new LUN.

# lab_array COMMAND [ARGUMENT...]: call a method of the class Array in the server, and print its result.
# Return 1 if the answer is "no".
lab_array() {
	local status='' text
	say "$*" >&"$LAB_ARRAY_IN"
	read -r -t 120 -u "$LAB_ARRAY_OUT" status text || lab_fail "the array does not answer '$*'"
	[ -z "$text" ] || say "$text"
	[ "$status" = ok ]
}

# lab_add_lun NAME [TRAIT...]: create a LUN, and connect all hosts of the array to it.
lab_add_lun() {
	local i
	lab_array add-lun "$@"
	for i in "${LAB_ARRAY_NODES[@]}"; do
		lab_array map-lun "$i" "$1" "$LAB_ARRAY_PATHS"
	done
}

# lab_use_array NODE...: start the array, and give these nodes `fence = reservation` on the LUN "data", which
# has the traits LAB_ARRAY_TRAITS. Call this after lab_begin.
lab_use_array() {
	local i library=$LAB_BUILD/lib/rf-array-host.so
	lab_require_programs python3
	[ -w /dev/fuse ] || lab_skip "needs /dev/fuse"
	[ -f "$library" ] || lab_skip "needs $library; run make tests"
	mkfifo "$LAB/array.in" "$LAB/array.out"
	RF_BUILD=$LAB_BUILD PYTHONDONTWRITEBYTECODE=1 "${LAB_STORAGE_PRIORITY[@]}" "$LAB_ROOT/tests/lib/storage/server" \
		"$LAB_DISKS" "$LAB_SECTION" <"$LAB/array.in" >"$LAB/array.out" 2>>"$LAB/array.log" &
	LAB_PIDS+=($!)
	LAB_MOUNTS+=("$LAB_DISKS/array")
	exec {LAB_ARRAY_IN}>"$LAB/array.in" {LAB_ARRAY_OUT}<"$LAB/array.out"
	lab_on_exit lab_check_array
	LAB_FENCE=reservation
	LAB_ARRAY_NODES=("$@")
	for i in "$@"; do
		lab_array add-host "$i"
		ln -s "$LAB_DISKS/host$i" "$LAB/"
		LAB_DEVICE[i]=$LAB/host$i/data
		LAB_ENTER[i]="$LAB_ROOT/tests/lib/storage/enter $LAB_DISKS/host$i $library"
	done
	# shellcheck disable=SC2086 # The variable holds several words.
	lab_add_lun data ${LAB_ARRAY_TRAITS-}
}

# This exit handler also ends all faults, because a process cannot exit while its command is stalled.
lab_check_array() {
	(lab_array repair-all) || LAB_STATUS=1
	if grep -m 3 -A 10 VIOLATION "$LAB/array.log"; then
		say "FAIL: the array has reported a violation"
		LAB_STATUS=1
	fi
}

# lab_has_key NODE [LUN]: succeed if the node has a registration.
lab_has_key() {
	lab_array has-key "$1" "${2:-data}"
}

lab_has_no_key() {
	! lab_has_key "$@"
}

# lab_write NODE [LUN]: succeed if a write of the node to the first block lands.
lab_write() {
	lab_write_block "$LAB/host$1/${2:-data}" 0 "node $1" 2>>"$LAB/write.log"
}

# lab_expect_writes NODE [LUN]: fail the test unless the node can write through each of its paths in use.
lab_expect_writes() {
	local n
	for ((n = 0; n < LAB_ARRAY_PATHS; n++)); do
		lab_write "$@" || lab_fail "a write of node $1 has failed: $(tail -n 1 "$LAB/write.log")"
	done
}

# lab_expect_fenced NODE [LUN]: fail the test unless the fence rejects the node's writes through each of its paths.
# That is a reservation conflict, or EPERM from a path that the node's fencer has made read-only.
lab_expect_fenced() {
	local n before error
	for ((n = 0; n < LAB_ARRAY_PATHS; n++)); do
		before=$(lab_array count-rejected-writes "$1" "${2:-data}")
		! lab_write "$@" || lab_fail "a write of the fenced node $1 has landed"
		error=$(tail -n 1 "$LAB/write.log")
		(($(lab_array count-rejected-writes "$1" "${2:-data}") > before)) || [[ $error = *'not permitted' ]] ||
			lab_fail "a write of node $1 has failed, but not at the fence: $error"
	done
}

lab_has_read_keys() { # NODE COUNT
	[ "$(lab_array count-commands "$1" read-keys)" -ge "$2" ]
}

# lab_await_key_reads NODE COUNT: wait until the fencer has read the keys COUNT more times. It reads those of each
# LUN once a second, and the daemon polls the result as often.
lab_await_key_reads() {
	must 60 "node $1 reads the keys" lab_has_read_keys "$1" $(($(lab_array count-commands "$1" read-keys) + $2))
}

# lab_list_fencers NODE: print the process IDs of the node's fencers, also of those that a daemon has inherited.
lab_list_fencers() {
	local pid
	for pid in $(ip netns pids "$LAB_TAG-n$1"); do
		[[ $(readlink "/proc/$pid/exe") != */ringfence-fencer ]] || say "$pid"
	done
}

# lab_signal_host SIGNAL NODE: signal all processes in the namespace of the node. STOP pauses the host. KILL cuts its
# power, and stops all processes first, so that none reacts to the exit of another.
lab_signal_host() {
	local pids
	mapfile -t pids < <(ip netns pids "$LAB_TAG-n$2")
	LAB_PIDS+=("${pids[@]}")
	[ "$1" != KILL ] || kill -STOP "${pids[@]}" 2>/dev/null
	kill "-$1" "${pids[@]}" 2>/dev/null
	[ "$1" != KILL ] || { wait "${LAB_DAEMON[$2]}" 2>/dev/null; unset "LAB_DAEMON[$2]"; }
}
