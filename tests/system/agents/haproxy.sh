#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs HAProxy with the shipped example configuration in front of three hosts. Clients must
# reach the current leader, and open connections must be closed when its leadership ends.
# limit: 180
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/pacemaker.sh"
. "$(dirname "$0")/clients.sh"

command -v haproxy >/dev/null || lab_skip "needs haproxy; run tools/packaging/bootstrap"

pm_begin 3 --suspect 1s --isolation 1500ms --lease 5s --slot-timeout 1200ms --in-flight 6s
ip -n "$LAB_TAG-b" addr add 10.99.0.254/24 dev br0
for i in 1 2 3; do
	pm_node $i ringfenced "ringfence-exporter --listen 10.99.0.$i:9847" "$(clients_of $i)"
done
must 20 "a leader" a_leader
ip netns exec "$LAB_TAG-b" haproxy -db -f "$LAB/stage/usr/share/ringfence/haproxy/haproxy.cfg" >"$LAB/haproxy.log" 2>&1 &
LAB_PIDS+=($!)
clients_begin 10.99.0.254
# Until its first checks are over it takes every host for a leader.
only_the_leader() {
	[ "$(tail -n 15 "$LAB/clients" | cut -d ' ' -f 2 | sort | uniq -c | tr -s ' ')" = " 15 host$LEADER" ]
}
must 20 "clients reach the leader, and no other host" only_the_leader

# One that keeps its connection, as a database client does.
# shellcheck disable=SC2086 # words
ip netns exec "$LAB_TAG-b" $CLIENTS hold 10.99.0.254 7000 >"$LAB/held" 2>&1 &
held=$!
LAB_PIDS+=("$held")
must 20 "it is connected" grep -q "^host$LEADER\$" "$LAB/held"
from=$LEADER
expect_exit 0 in_pm "$from" ringfence handover "$LAB_VOLUME"
must 30 "an open connection ends with the leadership" lab_has_exited "$held"
must 20 "a leader" a_leader
# The host that leads may be checked half a second before the one that led.
clients_try haproxy 600
