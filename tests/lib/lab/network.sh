# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part creates network namespaces and bridges, and injects network faults.
#
# The bridges are in the namespace $LAB_TAG-b, which is called the switch. Host N has the namespace
# $LAB_TAG-nN. No interface is connected to the network of the machine that runs the test.

# lab_add_netns NAME: create a namespace whose loopback interface is up.
lab_add_netns() {
	ip netns add "$1" 2>/dev/null || lab_skip "cannot make network namespaces here"
	LAB_NETNS+=("$1")
	ip -n "$1" link set lo up
}

# lab_add_bridge NAME: add a bridge to the switch.
lab_add_bridge() {
	ip -n "$LAB_TAG-b" link add "$1" type bridge mcast_snooping 0 || lab_skip "cannot make a bridge here"
	ip -n "$LAB_TAG-b" link set "$1" up
}

# Create the switch with the bridge br0, which carries the cluster network.
lab_add_switch() {
	lab_add_netns "$LAB_TAG-b"
	lab_add_bridge br0
}

# lab_add_address NETNS INTERFACE ADDRESS...: add addresses that are usable at once.
lab_add_address() {
	local address
	for address in "${@:3}"; do
		if [[ $address = *:* ]]; then
			ip -n "$1" address add "$address" dev "$2" nodad
		else
			ip -n "$1" address add "$address" dev "$2"
		fi
	done
}

# lab_connect_host NODE INTERFACE BRIDGE PORT ADDRESS...: connect a new interface of the host to a new
# port of the bridge.
lab_connect_host() {
	local ns=$LAB_TAG-n$1
	ip link add "$2" netns "$ns" type veth peer name "$4" netns "$LAB_TAG-b"
	ip -n "$LAB_TAG-b" link set "$4" master "$3" up
	lab_add_address "$ns" "$2" "${@:5}"
	ip -n "$ns" link set "$2" up
}

# lab_add_host NODE: create the namespace of a host, and connect its eth0 to the port pNODE of br0.
lab_add_host() {
	lab_add_netns "$LAB_TAG-n$1"
	lab_connect_host "$1" eth0 br0 "p$1" "10.99.0.$1/24" "fd99::$1/64"
}

# in_node NODE COMMAND...: run COMMAND in the namespace of the host.
in_node() {
	local i=$1
	shift
	ip netns exec "$LAB_TAG-n$i" "$@"
}

# ---- faults ----

# lab_filter NODE CHAINS: replace the packet filter of the host with these nftables chains.
lab_filter() {
	printf 'table inet cut\ndelete table inet cut\ntable inet cut {\n%s\n}\n' "$2" >"$LAB/filter$1"
	in_node "$1" nft -f "$LAB/filter$1" || lab_skip "nftables does not work here"
}

# lab_cut NODE [in|out]: drop all packets of the host, or only those in one direction.
lab_cut() {
	local in="chain in { type filter hook input priority 0; iif eth0 drop; }"
	local out="chain out { type filter hook output priority 0; oif eth0 drop; }"
	[ "${2:-}" = out ] && in=
	[ "${2:-}" = in ] && out=
	lab_filter "$1" "$in"$'\n'"$out"
}

# lab_lossy NODE PERCENT: drop that share of the incoming packets.
lab_lossy() {
	lab_filter "$1" "chain in { type filter hook input priority 0; iif eth0 numgen random mod 100 < $2 drop; }"
}

# lab_heal NODE: remove the packet filter.
lab_heal() {
	in_node "$1" nft delete table inet cut
}
