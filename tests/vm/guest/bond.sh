# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Runs two daemons whose heartbeats pass through active-backup bonds. The loss of the active port
# must cause neither a leader change nor a fault. The loss of both ports must be reported.
. ./lib.sh
ip() { /bin/ip "$@"; } # The busybox version cannot create bonds.
modprobe veth
modprobe bridge
modprobe bonding max_bonds=0
mkdir -p /tmp/rf /var/run /run

on_node() { ringfence --socket "/tmp/rf/$1.sock" "$2" ${3:+"$3"} 2>&1; }
is_healthy() { on_node "$1" status --json | grep -q '"health": "good"'; }
is_connected() { [ "$(on_node "$1" nodes --json | grep -o '"hears": 2' | wc -l)" = 2 ]; }
is_settled() { is_connected 1 && is_connected 2 && is_healthy 1 && is_healthy 2; }
has_status() { on_node "$1" status | grep -q "$2"; }
active_port() { ip netns exec "n$1" cat /sys/class/net/bond0/bonding/active_slave; }
is_active_port() { [ "$(active_port "$1")" = "$2" ]; }
count_incidents() { cat /tmp/rf/[12].log | grep -Ec ' losing | degraded .*cause=(no-multicast|[a-z]*-network)'; }
find_leader() {
	for leader in 1 2; do
		on_node $leader is-leader vol0 >/dev/null && return 0
	done
	return 1
}
await() {
	local name="$mode: $1"
	shift
	if until_true 5000 "$@"; then ok "$name"; else not_ok "$name" && tail /tmp/rf/[12].log; fi
}

ip netns add b
ip -n b link add br0 up type bridge mcast_snooping 0
for i in 1 2; do
	ip netns add n$i
	ip -n n$i link add bond0 type bond mode active-backup miimon 100
	for port in eth0 eth1; do
		ip link add $port netns n$i type veth peer name p$i$port netns b
		ip -n b link set p$i$port master br0 up
		ip -n n$i link set $port master bond0
	done
	ip -n n$i address add 10.99.0.$i/24 dev bond0
	ip -n n$i link set bond0 up
done
ringfence keygen /tmp/rf/key >/dev/null 2>&1 || not_ok keygen
# shellcheck disable=SC2046 # The output is a list of options.
ringfence format --cluster vm --nodes 2 --quorum survivors --volume vol0 --yes $(timing) /dev/ram0 >/dev/null 2>&1 ||
	not_ok format

for mode in multicast peers; do
	pids=
	for i in 1 2; do
		network=bond0
		[ $mode = multicast ] || network=10.99.0.$((3 - i))
		printf '[volume vol0]\ndevice = /dev/ram0\nfence = expiry\n' |
			node_conf vm $i $network /tmp/rf/key >/tmp/rf/$i.conf
		/bin/ip netns exec n$i ringfenced --config /tmp/rf/$i.conf --socket /tmp/rf/$i.sock >/tmp/rf/$i.log 2>&1 &
		pids="$pids $!"
	done
	await "the nodes are connected" is_settled
	await "a node leads" find_leader

	incidents=$(count_incidents)
	first=$(active_port $leader)
	second=eth$((1 - ${first#eth}))
	ip -n b link set "p$leader$first" down
	await "the bond fails over" is_active_port $leader $second
	lasts 3500 # This exceeds the time after which a loss is reported.
	await "the nodes are still connected" is_settled
	is "$mode: no fault and no leader change" "$incidents" "$(count_incidents)"
	[ "$incidents" = "$(count_incidents)" ] || tail -n 25 /tmp/rf/[12].log

	ip -n b link set p$leader$second down
	await "the loss of both ports is reported" has_status $leader 'bond0 of this host has no carrier'
	ip -n b link set p${leader}eth0 up
	ip -n b link set p${leader}eth1 up
	await "the fault clears" is_settled
	for pid in $pids; do
		kill "$pid"
		wait "$pid"
	done
done
