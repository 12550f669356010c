#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the disk commands take their devices from the configuration, and what `timing` and
# `slots` report after a storage outage and after the death of the leader.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
lab_begin 1 --quorum survivors
conf=$LAB/direct.conf
lab_conf 1 >"$conf"

for command in slots history timeline dump verify 'watch --once' 'repair --dry-run' \
	'repair --accept-identity' 'tune --for 100ms' "image --to $LAB/image" change; do
	read -ra words <<<"$command"
	expect_exit 0 rf "${words[@]}" --config "$conf"
	expect_exit 78 rf "${words[@]}" --config "$LAB/missing.conf"
done
expect_exit 0 rf verify --cluster lab "$LAB/image"
expect_exit 0 rf slots --config "$LAB/missing.conf" "$LAB_AREA"
expect_exit 64 rf repair --yes --config "$conf" --replace "$LAB/image"
printf '[volume other]\narea = %s\nfence = expiry\n' "$LAB/image" | cat "$conf" - >"$LAB/two.conf"
expect_exit 0 rf slots --config "$LAB/two.conf"
expect_output '^Quorum area of other:'
expect_exit 64 rf change --config "$LAB/two.conf" --volume-add third --offline
expect_output 'applies to one quorum area'
expect_exit 0 rf change --config "$conf" --volume-grow vol0 --offline --dry-run
expect_output 'ringfence grow'

is_slot_silent() { # true|false
	rf --json slots --config "$conf" | json_true ".slots[0].silent == $1"
}
is_outage_excluded() {
	tool 1 --json timing >"$LAB/out" && json_true '.stall_us > 1000000 and .r_us < .stall_us' <"$LAB/out"
}
cause_outage() {
	lab_path_stall_for 1 1400
	wait_until 10 is_outage_excluded
}
lab_path 1
lab_node 1
must 30 "a leader" lab_find_leader
must 30 "the running node is not silent" is_slot_silent false
must 60 "timing does not count an outage as latency" cause_outage
must 30 "a leader after the outage" lab_find_leader

lab_kill_with_holder 1
must 30 "the dead node is silent" is_slot_silent true
expect_exit 0 rf slots --config "$conf"
expect_output ' joined .* - +- .* silent'
say "The disk commands use the configured disks."
