#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Configures two nodes with a health check that probes a gateway. If the leader loses its
# network but not its carrier, it must hand over to the other node. If both nodes lose the
# gateway, the leader must keep the volume.
. "$(dirname "$0")/../lib/lab.sh"

# A refused connection is an answer, and needs neither ping nor a server.
lab_conf_more() {
	cat <<-END
		[health]
		command = bash -c ': </dev/tcp/10.99.0.254/9' 2>&1 | grep -q refused
		interval = 400ms
		timeout = 300ms
		failures = 3
	END
}

gateway() {
	ip -n "$LAB_TAG-b" addr "$1" 10.99.0.254/24 dev br0
}

barred() {
	[ "$(tool "$first" nodes | grep -c barred)" = "$1" ]
}

lab_begin 2 --quorum survivors
gateway add
lab_target
lab_start_workload
first=$LAB_LEADER other=$((3 - LAB_LEADER))

gateway del
must 10 "both miss the gateway" barred 2
must 10 "the leader says why it stays" lab_has_logged "$first" 'not handed over because no other node'
never 1 "it leaves though nobody is better off" lab_has_logged "$first" ' losing '
gateway add
must 10 "both have it again" barred 0
expect "it has not left to who saw it first" eval '! lab_has_logged "$first" " losing "'

mark=$(lab_mark)
lab_cut "$first"
must 15 "the other one writes" lab_wrote_since "$mark"
say "node $first cut off: $LAB_GAP"
must 30 "the leader logs the cause" lab_has_logged "$first" " unhealthy .*to=$other "
lab_heal "$first"
must 10 "it has the gateway again" barred 0
expect "the volume stays where it is" lab_is_leader $other
lab_check
