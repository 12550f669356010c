#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that faults of a multicast network are reported, are attributed to the right host, and
# clear without a restart.
LAB_NETWORK='multicast = 239.255.74.11'
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/network-faults.sh"

set_multicast() {
	local i
	for i in 1 2 3; do
		ip -n "$LAB_TAG-b" link set "p$i" type bridge_slave mcast_flood "$1"
	done
}

lab_begin 3
lab_target
set_multicast off
in_node 3 ip address del 10.99.0.3/24 dev eth0
lab_nodes 1 2 3
await_fault 1 no-network 'does not forward multicast'
await_fault 2 no-network 'does not forward multicast'
await_fault 3 local-network 'eth0 of this host has no IPv4 address.*DHCP'

set_multicast on
await_fault 1 no-network '^Node 3 .*do not reach this host. The cause is at that host'
in_node 3 ip address add 10.99.0.3/24 dev eth0
await_protection 1 2 3
say "multicast that never worked and a late address are reported"

in_node 3 ip link add br1 up type bridge
in_node 3 ip link set eth0 master br1
await_fault 3 local-network 'eth0 of this host is a port of the bridge br1'
await_fault 1 no-multicast '^Node 3 .*The cause is at that host'
expect_exit 1 in_node 3 "$LAB_BIN/ringfence" --socket "$(lab_socket 3)" doctor --config "$LAB/node3.conf"
expect_output '^FAIL interface +eth0: .*port of the bridge br1'

in_node 3 ip link del eth0
await_fault 3 local-network 'eth0 does not exist on this host'
lab_connect_host 3 eth0 br0 p3 10.99.0.3/24
await_protection 1 2 3
say "an interface that joins a bridge, disappears and returns is reported"
