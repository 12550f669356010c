#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Two hosts fence each other, one after the other and simultaneously. Exactly one must survive (rules
# FENCED_CALLER and FENCE_RACE). ROUNDS sets the number of simultaneous attempts.
. "$(dirname "$0")/../lib/lab.sh"

lab_needs strace
LAB_FENCE=expiry
LAB_HOST=(- alpha beta gamma)
lab_begin 3 --quorum survivors
if [ "${DISKS:-3}" = 3 ]; then
	disks=()
	for name in first second third; do
		lab_disk $name 8
		disks+=("$LAB_DEV")
	done
	lab_format "${disks[@]}" --reserve whole --quorum survivors
	LAB_AREA=$(IFS=, && echo "${disks[*]}")
	LAB_DATA=
fi
IFS=, read -ra disks <<<"$LAB_AREA"
declare -A attempt

# fence CALLER NODE [WRAPPER...]
fence() { "${@:3}" "$LAB_BIN/ringfence" fence --config "$LAB/node$1.conf" --wait "$2"; }
# with_writes FAULT COMMAND...: apply a fault of strace to the disk writes of the command.
with_writes() { strace -f -o /dev/null -e "inject=pwrite64,pwritev2:$1" "${@:2}"; }
has_joined() { tool "$1" --json status | json_true '.areas[0].joined'; }
has_no_request() { rf --json slots --node "$1" "${disks[@]}" | json_true '.slots[0].order == "none"'; }
restart() {
	[ -z "${LAB_DAEMON[$1]-}" ] || lab_stop_node "$1"
	lab_node "$1"
	must 10 "node $1 joins" has_joined "$1"
}
# begin CALLER NODE [WRAPPER...]: fence in the background.
begin() {
	fence "$@" >"$LAB/attempt$1" 2>&1 &
	attempt[$1]=$!
}
expect_one_survivor() {
	local first winner
	wait "${attempt[1]}"
	first=$?
	wait "${attempt[2]}"
	case $first,$? in
	0,107) winner=1 ;;
	107,0) winner=2 ;;
	*) lab_fail "not exactly one winner: $(cat "$LAB"/attempt?)" ;;
	esac
	expect "the winner has a stop request" has_no_request $winner
	must 10 "the winner leads" lab_is_leader $winner
	say "node $winner won, and $(grep -l 'about to fence' "$LAB"/attempt? | wc -l) hosts waited"
	restart $((3 - winner))
}

restart 1
restart 2

# A fenced host stays fenced until its daemon restarts. With DEVICE, its name identifies it.
expect_exit 0 fence 2 1
expect_exit 107 fence 1 2
expect_output 'has itself been fenced'
expect_exit 107 unshare --uts sh -c 'hostname alpha && exec "$@"' - "$LAB_BIN/ringfence" fence beta "${disks[@]}"
expect_exit 0 rf unfence 1 "${disks[@]}"
expect_exit 107 fence 1 2
restart 1

# The same applies to a host whose daemon had already left.
lab_stop_node 1
expect_exit 0 fence 2 1
expect_exit 107 fence 1 2
expect "the survivor has a stop request" has_no_request 2
restart 1

# Slow writes make each host see the announcement of the other.
for i in 1 2; do begin $i $((3 - i)) with_writes delay_enter=500ms; done
expect_one_survivor
expect "the attempts did not overlap" grep -q 'about to fence' "$LAB"/attempt?

for ((round = 0; round < ${ROUNDS:-2}; round++)); do
	for i in $((round % 2 + 1)) $((2 - round % 2)); do
		begin $i $((3 - i)) with_writes "delay_enter=$((RANDOM % 20000 + 1))"
	done
	expect_one_survivor
done

# A command that dies after its announcement stops no node, and only delays the other host.
expect_exit 112 fence 2 1 with_writes "error=EIO:signal=KILL:when=$((${#disks[@]} + 1))"
expect "an announcement counts as a request" has_no_request 1
expect_exit 0 rf verify "${disks[@]}"
expect_exit 124 rf fence --config "$LAB/node1.conf" --wait --timeout 200ms 2
expect_exit 0 fence 1 2
expect_output 'Node 2 is about to fence this host'
restart 2

# Two hosts can fence the same third host simultaneously.
for ((round = 0; round < ${ROUNDS:-2}; round++)); do
	restart 3
	for i in 1 2; do begin $i 3 with_writes "delay_enter=$((RANDOM % 2000 + 1))"; done
	for i in 1 2; do
		wait "${attempt[$i]}" || lab_fail "node $i failed to fence node 3: $(cat "$LAB/attempt$i")"
	done
done
say "exactly one host survived each race"
