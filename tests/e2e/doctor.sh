#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs `ringfence doctor` on correct and faulty setups of disks, identity, timing, watchdog and
# network. doctor must name the direction of a one-way network failure, and must change nothing.
# See tests/CASES 21.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
lab_begin 2 --quorum survivors
doctor() {
	local i=$1
	shift
	ip netns exec "$LAB_TAG-n$i" "$LAB_BIN/ringfence" --socket "$(lab_socket "$i")" doctor "$@"
}
hears() { # NODE OTHER
	doctor "$1" --config "$LAB/node$1.conf" | grep -q "^PASS multicast *node $2 .*arrive in both directions"
}

# Without a daemon.
lab_conf 1 >"$LAB/node1.conf"
sum=$(cksum <"$LAB_DISKS/shared")
expect_exit 0 doctor 1 --config "$LAB/node1.conf"
expect_output '^WARN daemon .*not running'
expect_output "^PASS area +$LAB_AREA: This is quorum disk 1 of 1 in an area with 2 nodes and 1 volumes"
expect_output "^PASS sectors +$LAB_AREA: Logical sectors have 512"
expect_output "^(PASS|WARN) latency +$LAB_AREA: The slowest "
expect_output '^WARN fence +vol0: The fence is advisory only'
expect_output '^PASS mtu +eth0: The MTU is 1500'
expect_output '^SKIP firewall '
expect_output '^SKIP multicast .*writes no heartbeats'
expect_output '^WARN watchdog +The watchdog is off'
[ "$sum" = "$(cksum <"$LAB_DISKS/shared")" ] || lab_fail "it wrote to the disk"

# A node that joins during the test is not reported as unreachable. The test stops the worker
# process of doctor in its sampling interval, and starts node 2 meanwhile.
stop_sampling_worker() { # This uses only builtins, so that a busy machine cannot miss the interval.
	local call=
	read -r worker <"/proc/$doctor_pid/task/$doctor_pid/children"
	read -r call <"/proc/$worker/wchan"
	[[ $call = *nanosleep* ]] && kill -STOP "$worker"
}
lab_node 1
must 8 "node 1 joins" lab_has_logged 1 ' joined '
ip netns exec "$LAB_TAG-n1" "$LAB_BIN/ringfence" --socket "$(lab_socket 1)" doctor --config "$LAB/node1.conf" \
	>"$LAB/late-join" 2>&1 &
doctor_pid=$!
LAB_PIDS+=("$doctor_pid")
must 8 "doctor samples the slots" stop_sampling_worker
LAB_PIDS+=("$worker")
lab_node 2
must 8 "node 2 joins" lab_has_logged 2 ' joined '
kill -CONT "$worker"
wait "$doctor_pid"
expect "doctor skips the node that joined" grep -q '^SKIP multicast .*Node 2 joined during the test' "$LAB/late-join"

# With both: both directions, then one that fails, seen from either end.
must 8 "a leader" lab_find_leader
must 8 "both ways, seen by node 1" hears 1 2
must 8 "both ways, seen by node 2" hears 2 1
expect_exit 0 doctor 1 --config "$LAB/node1.conf"
expect_output '^PASS daemon .*has joined'
expect_output '^PASS firewall '
# The real-time I/O class would make mq-deadline delay the I/O of other programs.
expect_exit 0 ionice -p "${LAB_DAEMON[1]}"
expect_output '^best-effort'
lab_cut 2 in
must 8 "it names the direction" eval \
	"doctor 1 --config '$LAB/node1.conf' | grep -q 'FAIL multicast *node 2 .*Outgoing heartbeats.*Node 2 does not receive heartbeats from node 1'"
must 8 "seen from the other end" eval \
	"doctor 2 --config '$LAB/node2.conf' | grep -q 'FAIL multicast *node 1 .*Incoming heartbeats.*Node 2 .* does not receive heartbeats from node 1'"
expect_exit 1 doctor 2 --config "$LAB/node2.conf"
expect_output '^WARN firewall +The heartbeats of node 1 do not reach UDP port 7411'
expect_exit 1 doctor 1 --json --config "$LAB/node1.conf"
expect_output '"schema": 1'
expect_output '"verdict": "FAIL"'
lab_heal 2

# What cannot work is a FAIL and exit 1.
expect_exit 1 doctor 1 --config "$LAB/none.conf"
expect_output '^FAIL config .*none.conf'
# Nobody reads on, as with `| head`: it ends, and says nothing.
{
	must 5 "the reader goes" test -e "$LAB/closed"
	doctor 1 --config "$LAB/none.conf" 2>"$LAB/err"
	echo $? >"$LAB/rc"
} | {
	exec <&-
	touch "$LAB/closed"
}
[ "$(cat "$LAB/rc")" = 141 ] && [ ! -s "$LAB/err" ] ||
	lab_fail "exit $(cat "$LAB/rc") without a reader: $(cat "$LAB/err")"
wrong() { # WORDS SED
	sed "$2" "$LAB/node1.conf" >"$LAB/wrong.conf"
	expect_exit 1 doctor 1 --config "$LAB/wrong.conf"
	expect_output "$1"
}
wrong '^FAIL area .*cluster .lab.* names cluster .other' 's/^name = lab/name = other/'
wrong '^FAIL area .*formatted for nodes 1 to 2, but this host is node 3' 's/^node-id = 1/node-id = 3/'
wrong '^FAIL interface +eth9: .* does not exist' 's/^interface = .*/interface = eth9/'
wrong '^FAIL volume +vol9: .* no readable volume' 's/^\[volume vol0/[volume vol9/'
wrong '^FAIL key .*no-key' "s,^key-file = .*,key-file = $LAB/no-key,"
lab_disk empty 16
wrong '^[A-Z]+ gate +dm-ringfence' "s/^fence = .*/fence = reservation, gate/; s,^device = .*,device = $LAB_DEV,"
expect_output '^FAIL reservation .*Persistent reservations are unavailable: .*command not supported'
wrong "^FAIL area +$LAB_DEV: No ringfence quorum area" "s,^area = .*,area = $LAB_DEV,"
wrong "^FAIL device +$LAB/no-disk: Failed to access the device: No such file" "s,^area = .*,area = $LAB/no-disk,"
printf '[watchdog]\nmode = required\ndevice = %s/no-dog\n' "$LAB" >"$LAB/dog"
cat "$LAB/node1.conf" "$LAB/dog" >"$LAB/wrong.conf"
expect_exit 1 doctor 1 --config "$LAB/wrong.conf"
expect_output '^FAIL watchdog +.*no-dog: .* does not exist, but the configuration requires'
in_node 1 ip link set eth0 mtu 1280
expect_exit 0 doctor 1 --config "$LAB/node1.conf"
expect_output '^PASS mtu +eth0: The MTU is 1280 bytes'
in_node 1 ip link set eth0 mtu 1000
expect_exit 0 doctor 1 --config "$LAB/node1.conf"
expect_output '^WARN mtu +eth0: The MTU is 1000 bytes'
lab_attach_loop "$LAB_DISKS/shared" --read-only
wrong "^FAIL device +$LAB_LOOP: The device is write-protected" "s,^area = .*,area = $LAB_LOOP,"
