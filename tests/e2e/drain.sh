#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that `ringfence drain` moves all volumes off a host, and that the host stays out until
# `ringfence admit`, whatever else happens.
. "$(dirname "$0")/../lib/lab.sh"

LAB_VOLUME=vol1
LAB_FENCE=expiry

lab_conf_more() {
	printf '\n[volume vol2]\narea = %s\nfence = expiry\n' "$LAB_AREA"
}

leads() { # NODE COUNT
	[ "$(tool "$1" --json status | jq '[.volumes[] | select(.role == "active")] | length')" -eq "$2" ]
}

status_has() { # NODE PATTERN
	tool "$1" status | grep -E -- "$2"
}

changes() { # true|false NODE ARGUMENT...
	expect_exit 0 tool "$2" --json --quiet "${@:3}"
	expect "\`${*:3}\` has reported: $(cat "$LAB/out")" jq -e ".changed == $1" "$LAB/out"
}

lab_begin 2 --quorum survivors --volume vol2
LAB_DATA=
lab_nodes 1
must 15 "node 1 leads both volumes" leads 1 2
expect_exit 75 tool 1 drain
expect_output "no other node can take over.*Nothing was changed"
expect "a refused drain is in force" jq -e '.daemon.drained_unix_ms == null' <(tool 1 --json status)

lab_node 2
must 15 "node 2 is a standby of both volumes" eval '[ "$(tool 1 --json rebalance --dry-run | jq ".moves | length")" = 1 ]'
expect_exit 2 tool 1 drain --reason $'two\nlines'
changes true 1 drain --reason 'new firmware, 100%'
expect "node 1 still leads" leads 1 0
expect "node 2 does not lead both volumes" leads 2 2
changes false 1 drain
expect "the status lacks the reason" status_has 1 '^drained since .* by [a-z]+: new firmware, 100%\.'
must 10 "node 2 reports the drain" status_has 2 'NOT protected: .* is drained. Run `ringfence admit`'
expect_exit 75 tool 2 move vol1 --to 1
expect_output 'is drained'
expect_exit 1 tool 1 resume
expect_output 'Run `ringfence admit`'

# Neither a new incarnation nor the loss of the other host ends the drain.
lab_stop_node 1
lab_node 1
must 15 "node 2 reports the drain again" status_has 2 'is drained'
lab_stop_node 2
must 15 "node 1 explains why nothing runs" status_has 1 'ringfence admit'
expect "a drained node leads" leads 1 0
changes true 1 admit
must 15 "node 1 takes over" leads 1 2
changes false 1 admit

# A host can be drained and admitted while its daemon is stopped.
changes true 2 drain
lab_node 2
must 15 "node 1 reports the drain" status_has 1 'is drained'
lab_stop_node 2
changes true 2 admit
lab_node 2
must 15 "node 2 accepts a volume" tool 1 move vol1
say "drain: the host stayed out until it was admitted"
