#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks `handover` and `resign` when the old leader reads the next epoch before it has finished
# releasing its own. A blocked demote hook forces this order. Both commands must succeed and
# report the epoch in which the old leader led.
. "$(dirname "$0")/../lib/lab.sh"
lab_use restart

lab_conf_more() {
	restart_install_hook "$1"
}

# release_late FROM TO COMMAND [OPTION...]: run the command on node FROM, and block its demote hook
# until it has logged that node TO owns the next epoch.
release_late() {
	local from=$1 to=$2 command=$3 epoch client
	shift 3
	must 15 "node $to hears node $from" lab_has_heard "$to" "$from"
	must 15 "node $from hears node $to" lab_has_heard "$from" "$to"
	epoch=$(lab_epoch "$from")
	must 15 "the promote hook has run" grep -qs "^promote vol0 $epoch" "$LAB/events$from"
	touch "$LAB/demote-waits"
	tool "$from" --verbose "$command" vol0 --timeout 30s "$@" >"$LAB/reply" 2>&1 &
	client=$!
	LAB_PIDS+=("$client")
	must 20 "node $from reads the next epoch" \
		lab_has_logged "$from" " leader volume=vol0 node=$to epoch=$((epoch + 1)) "
	! lab_has_logged "$from" " closed volume=vol0 node=$from epoch=$epoch " ||
		lab_fail "node $from did not wait for its demote hook"
	rm "$LAB/demote-waits"
	wait "$client" || lab_fail "$command failed: $(cat "$LAB/reply")"
	expect "$command reports epoch $epoch: $(cat "$LAB/reply")" grep -qw "released epoch $epoch" "$LAB/reply"
}

lab_begin 2
lab_target
lab_nodes 1 2
must 15 "a node leads" lab_find_leader
first=$LAB_LEADER
second=$((3 - first))

release_late "$first" "$second" handover --to "$second"
expect "node $second leads when the handover returns" lab_is_leader "$second"
release_late "$second" "$first" resign
must 15 "node $first leads again" lab_is_leader "$first"
