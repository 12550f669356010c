#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# `ringfence history --last N` reads only a part of the area, but must print the end of the full history.
. "$(dirname "$0")/../lib/lab.sh"
lab_use seed

expect_same_end() { # CASE
	local n
	rf --json history "$image" >"$LAB/full"
	for n in 1 2 3 5 9 10 16 17 4294967295; do
		rf --json history --last $n "$image" >"$LAB/part" || lab_fail "$1: --last $n has failed"
		# shellcheck disable=SC2016 # jq expands these variables.
		json_true --slurpfile full "$LAB/full" --argjson n $n '.volumes[0] as $part | $full[0].volumes[0] |
			(.leaderships | if length > $n then .[-$n - 1].epoch else 0 end) as $hidden |
			[.leaderships, .events | map(select(.epoch > $hidden))] == [$part.leaderships, $part.events]' \
			"$LAB/part" >/dev/null || lab_fail "$1: --last $n differs: $(cat "$LAB/part")"
	done
}

expect_outage() { # MILLISECONDS
	expect_exit 0 rf --json history --last 1 "$image"
	expect "the outage is not $1 ms" json_true ".volumes[0].events[-1].outage_ms == $1" "$LAB/out"
}

begin_area() {
	rm -f "$image"
	truncate -s 4M "$image"
	expect_exit 0 make_area "$image" --history 16
}

disks_begin jq
image=$LAB_DISKS/area
day=1796000000

begin_area
expect_same_end "no leader"
seed_past "$image"
expect_same_end "an epoch without an entry"
seed_epoch "$image" 9 2 1
expect_same_end "an outdated epoch record"
seed_epoch "$image" 4000000 2 1
expect_same_end "a jump of the epoch"

begin_area
seed "$image" fill 0 33
expect_same_end "a ring that has wrapped"
seed_epoch "$image" 36 2 1
expect_same_end "new epochs without entries"

say "An outage can begin several leaderships before the last one."
begin_area
seed_past "$image"
events=("5:$((day + 12010)):running" "6:$((day + 12610)):failed" "7:$((day + 14410)):failed"
	"9:$((day + 16210)):failed" "10:$((day + 18010)):failed")
seed "$image" events 0 1 "${events[@]}" "11:$((day + 21010)):running"
expect_same_end "a long outage"
expect_outage $(((21010 - 12600) * 1000))

say "A change of the area can store the events in the records of another node."
begin_area
seed "$image" fill 0 10
seed "$image" slot 0 2 incarnation=7 host=second state=0x892f902b
seed "$image" events 0 2 "10:$((day + 545)):running" "10:$((day + 550)):failed" "10:$((day + 557)):running"
expect_same_end "a copied state"
expect_outage 7000
