#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Writes records that have a valid checksum but a counter that is out of range. No node may
# lead, and verify must report the cause. repair must restore usable counters and preserve the
# committed state.
. "$(dirname "$0")/../lib/lab.sh"
lab_use seed

export LAB_FENCE=expiry
lab_begin 1 --quorum survivors
last=$((1 << 62))
# damaged KIND WORDS FIELD=VALUE...: that one record, while nobody runs, and what is said.
damaged() {
	local kind=$1 words=$2
	shift 2
	lab_kill_with_holder 1
	seed "$LAB_AREA" "$kind" 0 "$@"
	expect_exit 1 rf verify "$LAB_AREA"
	expect_output "$words.* is out of range \($last\)"
	expect_output 'repair --all-stopped'
}
mended() {
	[ -z "${LAB_DAEMON[1]:-}" ] || lab_kill_with_holder 1
	expect_exit 0 rf repair --yes --all-stopped "$LAB_AREA"
	expect_exit 0 rf verify "$LAB_AREA"
	lab_nodes 1
	must 10 "node 1 leads after $1" lab_is_leader 1
	[ "$(tool 1 state get "$LAB_VOLUME")" = "$2" ] || lab_fail "after $1 the state is not $2"
}

lab_nodes 1
must 8 "node 1 leads" lab_is_leader 1
echo one | tool 1 state put "$LAB_VOLUME" || lab_fail "state put"

damaged epoch 'epoch of volume 0.*record.s epoch' 0 epoch=$last
lab_nodes 1
must 8 "node 1 joins" lab_has_logged 1 ' joined .*generation=2'
must 20 "the log says why nobody leads" lab_has_logged 1 'damaged .*out-of-range epoch counter'
expect "no epoch comes after the last one" lab_is_not_leader 1
mended "the last epoch in the sector" one

# The last but one is decided, so the last one can be claimed, once.
damaged ballot 'ballot of node 1.*record.s instance' 1 instance=$last mbal=257 \
	bal=0 value_node=0 value_incarnation=0
lab_nodes 1
must 10 "node 1 leads in the last epoch" lab_is_leader 1
echo two | tool 1 state put "$LAB_VOLUME" || lab_fail "state put"
mended "the last epoch in a ballot" two

damaged slot 'slot of node 1.*record.s sequence' 1 seq=$last
mended "the last sequence in a slot" two

damaged history 'history 0.*record.s epoch' 0 epoch=$last owner=1 incarnation=7 host=old
mended "the last epoch in the history" two
