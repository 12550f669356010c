#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Tests the Pacemaker fence agent. The action `off` may succeed only if the node has certainly
# stopped. The agent must ignore unknown keys and reject invalid input.
# See tests/CASES 1.
. "$(dirname "$0")/../../lib/lab.sh"

agent=$LAB_ROOT/tools/integration/agents/fence/fence_ringfence
lab_begin 2 --quorum survivors
lab_target
LAB_HOST=(- san-a.example.org SAN-B)

# fence NODE KEY=VALUE...: as Pacemaker asks, on the host of NODE.
fence() {
	local i=$1
	shift
	# shellcheck disable=SC2016
	printf '%s\n' "nodename=ignored" "pcmk_unknown=1" "# a comment" "config=$LAB/node$i.conf" "$@" |
		in_node "$i" env PATH="$LAB_BIN:$PATH" \
			unshare --uts sh -c 'hostname "$1" && exec "$2"' sh "${LAB_HOST[i]}" "$agent"
}

expect_exit 0 env -i "$agent" -o metadata
grep -q '<action name="on" on_target="1" automatic="1"/>' "$LAB/out" || lab_fail "no unfencing"
grep -q 'reboot' "$LAB/out" && lab_fail "it says that it can reboot"
if command -v xmllint >/dev/null; then
	expect_exit 0 sh -c "env -i $agent -o metadata | xmllint --noout -"
fi
for i in 1 2; do
	lab_conf $i >"$LAB/node$i.conf"
done
expect_exit 1 fence 1 action=reboot plug=2
expect_exit 1 fence 1 action=frobnicate plug=2
expect_exit 1 fence 1 action=off plug=
expect_exit 1 fence 1 action=off 'plug=2; true'
expect_exit 1 fence 1 action=off plug=--force
expect_exit 1 fence 1 action=off plug=9
# Without its first line a question would be an order.
expect_exit 1 env -i sh -c "printf 'action=status\nplug=2\n' | iconv -t UTF-16 | $agent"
grep -q UTF-16 "$LAB/out" || lab_fail "UTF-16: $(cat "$LAB/out")"
expect_exit 1 fence 1 action=monitor "config=$LAB/absent"
mkdir "$LAB/conf.d"
printf '[ Volume "%s" ]\npriority = 7\n' "$LAB_VOLUME" >"$LAB/conf.d/more.conf"
expect_exit 0 fence 1 action=monitor
rm -r "$LAB/conf.d"
expect_exit 0 fence 1 action=validate-all

lab_nodes 1 2
must 30 "a leader" lab_find_leader
expect_exit 0 fence 1 action=list
[ "$(sort "$LAB/out" | paste -sd ' ')" = "SAN-B,2 san-a,1 san-a.example.org,1" ] ||
	lab_fail "list: $(cat "$LAB/out")"
# As clusters, people and Windows write it.
for name in san-b san-b.example.org SAN-B; do
	expect_exit 0 fence 1 action=STATUS "plug=$name"
	grep -q '^node 2: on' "$LAB/out" || lab_fail "status of $name: $(cat "$LAB/out")"
done
expect_exit 1 fence 1 action=status plug=san-a.other.org
grep -q 'pcmk_host_map' "$LAB/out" || lab_fail "an unknown name: $(cat "$LAB/out")"
expect_exit 0 fence 1 action=status plug=2
expect_exit 0 fence 1 action=on plug=2

# A node that is alive obeys; it stays off until its daemon is restarted.
expect_exit 0 fence 1 $'\xef\xbb\xbfAction = "OFF"\r' $'plug = 2\r'
grep -q 'acknowledged the stop request' "$LAB/out" || lab_fail "off: $(cat "$LAB/out")"
must 30 "node 2 logs the stop request" lab_has_logged 2 ' stop-ordered '
expect_exit 2 fence 1 action=status plug=2
expect_exit 1 fence 1 action=on plug=2
# Pacemaker can pass the failed request of the fenced host to the survivor (rule LAST_SURVIVOR).
expect_exit 1 fence 1 action=off plug=1
grep -q 'all other nodes are fenced' "$LAB/out" || lab_fail "off of the survivor: $(cat "$LAB/out")"
expect_exit 0 fence 1 action=status plug=1
lab_stop_node 2
lab_node 2
must 30 "a restarted node is on, although its stop request was not withdrawn" fence 1 action=status plug=2
must 30 "it is back" fence 2 action=on plug=2
expect_exit 0 fence 1 action=status plug=2

# A host can fence itself while another node remains.
expect_exit 0 fence 2 action=off plug=2
expect_exit 2 fence 1 action=status plug=2
lab_stop_node 2
lab_node 2
must 30 "node 2 has rejoined" fence 2 action=on plug=2

# A stopped process cannot answer. Only the disk is asked: no daemon is left here. That its
# leases run out proves nothing, its application may write on; off is success when another
# node has shut it out at the target.
lab_stop_node 1
must 30 "node 2 leads" lab_is_leader 2
lab_signal STOP 2 >/dev/null
expect_exit 1 fence 1 action=off port=2 timeout=100ms
grep -q 'Failed to verify that node 2 has stopped' "$LAB/out" || lab_fail "off: $(cat "$LAB/out")"
expect_exit 1 fence 1 action=off port=2 timeout=3
grep -q 'vol0: Node 2 (fence: target) may still be writing' "$LAB/out" || lab_fail "off: $(cat "$LAB/out")"
lab_node 1
expect_exit 0 fence 1 action=off port=2 timeout=20
grep -q 'has fenced the node at the storage' "$LAB/out" || lab_fail "off: $(cat "$LAB/out")"
kill -CONT "${LAB_DAEMON[2]}"
must 30 "it obeys when it wakes up" lab_has_logged 2 ' stop-ordered '

# Disks that are not there: no.
expect_exit 1 fence 1 action=off plug=2 "devices=$LAB/absent"
expect_exit 1 fence 1 action=monitor "devices=$LAB/absent"
say "fence_ringfence: obeyed, shut out, refused"
