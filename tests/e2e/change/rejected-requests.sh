#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Sends invalid requests to `ringfence change` in a running cluster. Each request must be
# rejected and must leave the quorum area unchanged.
# limit: 120
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/change/fixture.sh
. "$(dirname "$0")/fixture.sh"

lab_begin 3 --lease 2s --suspect 1s --isolation 2s
spares 2
lab_target
expect_exit 107 change --nodes 4
expect_output 'No daemon is running .* Use --offline'
lab_start_workload
first=$(epoch "$LAB_LEADER")

# refused CODE PATTERN OPTION...
refused() {
	expect_exit "$1" change "${@:3}"
	expect_output "$2"
	expect "${*:3}: nothing has happened" area_is '.changes == 0 and .under_way == "none"'
}

refused 0 'Nothing to change' --nodes 3
refused 0 'worst failover, expiry' --lease 5s --dry-run
expect_exit 0 change --json --lease 5s --suspect 500ms --dry-run
expect_output '"what": "failover_expiry_ms"'
expect_output '"what": "failover_target_ms"'
refused 2 'Invalid timings' --lease 100ms
refused 2 'expected 1 to 128' --nodes 0
refused 2 'Not enough space.*--history' --volume-add logs
refused 2 'is already in use' --volume-add vol0
refused 105 'no volume' --volume-rename a=b
refused 64 'expected 1, 3 or 5' --disks "${spare[0]},${spare[1]}"
refused 2 'same device' --disks "${spare[0]},${spare[1]},${spare[0]}"
refused 107 '--offline' --cluster-rename other
mkswap "${spare[1]}" >/dev/null
refused 107 'holds data' --disks "${spare[1]}"
refused 107 'Node . .* is running. Stop ringfenced on all nodes' --offline --nodes 4
refused 107 'Node 3 .* has not left the cluster, so its ID cannot be removed' --nodes 2
refused 107 'Node 3 .* is running, so its ID cannot be removed' --nodes 2 --force
refused 107 '3 of 7 voters' --nodes 7 --disks "${spare[0]}"
refused 107 'configuration is not valid for the new area' --volume-remove vol0 --disks "${spare[0]}"
say "nonsense" >>"$LAB/node2.conf"
refused 107 'Node 2 .* configuration is not valid for the new area' --nodes 4
must 5 "its log says why" lab_has_logged 2 'rejects the proposed change .*node2.conf'
expect "the leader stays" [ "$(epoch "$LAB_LEADER")" = "$first" ]
lab_check
verified
