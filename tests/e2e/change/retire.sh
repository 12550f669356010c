#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Tests that `ringfence retire` frees the ID of a dead leader in the middle of `[cluster] hosts`, that
# a new host can join with that ID, and that commands accept every form of a host name.
. "$(dirname "$0")/../../lib/lab.sh"
. "$LAB_ROOT/tests/lib/unconfigured.sh"

unconfigured_begin
add_unconfigured_host 3 c c
add_unconfigured_host 4 d d
for host in c d; do
	map_lun $host 3601 "$DATA"
	map_lun $host 3602 "$QUORUM"
done
conf=$LAB/a/etc/ringfence/ringfence.conf
# rotate-key requires login scripts that print nothing.
sed -i /login/d "$LAB/bin/ssh"

nodes_are() { [ "$(on a ringfence --json nodes | jq -c '[.nodes[].node]')" = "$1" ]; }
hand_to() {
	on a ringfence handover vol0 --to "$2" || on c ringfence handover vol0 --to "$2"
	on "$1" ringfence is-leader vol0
}
has_leader() { on a ringfence is-leader vol0 || on c ringfence is-leader vol0; }
crash() {
	local pids
	pids=$(ip netns pids "$LAB_TAG-n$1" | grep -vxFf "$LAB/$2/pid")
	rm "$LAB/$2/daemon.pid"
	# shellcheck disable=SC2086 # a list of process IDs
	kill -STOP $pids
	# shellcheck disable=SC2086
	kill -KILL $pids
}

expect_exit 0 on a ringfence "${INIT[@]}" --hosts a,b,c=10.99.0.3 --fence expiry --profile fast --no-start --yes
expect_exit 0 on a ringfence change --offline --yes --heartbeat 100ms --suspect 1s --lease 2s --grace 200ms \
	--isolation 2s --slot-timeout 2s --in-flight 2s
on a systemctl -q start
expect_exit 0 on b ringfence join a
expect_exit 0 on c ringfence join a

for name in b b.EXAMPLE.org B.example.org. 2; do
	expect_json '[.slots[].node] == [2]' on a ringfence slots --node $name
	expect_json '.areas[0].node == 2' on a ringfence unfence $name
done
expect_exit 105 on a ringfence fence b.example.net
expect_exit 0 on a ringfence rotate-key --dry-run --without b c
expect_exit 69 on a ringfence rotate-key --dry-run ssh://u@h:2222
expect "the ssh URI stays whole" grep -q '^ssh://u@h:2222 ' "$LAB/ssh.log"
must 60 "b leads" hand_to b b

expect_exit 107 on a ringfence retire a --yes --force
expect_output "is this host"
expect_exit 107 on a ringfence retire b --yes --force
expect_output "still running"
crash 2 b
expect_exit 107 on a ringfence retire b --yes
expect_output "powered off, and add --force"
expect_exit 64 on a ringfence retire b --force </dev/null
expect_exit 2 on a ringfence retire b --force --yes --replace-with C
expect_json '.dry_run and .node == 2' on a ringfence retire b --force --dry-run
expect "nothing was changed so far" grep -qx 'hosts = a, b, c' "$conf"

expect_json '.node == 2' on a ringfence retire b --force --yes
expect "the ID is vacant" grep -qx 'hosts = a, -, c' "$conf"
expect_exit 1 grep -F 10.99.0.2 "$conf"
expect "all hosts have the same file" cmp "$conf" "$LAB/c/etc/ringfence/ringfence.conf"
must 60 "another node leads" has_leader
must 60 "the node is no longer listed" nodes_are '[1,3]'
expect_json '.nodes[1] | .state == "free" and (.host // "") == ""' on c ringfence status
expect_exit 0 on a ringfence rotate-key --dry-run c
expect_json '.hosts == ["c", "a"]' on a ringfence remove prod --dry-run

# This is a second change, without --force. It does not begin while the host c is unreachable.
expect_exit 69 on a ringfence retire 2 --replace-with d=10.99.0.4 --yes --ssh 'exit 255;'
expect_output 'c could not receive the new list'
expect_exit 1 grep -F 10.99.0.4 "$conf"
# The host c becomes unreachable after the checks, and catches up afterwards.
# shellcheck disable=SC2016 # The command expands its arguments.
expect_exit 69 on a ringfence retire 2 --replace-with d=10.99.0.4 --yes \
	--ssh 'sh -c '\''case $1 in *ringfence[[:space:]]retire*) exit 255 ;; esac; exec ssh "$0" "$1"'\'
expect_output "ringfence retire 2 --local --replace-with=d=10.99.0.4"
expect_exit 0 on c ringfence retire 2 --local --replace-with=d=10.99.0.4 --yes
expect_json '.node == 2' on d ringfence join a
must 60 "the new host leads" hand_to d D.example.org
expect_json '.before.voters == [1, 2, 3]' on a ringfence change --dry-run --history 9

# A change also retires a node that is confirmed to be off and loses its vote.
crash 4 d
expect_exit 0 on a ringfence confirm-fenced d --force
expect_json 'any(.differences[]; .what == "node" and .node == 2)' on a ringfence change --dry-run --voters '1, 3'
