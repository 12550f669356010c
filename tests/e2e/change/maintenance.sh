#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that `maintenance on` and `maintenance off` never report success for a setting that a
# concurrent `ringfence change` undoes.
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/change/fixture.sh
. "$(dirname "$0")/fixture.sh"

LAB_FENCE=expiry
lab_needs jq strace

turn_on=(maintenance on --for 1h --reason test)
maintenance_is() { [ "$(rf --json maintenance status "$LAB_AREA" | jq '.areas[0].maintenance')" = "$1" ]; }

# Starts a change and stops it after it has copied the area. The stopped daemon keeps it waiting.
pause_change() {
	lab_signal STOP 2 >/dev/null
	change_begin --history "$1"
	must 10 "the change has copied the area" grep -q "Waiting for the nodes to accept" "$LAB/change.out"
	kill -STOP "$CHANGE"
	lab_signal CONT 2 >/dev/null
}

finish_change() {
	kill -CONT "$CHANGE"
	wait "$CHANGE" || lab_fail "the change failed: $(cat "$LAB/change.out")"
}

lab_begin 2 --quorum survivors --lease 2s --in-flight 2s
lab_nodes 1 2
must 10 "a node leads" lab_find_leader
must 10 "node 2 has joined" node_is 2 true

pause_change 8
expect_exit 75 rf "${turn_on[@]}" "$LAB_AREA"
expect_output "is being changed"
expect "status works during a change" maintenance_is false
finish_change
expect_exit 0 rf "${turn_on[@]}" "$LAB_AREA"

# The change begins after the first check of the command and before its first write.
strace -f -o "$LAB/trace" -e trace=pwrite64,pwritev2 -e inject=pwrite64,pwritev2:delay_enter=1500000:when=1 \
	"$LAB_BIN/ringfence" maintenance off "$LAB_AREA" >"$LAB/off.out" 2>&1 &
off=$!
LAB_PIDS+=("$off")
must 10 "the command is about to write" grep -q pwrite "$LAB/trace"
pause_change 9
wait $off
status=$?
finish_change
[ $status = 75 ] || expect "exit status $status, but the maintenance is on: $(cat "$LAB/off.out")" maintenance_is false
expect_exit 0 rf maintenance off "$LAB_AREA"
expect "the maintenance is over" maintenance_is false
say "maintenance: refused before and after its writes while a change is in progress (exit status $status)"
