#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# An unknown value is null, and never the zero that its field was initialized with.
. "$(dirname "$0")/../lib/lab.sh"

lab_needs jq
LAB_FENCE=expiry
lab_begin 3 --quorum survivors

# holds FILTER COMMAND...
holds() { "${@:2}" --json | json_true "$1" >/dev/null; }

expect "a volume without takeovers has a median" holds '.volumes[0] | .volume and .median_us == null' rf timeline "$LAB_AREA"
expect "an unused slot has values" holds '.slots[2] | .node == 3 and ([.health, .worst_us, .incarnation] | any | not)' \
	rf slots --all "$LAB_AREA"

LAB_AREA=$LAB/missing LAB_DATA='' lab_node 3
must 10 "node 3 waits for its disks" holds '.areas[0].waiting' tool 3 status
expect "a daemon without disks reports their contents" holds \
	'[.daemon.disk_access, (.areas[0] | .area_uuid, .lease_ms, .nodes), .volumes[0].epoch] | any | not' tool 3 status
lab_stop_node 3

lab_node 1
must 10 "node 1 leads" lab_is_leader 1
lab_node 2
must 10 "node 2 follows" lab_knows_leader 2 1
expect "an unused node has a health" holds '.nodes | map(.health) == ["good", "good", null]' tool 2 status

# A standby is the normal case for a cron job, so -q prints nothing.
expect_exit 124 tool 2 -q run --timeout 0 vol0 -- true
expect "run -q is not quiet" [ ! -s "$LAB/out" ]
expect_exit 124 tool 2 -q wait --leader --timeout 0 vol0
expect "wait -q is not quiet" [ ! -s "$LAB/out" ]

"$LAB_BIN/ringfence" --socket "$(lab_socket 2)" events --follow >"$LAB/events" &
LAB_PIDS+=($!)
receives_events() { tool 2 pause && tool 2 resume && [ -s "$LAB/events" ]; }
must 10 "events arrive" receives_events
epoch=$(lab_epoch 1)
print_previous() { tool 2 -q run --timeout 20 vol0 -- printenv RINGFENCE_PREV_LEADER RINGFENCE_PREV_EPOCH | xargs; }
print_previous >"$LAB/previous" &
must 10 "a handover" tool 1 handover vol0 --to 2
wait $!
expect "a waiting command got the wrong previous leader" [ "$(<"$LAB/previous")" = "1 $epoch" ]
expect "a later command got the wrong previous leader" [ "$(print_previous)" = "1 $epoch" ]
must 10 "an event reports the new role" json_true -s 'any(.role == "active")' "$LAB/events"
expect "a decision has default values" json_true -s 'map(select(.event == "decision")) |
	length > 0 and all(.epoch != 0 and ([.role, .prev_role, .prev_epoch, .cause] | any | not))' "$LAB/events"
expect "the new leader does not report the cause" json_true -s \
	'any(.event == "leader" and .node == 2 and .cause == "handover")' "$LAB/events"
say "unknown values are null"
