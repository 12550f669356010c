#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that both hosts of a cluster reach the same protection verdict under each fault, that
# the text, the JSON, the metrics and `status --check` agree, and that each repair restores it.
. "$(dirname "$0")/../lib/lab.sh"

lab_require_programs jq
lab_begin 2 --quorum survivors --volume other --heartbeat 300ms --suspect 1500ms --isolation 60s --lease 60s --in-flight 60s
LAB_HOST=([1]=a [2]=b)
lab_path 1
lab_path 2
lab_target

# has_verdict NODE LEVEL CAUSE PATTERN: succeed if every interface of the node shows this verdict.
has_verdict() {
	local -A codes=([protected]=0 [degraded]=1 [unprotected]=2 [down]=2)
	tool "$1" status --check >"$LAB/check"
	[ $? = "${codes[$2]}" ] && grep -Eq "^[A-Z]+: vol0 .*$4" "$LAB/check" &&
		tool "$1" status | sed -n 1p | grep -Eq "^vol0 .*$4" &&
		tool "$1" --json status | json_true --arg level "$2" --arg cause "$3" '.volumes[0] |
			.protection == $level and .protected == ($level == "protected") and (.protection_cause // "none") == $cause' &&
		tool "$1" metrics >"$LAB/metrics" &&
		grep -qx "ringfence_protected{volume=\"vol0\"} $((codes[$2] == 0))" "$LAB/metrics" &&
		grep -q "^ringfence_protection_info{.*level=\"$2\",cause=\"$3\"" "$LAB/metrics"
}

await_verdict() {
	wait_until 30 has_verdict "$@" || lab_fail "node $1 does not report $2 ($3): $(cat "$LAB/check")"
}

await_on_both() {
	await_verdict 1 "$@"
	await_verdict 2 "$@"
}

await_protected() {
	await_on_both protected none 'runs on a\. Protected: b can take over\.$'
}

# lists_standby_as PATTERN: succeed if the leader's table of nodes shows this for host b.
lists_standby_as() {
	tool 1 nodes | grep -Eq "^ *2 b .*$1"
}

expect_exit 3 tool 1 status --check
expect_output '^UNKNOWN: '
expect_exit 3 tool 1 status --check --watch

lab_node 1
await_verdict 1 unprotected no-standby 'runs on a\. NOT protected: no other host'
expect_exit 0 tool 1 status
lab_node 2
await_protected

expect_exit 0 tool 2 pause
await_on_both unprotected paused 'b is paused'
expect_exit 2 tool 1 --json status --check
expect_exit 0 tool 2 resume
await_protected

expect_exit 0 tool 1 maintenance on --for 1h --reason test --config "$LAB/node1.conf"
await_on_both unprotected maintenance 'maintenance mode disables failover'
expect_exit 0 tool 1 maintenance off --config "$LAB/node1.conf"

lab_path_stall 2
await_on_both unprotected no-storage 'b cannot reach the quorum disks'
must 30 "the table of nodes shows the lost storage" lists_standby_as no-storage
lab_path_resume 2
await_protected

lab_cut 2
await_on_both degraded no-network 'between a and b'
lab_heal 2
await_protected

# Only host b detects this fault, and no health flag in its heartbeats shows it.
kill -KILL "$(pgrep -P "${LAB_DAEMON[2]}" -x ringfence-conf)"
await_on_both degraded helper-died 'b has lost a helper process'

# A paused standby cannot replace the leader during the stall.
expect_exit 0 tool 2 pause
lab_path_stall 1
await_on_both down no-storage '(is DOWN|cannot tell)\. NOT protected: a cannot reach the quorum disks'
lab_path_resume 1
expect_exit 0 tool 2 resume

lab_stop_node 2
await_verdict 1 unprotected absent 'b has not joined'

LAB_VOLUME=other LAB_DATA='' LAB_FENCE=expiry lab_conf 2 | sed '/^device/d' >"$LAB/node2.conf"
lab_node 2
await_verdict 1 unprotected no-volume 'b does not have this volume'
lab_stop_node 2

# The quorum disk appears only after the daemon has started.
lab_conf 2 | sed "s|^area = .*|area = $LAB/late|; \$a priority = 0" >"$LAB/node2.conf"
lab_node 2
await_verdict 2 down no-storage 'this host cannot reach the quorum disks'
tool 2 --json status | json_true '.areas[0] | .quorum == null and .health == "no-storage"' >/dev/null ||
	lab_fail "a daemon without storage reports a quorum rule or good health"
ln -s "${LAB_PATH_DEV[2]}" "$LAB/late"
await_on_both unprotected priority-0 'b has priority = 0'

lab_kill_with_holder 2
await_verdict 1 unprotected node-silent 'b is not responding'
lab_node 2
await_verdict 1 unprotected joining 'b is still joining the cluster\. This step takes up to [0-9]+ s'
await_verdict 2 down joining 'b is still joining'
must 30 "the table of nodes shows the joining node" lists_standby_as 'joining$'
say "verdict: both hosts agree under each fault and after each repair"
