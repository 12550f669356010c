#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Upgrades a cluster host by host from the latest release while the volume is written. That release
# formats the quorum area, and each daemon is stopped before the new one starts.
#
# In each mix of releases, every node leads once after a handover and must find the state that
# the previous leader committed. The nodes must detect a killed leader and comply with a stop
# request from the other release's tool. No datagram may be rejected for its key, authentication
# or format. Finally the test upgrades the NBD server and downgrades one host.
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/upgrade/mixed.sh
. "$LAB_ROOT/tests/e2e/upgrade/mixed.sh"

# is NODE old|new: from its next start on.
is() {
	LAB_PROGRAM[$1]=$LAB_BIN/ringfenced
	[ "$2" = new ] || LAB_PROGRAM[$1]=$old_bin/ringfenced
	release[$1]=$2
}

# run_as NODE old|new: restarts it in order.
run_as() {
	lab_stop_node "$1"
	is "$1" "$2"
	lab_node "$1"
	must 15 "node $1 joins as $2" joined "$1"
}

joined() {
	tool "$1" --json status | json_true '.volumes[0].role | . != "joining"' && tool "$1" leader "$LAB_VOLUME"
}

# Refused for anything but an incarnation that is not known yet, or a copy that came late.
refused() {
	tool "$1" --json status | jq '.daemon.rejected_by_reason | .key + .seal + .form + .magic + .area'
}

has_working_fence() {
	tool "$1" --json status | json_true '.volumes[0].trouble_cause != "fence"'
}

tool_of() {
	[ "$1" = old ] && echo "$old_bin/ringfence" || echo "$LAB_BIN/ringfence"
}

to() {
	local from=$LAB_LEADER
	[ "$from" = "$1" ] && return
	# A node ignores a release until it has received a heartbeat of the sender.
	must 5 "node $1 receives the heartbeats of node $from" lab_has_heard "$1" "$from"
	must 10 "node $1 reaches the NBD server" has_working_fence "$1"
	printf 'of %s' "$from" >"$LAB/state"
	must 5 "node $from (${release[$from]}) commits" tool "$from" state put "$LAB_VOLUME" "$LAB/state"
	must 15 "node $from hands over to $1" eval "lab_is_leader $1 || tool $from handover $LAB_VOLUME --to $1"
	must 5 "node $1 (${release[$1]}) leads" lab_is_leader "$1"
	LAB_LEADER=$1
	handovers=$((handovers + 1))
	must 5 "node $1 finds what node $from committed" \
		eval "tool $1 state get $LAB_VOLUME | cmp - $LAB/state"
}

missed() {
	local victim=$LAB_LEADER
	lab_kill_node "$victim"
	must 10 "somebody else writes after node $victim (${release[$victim]})" lab_wrote_since "$LAB_MARK"
	must 5 "a leader" lab_find_other_leader "$victim"
	lab_node "$victim"
	must 15 "node $victim is back" joined "$victim"
}

# fenced WHOSE: by the tool of that release.
fenced() {
	local victim=$((LAB_LEADER % 3 + 1))
	"$(tool_of "$1")" fence "$victim" --wait "$LAB_AREA" >"$LAB/out" 2>&1 ||
		lab_fail "node $victim (${release[$victim]}) does not obey the $1 tool: $(cat "$LAB/out")"
	lab_stop_node "$victim"
	lab_node "$victim"
	must 15 "node $victim is back" joined "$victim"
}

try() {
	local i
	must 10 "a leader" lab_find_leader
	for i in 1 2 3 1; do
		to "$i"
	done
	missed
	fenced old
	fenced new
	for i in 1 2 3; do
		to "$i"
		must 5 "the peers know node $i" eval "lab_has_heard $((i % 3 + 1)) $i && lab_has_heard $(((i + 1) % 3 + 1)) $i"
	done
	to 1
	for i in 1 2 3; do
		[ "$(refused "$i")" = 0 ] ||
			lab_fail "node $i (${release[$i]}) refuses datagrams: $(tool "$i" --json status | jq -c .daemon.rejected_by_reason)"
	done
	say "ok: ${release[*]}, target $target"
	mixtures=$((mixtures + 1))
}

build_old
lab_begin 3
release=()
mixtures=0 handovers=0 target=old
LAB_PLUGIN=$old_plugin
lab_target
for i in 1 2 3; do
	is $i old
done
lab_nodes 1 2 3
lab_writers
try
for i in 1 2 3; do
	run_as $i new
	try
done
lab_stop_process "$LAB_TARGET"
target=new LAB_PLUGIN=
lab_target
try
run_as 2 old
try
lab_check
say "check-upgrade: from=$commit mixtures=$mixtures handovers=$handovers $LAB_COUNTS"
