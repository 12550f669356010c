#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Simulates a hypervisor that reports that the leader's VM was restored from a memory snapshot.
# The daemon must close its gate at once and exit without writing or sending anything more. The
# next daemon must join as it does after a crash.
. "$(dirname "$0")/../lib/lab.sh"

# The page of a hypervisor (Linux' vmclock-abi.h): "VCLK", flags with the generation
# counter, which is the byte at 104.

generation() {
	printf "\\x$1" | dd of="$page" bs=1 seek=104 conv=notrunc status=none
}

# node: as lab_node does, on a machine with such a device.
node() {
	ip netns exec "$LAB_TAG-n1" bash -c '
		set -e
		mount --make-rprivate /
		mount -t tmpfs none /sys/block
		mount -t tmpfs -o mode=755 dev "$1"
		cp -a /dev/null /dev/zero /dev/urandom /dev/loop[0-9]* "$1"
		touch "$1/vmclock0"
		mount --bind "$2" "$1/vmclock0"
		mount --move "$1" /dev
		shift 2
		exec "$@"' node "$LAB/dev" "$page" "$LAB_BIN/ringfenced" --config "$LAB/node1.conf" \
		--socket "$(lab_socket 1)" >>"$LAB/node1.log" 2>&1 &
	LAB_DAEMON[1]=$!
	LAB_PIDS+=($!)
}

incarnation() {
	tool 2 --json nodes | json_true -r '.nodes[] | select(.node == 1) | .incarnation_hex'
}

command -v jq >/dev/null || lab_skip "needs jq; run tools/packaging/bootstrap"
lab_begin 2 --quorum survivors
lab_target
mkdir "$LAB/dev"
page=$LAB/page
truncate -s 4096 "$page"
printf 'VCLK' | dd of="$page" conv=notrunc status=none
printf '\x01' | dd of="$page" bs=1 seek=25 conv=notrunc status=none
generation 07

lab_conf 1 >"$LAB/node1.conf"
node
must 8 "node 1 leads" lab_is_leader 1
lab_node 2
must 8 "node 2 follows" lab_knows_leader 2 1
must 5 "it knows this incarnation" incarnation
life=$(incarnation)
lab_writer 1
must 5 "it writes" lab_wrote

generation 08
must 3 "the daemon ends" lab_has_exited "${LAB_DAEMON[1]}"
wait "${LAB_DAEMON[1]}"
rc=$?
[ $rc -eq 75 ] || lab_fail "exit $rc, not 75"
expect "it says why" lab_has_logged 1 ' error restored: '
lab_has_logged 1 ' (left|released) ' && lab_fail "it left with what it remembered"
unset 'LAB_DAEMON[1]'
must 5 "its gate is shut" grep -q ' refused reason=write volume=vol0 node=1 epoch=1 ' "$LAB/target.log"
must 8 "node 2 leads" lab_is_leader 2

node
must 12 "it joins as after a crash" lab_has_logged 1 ' join-wait '
must 12 "as another incarnation" eval "[ \"\$(incarnation)\" != $life ] && lab_knows_leader 1 2"
lab_check
say "restored: an incarnation that was put back does nothing more"
