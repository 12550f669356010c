#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Leaves a volume without a leader for several different reasons. status must explain each
# reason in one line, and the daemon must log it only once while it persists.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 3 --voters 1-2 # each of them is needed: that is said before it happens
LAB_HOST=(- san-a san-b san-c)

# waits NODE WORDS: its status says that nobody leads, and why.
waits() {
	tool "$1" status | grep -Eq "^$LAB_VOLUME: no leader: $2"
}

# The fence's server is away when the hosts start: nobody claims an epoch for it, all say so,
# and a stop waits for nobody.
epoch() { tool "$1" --json status | jq .volumes[0].epoch; }
away() { waits "$1" 'The fence \(target\) is unavailable: Cannot reach nbd\+unix:'; }
lab_nodes 1 2
must 10 "node 1 names the server" away 1
must 10 "node 2, too" away 2
expect "so does its health" eval 'tool 2 status | grep -q fence-failing'
expect "and a metric" eval "tool 2 metrics | grep -q 'ringfence_waiting{.*reason=\"fence\"} 1'"
lab_hold_fault 2
expect "no epoch is spent on it" [ "$(epoch 1)" = 0 ]
expect "the log says it once" [ "$(grep -c ' error degraded .*cause=fence device=[^ ]* .*Cannot reach' "$LAB/node1.log")" = 1 ]
lab_stop_node 2
lab_target

must 10 "it warns" lab_has_logged 1 ' warning votes area=lab msg="The cluster has two voters, .*--quorum survivors'
must 10 "a vote is missing" waits 1 '1 of 2 votes required for a quorum are available. Node 2 \(san-b\) has not joined'
expect_exit 113 tool 1 status
grep -q '^VOLUME' "$LAB/out" || lab_fail "not all was printed: $(cat "$LAB/out")"
expect_exit 113 tool 1 --json status
json_true '.volumes[0].waiting | test("votes")' "$LAB/out" >/dev/null || lab_fail "JSON: $(cat "$LAB/out")"
expect "as a metric" eval "tool 1 metrics | grep -q 'ringfence_waiting{volume=\"$LAB_VOLUME\",reason=\"votes\"} 1'"
tool 1 doctor --config "$LAB/node1.conf" >"$LAB/out"
grep -q "^WARN leader  *$LAB_VOLUME: no leader: 1 of 2 votes" "$LAB/out" || lab_fail "doctor: $(cat "$LAB/out")"
grep -q '^WARN votes  *lab: The cluster has two voters' "$LAB/out" || lab_fail "doctor: $(cat "$LAB/out")"
lab_node 2
must 10 "a leader" lab_find_leader
expect_exit 0 tool 1 status
expect "nothing to be measured" eval "tool 1 metrics | grep -q 'ringfence_waiting{volume=\"$LAB_VOLUME\",reason=\"none\"} 0'"
expect "nothing is waited for" [ "$(tool 1 --json status | jq .volumes[0].waiting)" = null ]

# The other one dies: its name, and since when.
follower=$((3 - LAB_LEADER)) dead=$LAB_LEADER
line=$(lab_count_log_lines $follower)
lab_kill_node "$dead"
must 10 "who is silent" waits "$follower" "1 of 2 votes required for a quorum are available. Node $dead \(san-[ab]\) has not responded for [0-9]+ s"
must 5 "the log says so" lab_has_logged_since $follower "$line" " degraded volume=$LAB_VOLUME cause=votes .*no leader: 1 of 2 votes"
lab_hold_fault 3
expect "once" [ "$(tail -n "+$((line + 1))" "$LAB/node$follower.log" | grep -c ' degraded .*cause=votes ')" = 1 ]
expect_exit 0 tool "$follower" pause
must 5 "paused" waits "$follower" 'This node is paused. Run `ringfence resume`'
expect_exit 0 tool "$follower" resume
lab_node "$dead"
must 15 "a leader again" lab_find_leader
say "a vote, a silent host, a pause: said, and taken back"
