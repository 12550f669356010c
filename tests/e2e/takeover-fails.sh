#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that status reports the takeover of a volume that keeps failing at the storage.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array

lab_begin 2 --quorum survivors
lab_use_array 1 2
lab_nodes 1 2
must 30 "a node leads" lab_find_other_leader 0
old=$LAB_LEADER
new=$((3 - old))
must 30 "node $new has joined" lab_knows_leader "$new" "$old"

lab_array refuse "$new" data register
lab_kill_with_holder "$old"
must 30 "the fault is reported" lab_status_is "$new" \
	'.volumes[0] | .trouble_cause == "takeover-fails" and .protection_cause == "takeover-fails"'
tool "$new" status >"$LAB/status"
expect "the status names the host and the error" grep -q \
	"takeover from node $old (.*) has been failing for [0-9]* s: REGISTER failed" "$LAB/status"

lab_array refuse "$new" data
must 30 "node $new takes over" lab_is_leader "$new"
must 20 "the fault clears" lab_has_logged "$new" 'recovered volume=vol0 cause=takeover-fails'
