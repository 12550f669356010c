# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Tests Debian's oldest kernel without the gate module. Two daemons on one disk run hooks, hand
# over and fail over. That kernel has a backport of a later io_uring, so node 1 runs with
# io_uring disabled.
. ./lib.sh
modprobe veth
mkdir -p /etc/hooks /var/run /run
chmod 755 /
printf '#!/bin/sh\ntouch /tmp/$1-$RINGFENCE_EPOCH\n' >/etc/hooks/10-mark
chmod 755 /etc/hooks/10-mark
ringfence keygen /etc/key 2>/dev/null
# shellcheck disable=SC2046 # words are wanted
ringfence format --cluster vm --nodes 2 --quorum survivors --volume vol0 --yes $(timing) /dev/ram0 >/dev/null

/bin/ip netns add n1
/bin/ip netns add n2
/bin/ip link add eth0 netns n1 type veth peer name eth0 netns n2

# start NODE [PROGRAM that starts it]
start() {
	/bin/ip -n "n$1" addr add "10.99.0.$1/24" dev eth0
	/bin/ip -n "n$1" link set eth0 up
	node_conf vm "$1" eth0 /etc/key >"/etc/$1.conf" <<-END
		[hooks]
		dir = /etc/hooks
		[volume vol0]
		device = /dev/ram0
		fence = expiry
	END
	/bin/ip netns exec "n$1" $2 ringfenced --config "/etc/$1.conf" --socket "/run/$1.sock" >"/tmp/$1.log" 2>&1 &
}

node() {
	local i=$1
	shift
	ringfence --socket "/run/$i.sock" "$@" >/dev/null 2>&1
}

soon() {
	local what=$1
	shift
	until_true 5000 "$@" && ok "$what" || { not_ok "$what" && tail /tmp/?.log && exit 1; }
}

start 1 rf-no-uring
soon "node 1 leads on $(uname -r)" node 1 is-leader vol0
soon "by threads, and it says why" grep -q "Using threads for disk I/O: " /tmp/1.log
soon "its hook has run" test -e /tmp/promote-1
start 2
second=$!
soon "a handover" node 1 handover vol0 --to 2
soon "node 2 leads" node 2 is-leader vol0
kill -KILL $second
soon "killed: node 1 leads again" node 1 is-leader vol0
soon "under a new epoch" test -e /tmp/promote-3
