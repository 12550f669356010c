# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture supports the tests of `ringfence change`. Source it after lab.sh.

LAB_NAME=change-$(basename "$0" .sh)

# spares COUNT [LOSETUP-OPTION...]: create blank devices and append them to the array `spare`.
spare=()
spares() {
	local i
	for ((i = 0; i < $1; i++)); do
		lab_disk "spare${#spare[@]}" 8 "${@:2}"
		spare+=("$LAB_DEV")
	done
}

# Run `ringfence change` through the disk on which the area was first formatted.
change() {
	rf change --yes "$@" "$LAB_AREA"
}

# Run `ringfence change` in the background, and set CHANGE to its process ID.
change_begin() {
	# The caller may read this file before the background job has truncated it.
	: >"$LAB/change.out"
	"$LAB_BIN/ringfence" change --yes "$@" "$LAB_AREA" >"$LAB/change.out" 2>&1 &
	CHANGE=$!
	LAB_PIDS+=("$CHANGE")
}

# area_is FILTER and node_is NODE FILTER succeed if the jq filter is true for the quorum area,
# as read from the disk or as reported by the node.
area_is() {
	[ "$(rf --json change "$LAB_AREA" | jq "$1")" = true ]
}

node_is() {
	[ "$(tool "$1" --json status | jq ".areas[0] | .joined and ($2)")" = true ]
}

disks_now() {
	rf --json change "$LAB_AREA" | jq -r '.disks[]'
}

epoch() {
	tool "$1" --json status | jq '.volumes[0].epoch'
}

put() {
	printf %s "$2" | tool "$1" state put "$LAB_VOLUME" >/dev/null
}

state_is() {
	[ "$(tool "$1" state get "$LAB_VOLUME")" = "$2" ]
}

verified() {
	local disks
	mapfile -t disks < <(disks_now)
	expect_exit 0 rf verify "${disks[@]}"
}
