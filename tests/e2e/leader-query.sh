#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Queries the current leader on the leader, on a follower, on a node without a daemon, and from
# the disk alone. Without a daemon, the tool must fail at once. Host names that contain invalid
# UTF-8 or escape sequences must be printed as valid text.
# See tests/CASES 24 and 28.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 3
LAB_HOST[1]=$'b\xfcro'
LAB_HOST[2]=$'\e[31ma' # a terminal would obey
lab_target
lab_nodes 1 2 3
must 8 "a first leader" lab_find_leader
leader=$LAB_LEADER

for i in 1 2 3; do
	must 3 "node $i knows the leader" lab_knows_leader $i "$leader"
	expect_exit 0 tool $i leader "$LAB_VOLUME"
	grep -q "\b$leader\b" "$LAB/out" || lab_fail "node $i does not name node $leader: $(cat "$LAB/out")"
	expect_exit 0 tool $i status
	grep -q "$LAB_VOLUME" "$LAB/out" || lab_fail "status of node $i: $(cat "$LAB/out")"
	expect_exit 0 tool $i --json status
	grep -q '"schema": *1' "$LAB/out" || lab_fail "no schema in JSON"
done
expect_exit 0 tool "$leader" is-leader "$LAB_VOLUME"
expect_exit 1 tool $((leader % 3 + 1)) is-leader "$LAB_VOLUME"
expect_exit 105 tool 1 leader no-such-volume

for words in status nodes metrics "slots $LAB_AREA" "history $LAB_AREA" "timeline --svg - $LAB_AREA"; do
	# shellcheck disable=SC2086 # a command and its arguments
	expect_exit 0 tool 2 --json $words
	iconv -f UTF-8 -t UTF-8 "$LAB/out" >/dev/null || lab_fail "not UTF-8: $words"
	[[ $words != [sn]* ]] || grep -q '"b?ro"' "$LAB/out" || lab_fail "no word of the host: $words"
done
for words in "leader $LAB_VOLUME" status nodes "slots $LAB_AREA" "history $LAB_AREA" "timeline $LAB_AREA" \
	"dump $LAB_AREA"; do
	# shellcheck disable=SC2086 # a command and its arguments
	expect_exit 0 tool 1 $words
	! grep -q $'\e' "$LAB/out" || lab_fail "a terminal obeys the name of a host: $words"
done
iconv -f UTF-8 -t UTF-8 "$LAB/node1.log" >/dev/null || lab_fail "not UTF-8: the log"

lab_stop_node $((leader % 3 + 1))
expect_exit 69 tool $((leader % 3 + 1)) leader "$LAB_VOLUME"

disk() {
	"$LAB_BIN/ringfence" "$@"
}
expect_exit 0 disk dump "$LAB_AREA"
expect_exit 0 disk dump --record claims "$LAB_AREA"
grep -q "\b$leader\b" "$LAB/out" || lab_fail "the disk does not name node $leader: $(cat "$LAB/out")"
expect_exit 0 disk slots "$LAB_AREA"
expect_exit 0 disk verify "$LAB_AREA"
