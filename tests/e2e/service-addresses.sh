#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the address step of a service without a supervisor. An address must get the right interface, be announced,
# survive a restart of the daemon, and expire when the daemon hangs.
. "$(dirname "$0")/../lib/lab.sh"
. "$(dirname "$0")/../lib/steps.sh"
lab_use restart

lab_needs ss python3
export LAB_FENCE=expiry
lab_begin 1 --heartbeat 200ms --suspect 3s --isolation 15s --lease 30s --in-flight 30s --grace 1s
lab_add_address "$LAB_TAG-b" br0 192.0.2.100/24 2001:db8::100/64
lab_nodes 1
must 30 "a leader" lab_find_leader
steps_begin 1
STEP_KEYS=(address=192.0.2.20/24 address=2001:db8::20/64)

host() {
	expect_exit 0 in_host sh -ec "$1"
}

# has_addresses COUNT [PATTERN]
has_addresses() {
	[ "$(in_host ip -o address show dev eth0 | grep -E ' (192.0.2.2[01]|2001:db8::20)/' | grep -c -- "${2-}")" = "$1" ]
}

lacks_an_address() {
	! has_addresses 2
}

forget_neighbours() {
	local address
	for address in 192.0.2.20 2001:db8::20; do
		ip -n "$LAB_TAG-b" neighbour replace $address lladdr 02:00:00:00:00:01 nud stale dev br0
	done
}

is_announced() {
	[ "$(ip -n "$LAB_TAG-b" neighbour | grep -c "::20 \|\.20 ")" = 2 ] && ! ip -n "$LAB_TAG-b" neighbour | grep -q 02:00:00:00:00:01
}

say "lo, an interface without ARP and one without a carrier are not selected"
host 'ip address add 192.0.2.50/32 dev lo; ip address add 2001:db8::50/128 dev lo
	ip link add real up arp off type veth peer name unplugged; ip address add 192.0.2.51/32 dev real'
step $FAILED all-rehearse
expect_output 'No network interface has an address in the network of 192.0.2.20/24'
step $FAILED all-rehearse interface=lo
expect_output loopback
step $FAILED all-rehearse interface=eth9
expect_output 'eth9 does not exist'
host 'ip link add spare up type veth peer name off; ip address add 192.0.2.52/24 dev spare noprefixroute
	ip address add 192.0.2.1/24 dev eth0; ip address add 2001:db8::1/64 dev eth0 nodad; ip address add 192.0.2.20/32 dev lo'
step $FAILED all-rehearse
expect_output 'added to lo outside ringfence'
host 'ip address delete 192.0.2.20/32 dev lo'
step $OK all-rehearse
step $ABSENT addresses-observe
forget_neighbours
step $OK addresses-start
expect "the addresses are not permanent on eth0" has_addresses 2 'valid_lft forever'
step $WORKING addresses-observe
step $OK all-rehearse
must 10 "the addresses are announced" is_announced

say "a lost address is restored and announced"
host 'ip address delete 192.0.2.20/24 dev eth0; ip address delete 2001:db8::20/64 dev eth0'
forget_neighbours
must 10 "the addresses are restored" has_addresses 2
must 10 "the addresses are announced" is_announced

say "a change touches only the addresses and connections that it concerns"
cat >"$LAB/change.py" <<'END'
import socket
import subprocess
import sys


def connect(address):
    with socket.create_server((address, 0), family=socket.AF_INET6 if ":" in address else socket.AF_INET) as server:
        return socket.create_connection(server.getsockname()[:2], source_address=(address, 0)), server.accept()[0]


def is_reset(ends):
    return any(end.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) for end in ends)


def start(*addresses):
    subprocess.check_call(["rf-step", "addresses-start", "app", "volume=vol0", *(f"address={a}" for a in addresses)],
                          stderr=open(sys.argv[1], "a"))
    listed = subprocess.check_output(["ip", "address"], text=True)
    assert all((a in listed) == (a in addresses) for a in ("192.0.2.20/24", "192.0.2.21/24", "2001:db8::20/64")), listed


# ss(8) shows whether this kernel can destroy a socket (CONFIG_INET_DIAG_DESTROY).
probe = connect("127.0.0.1")
subprocess.run(["ss", "-Ktn", "src", "127.0.0.1"], capture_output=True)
can_destroy = is_reset(probe)
kept, ipv6 = connect("192.0.2.20"), connect("2001:db8::20")
start("192.0.2.20/24", "192.0.2.21/24", "2001:db8::20/64")
added = connect("192.0.2.21")
start("192.0.2.20/24")
assert is_reset(added) == is_reset(ipv6) == can_destroy
kept[0].send(b"x")
assert kept[1].recv(1) == b"x"
END
expect_exit 0 in_host python3 "$LAB/change.py" "$LAB/steps.log"

say "the first address of a network does not take the others with it"
host 'echo 0 | tee /proc/sys/net/ipv4/conf/*/promote_secondaries
	rf-step addresses-start other volume=vol0 interface=spare address=198.51.100.20/24 2>/dev/null
	ip address add 198.51.100.21/24 dev spare
	rf-step addresses-stop other volume=vol0 interface=spare address=198.51.100.20/24
	ip address delete 198.51.100.21/24 dev spare; ! ip address | grep 198.51.100'

say "with a standby, the addresses expire only while the daemon hangs"
# The keeper must see the process of the daemon, which is outside the PID namespace of the fixture.
step $OK addresses-stop
expect_exit 0 nsenter --target "${STEP_INIT[1]}" --mount --net unshare --mount sh -ec \
	'mount -t proc proc /proc; exec "$@" 2>>"$0"' "$LAB/steps.log" env "RINGFENCE_SOCKET=$(lab_socket 1)" RF_STEP_TAKEOVER_MS=3000 \
	"$LAB_BIN/rf-step" addresses-start app volume=vol0 "${STEP_KEYS[@]}"
keeper=$(ip netns pids "$LAB_TAG-n1" | xargs ps -o pid=,comm= | awk '$2 == "ringfence-addr" { print $1 }')
LAB_PIDS+=("$keeper")
expect "the addresses have no lifetime" has_addresses 2 'valid_lft [1-4]sec'
never 6 "an address has expired" lacks_an_address
restart_end_daemon USR2 1
never 6 "an address has expired during a restart" lacks_an_address
lab_node 1
restart_await_log 1 ' resumed '
never 5 "an address has expired after a restart" lacks_an_address
expect "the log shows a restored address" [ "$(grep -c disappeared "$LAB/steps.log")" = 2 ]
lab_suspend_process "${LAB_DAEMON[1]}"
must 5 "the kernel removes the addresses" has_addresses 0
host 'ip -6 route show 2001:db8::/64 | grep -v expires | grep eth0; ip route show 192.0.2.0/24 | grep eth0'
lab_resume_processes
must 5 "a daemon that still leads gets the addresses back" has_addresses 2

say "the addresses end with the leadership"
expect_exit 0 tool 1 pause
expect_exit 0 tool 1 resign vol0 --timeout 0
must 10 "the addresses are removed" has_addresses 0
must 10 "the keeper exits" lab_has_exited "$keeper"
step $FAILED addresses-start
expect_output 'not the leader'
step $OK addresses-stop
step $ABSENT addresses-observe
