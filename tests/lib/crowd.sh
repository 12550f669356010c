# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture simulates a host with many other processes and mounts. Benchmarks source it with
# lab.sh and call:
#
#   crowd_alone "$@"          # before lab_begin
#   crowd_begin               # after lab_begin, before the first daemon starts
#
# PROCESSES is the number of idle processes and MOUNTS the number of mounts. Both default to 0.
# The processes and mounts are removed when the script exits.

PROCESSES=${PROCESSES:-0}
MOUNTS=${MOUNTS:-0}

# Restart the script in a private mount namespace, so that the mounts do not affect the host.
crowd_alone() {
	[ "$MOUNTS" -gt 0 ] && [ -z "${CROWD_ALONE:-}" ] || return 0
	export CROWD_ALONE=1
	exec unshare --mount "$0" "$@"
}

crowd_processes() {
	"$LAB_BIN/rf-crowd" "$PROCESSES" "$LAB/crowd" >"$LAB/crowd.log" 2>&1 &
	LAB_PIDS+=($!)
	must 60 "$PROCESSES processes" test -e "$LAB/crowd"
}

crowd_mounts() {
	local i
	mkdir "$LAB/mounts"
	mount -t tmpfs crowd "$LAB/mounts" || lab_skip "cannot mount here"
	LAB_MOUNTS+=("$LAB/mounts")
	for ((i = 1; i < MOUNTS; i++)); do
		mkdir "$LAB/mounts/$i"
		say "crowd $LAB/mounts/$i tmpfs defaults 0 0"
	done >"$LAB/fstab"
	mount -a -T "$LAB/fstab" || lab_fail "$MOUNTS mounts: see $LAB/fstab"
}

crowd_begin() {
	[ "$PROCESSES" -eq 0 ] || crowd_processes
	[ "$MOUNTS" -eq 0 ] || crowd_mounts
}
