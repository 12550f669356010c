#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks host names and link-local addresses in `peers`, and the faults of a unicast network. The
# daemons resolve names only from a private hosts file.
LAB_NETWORK='peers = one, two, fe80::3%eth0'
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/network-faults.sh"

lab_begin 3
lab_target
say 'hosts: files' >"$LAB/nsswitch.conf"
say '10.99.0.1 one' >"$LAB/hosts"
cat >"$LAB/with-hosts" <<END
mount --bind "$LAB/hosts" /etc/hosts && mount --bind "$LAB/nsswitch.conf" /etc/nsswitch.conf && exec "\$@"
END
LAB_UNDER="unshare --mount sh $LAB/with-hosts"
lab_add_address "$LAB_TAG-n3" eth0 fe80::3/64
for i in 1 2 3; do
	in_node $i ip link set eth0 mtu 1280
done
lab_nodes 1 2 3
await_fault 1 local-network 'peer name two does not resolve on this host'

# The rest of the test runs with restarted helper processes.
for name in ringfence-dns ringfence-net; do
	kill -KILL "$(pgrep -P "${LAB_DAEMON[1]}" -x $name)"
done
say $'10.99.0.1 one\n10.99.0.77 two' >"$LAB/hosts"
await_fault 1 no-network '^Node 2 .*receives no network heartbeats from this host. The cause is at that host'
await_fault 2 no-network 'do not reach this host. The cause is at this host'
say $'10.99.0.1 one\nfd99::2 two' >"$LAB/hosts"
await_protection 1 2 3
say "a name that resolves late and then changes its address is followed"

: >"$LAB/hosts"
sed -i 's/^peers = one, two/peers = two, one/' "$LAB/node1.conf"
expect_exit 0 tool 1 reload
must 30 "the lookup fails" lab_has_logged 1 'peer name two: .*last known address remains in use'

# A stopped resolver process behaves like a DNS server that never replies.
kill -STOP "$(pgrep -P "${LAB_DAEMON[1]}" -x ringfence-dns)"
ip -n "$LAB_TAG-b" link set p1 down
await_fault 1 local-network 'eth0 of this host has no carrier'
await_fault 3 no-network '^Node 1 .*vice versa. The cause is at that host'
in_node 1 ip link del eth0
lab_connect_host 1 eth0 br0 p1 10.99.0.1/24 fd99::1/64 fe80::1/64
for i in 2 3; do
	in_node $i ip neighbour flush dev eth0
done
await_protection 1 2 3
say "names keep their addresses without DNS, and a zone follows a recreated interface"
