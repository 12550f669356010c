#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Connects many slow clients to the exporter, each of which sends one byte at a time. The
# exporter must continue to answer load balancers and Prometheus, even if they have the same
# address as the slow clients.
. "$(dirname "$0")/../lib/lab.sh"

# slow NAME FROM COUNT [FINISH]
slow() {
	local name=$1
	shift
	ip netns exec "$LAB_TAG-n1" "$LAB_ROOT/tests/lib/slow-clients" "$port" "$@" >"$LAB/$name" 2>&1 &
	LAB_PIDS+=($!)
	must 5 "$name: connected" grep -q there "$LAB/$name"
}
# ringfence-exporter(8) closes a slow client after 10 s. A request must not have to wait for that.
code() {
	in_node 1 curl -s -m 8 -o "$LAB/body" -w '%{http_code}' "http://127.0.0.1:$port$1"
}

# a lease that a busy machine renews in time: /leader is to say no for nothing else here
lab_begin 1 --suspect 1s --isolation 1500ms --lease 10s --in-flight 10s
ip netns exec "$LAB_TAG-n1" "$LAB_BIN/ringfence-exporter" --socket "$(lab_socket 1)" --listen 127.0.0.1:0 \
	>"$LAB/exporter.log" 2>&1 &
LAB_PIDS+=($!)
must 5 "the exporter" grep -q ', port ' "$LAB/exporter.log"
port=$(sed -n 's/.*, port //p' "$LAB/exporter.log")

slow alone 127.0.0.3 1
lab_target
lab_node 1
must 10 "it leads" lab_is_leader 1
slow patient 127.0.0.2 1 4
slow crowd 127.0.0.1 100
for ((i = 0; i < 10; i++)); do
	for path in "/leader/$LAB_VOLUME" /metrics; do
		got=$(code "$path")
		[ "$got" = 200 ] || lab_fail "$path among slow clients, try $i: $got"
	done
	lab_hold_fault 0.1
done
must 5 "a slow one of another address is not thrown out for the crowd" grep -q '^HTTP/1.1 200' "$LAB/patient"
must 13 "no request takes for ever" grep -q '^ended after' "$LAB/alone"
expect "the limit is the 10 s of ringfence-exporter(8)" grep -Eq '^ended after (9|1[0-4])\.' "$LAB/alone"
say "slow clients: $(tail -n 1 "$LAB/alone"), $(grep -c '^ended' "$LAB/crowd") of the crowd thrown out"
