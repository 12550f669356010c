#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a paused node remains paused after a crash or a clean restart of its daemon, until
# it is resumed. status must show when the pause began. A pause must not end an existing
# leadership.
. "$(dirname "$0")/../lib/lab.sh"

since() {
	tool 2 --json status | jq .daemon.paused_unix_ms
}

lab_begin 2 --quorum survivors
lab_target
lab_nodes 1
must 8 "node 1 leads" lab_is_leader 1
expect_exit 0 tool 1 pause # a leader keeps what it leads
lab_node 2
must 8 "node 2 follows" lab_knows_leader 2 1
[ "$(since)" = null ] || lab_fail "paused out of nothing: $(since)"

expect_exit 0 tool 2 pause
first=$(since)
[ "$first" -gt 1600000000000 ] || lab_fail "since when: $first"
expect_exit 0 tool 2 pause # once more is since the first time
lab_kill_node 2
lab_node 2
must 8 "node 2 is back" lab_knows_leader 2 1
must 30 "node 2 logs that it is still paused" lab_has_logged 2 'This node was paused before the daemon restarted'
must 3 "its slot says so" eval 'tool 1 nodes | grep -Eq "^ *2 .*paused"'
[ "$(($(since) / 1000))" = $((first / 1000)) ] || lab_fail "since $(since), not $first"
tool 2 status >"$LAB/out"
grep -q '^paused since 20..-..-.* `ringfence resume`' "$LAB/out" || lab_fail "status: $(cat "$LAB/out")"
lab_stop_node 2
lab_node 2
must 8 "node 2 is back after TERM" lab_knows_leader 2 1

lab_is_leader 1 || lab_fail "a paused leader did not keep its volume"
lab_kill_node 1
never 4 "a paused node leads" lab_is_leader 2
expect_exit 0 tool 2 resume
must 8 "node 2 leads once it may" lab_is_leader 2
[ "$(since)" = null ] || lab_fail "resumed, and paused since $(since)"
lab_kill_node 2
lab_node 2
must 10 "it leads again: resumed is remembered, too" lab_is_leader 2

# A mark that cannot be removed: resumed all the same, and told.
lab_stop_node 2
mkdir "$(lab_socket 2).paused"
lab_node 2
must 5 "paused by whatever is there" lab_has_logged 2 'This node was paused before the daemon restarted'
must 5 "it answers" tool 2 nodes
expect_exit 74 tool 2 resume
grep -q 'now resumed, but the change will not survive a daemon restart' "$LAB/out" || lab_fail "says: $(cat "$LAB/out")"
must 8 "it leads all the same" lab_is_leader 2

# A mark that cannot be made: paused all the same, and told; the next incarnation is not.
read_only() {
	nsenter -t "${LAB_DAEMON[2]}" -m sh -c 'mount --bind "$1" "$1" && mount -o remount,ro,bind "$1"' sh "$LAB"
}
rmdir "$(lab_socket 2).paused"
read_only || lab_fail "cannot make its directory read-only"
expect_exit 74 tool 2 pause
grep -q 'now paused, but' "$LAB/out" || lab_fail "says: $(cat "$LAB/out")"
expect "paused" [ "$(since)" -gt "$first" ]
expect_exit 0 tool 2 resign "$LAB_VOLUME" --timeout 30s
never 2 "a paused node leads" lab_is_leader 2
lab_kill_node 2
lab_node 2
must 12 "another incarnation leads: nothing was remembered" lab_is_leader 2
say "pause: kept over kill and restart, ended by resume"
