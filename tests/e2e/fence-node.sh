#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that `ringfence fence` stops a node through the quorum disk without contacting a
# daemon. The command may report success only after it has verified the stop. A stop request
# must remain in effect until the node has complied.
# See tests/CASES 1, 2 and 18.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 3
lab_target
lab_nodes 1 2 3
must 8 "a first leader" lab_find_leader
victim=$LAB_LEADER

# An order is for one incarnation: the next one is not under it. A node that was killed
# stands as joined in its slot, and is said to be silent.
slots() {
	rf slots "$LAB_AREA" | grep -E "^ *$1 "
}
other=$((victim % 3 + 1))
expect "the volume is named: $(slots "$victim")" eval 'slots "$victim" | grep -q " 0:$LAB_VOLUME "'
lab_kill_with_holder $other
must 5 "a killed node is silent" eval 'tool "$victim" nodes | grep -Eq "^ *$other .* joined,silent "'
expect_exit 112 rf fence $other "$LAB_AREA"
expect "an order stands: $(slots $other)" eval 'slots $other | grep -Eq "joined .* stop *$"'
lab_node $other
must 8 "node $other is back" eval 'tool "$victim" nodes | grep -Eq "^ *$other .* joined "'
must 8 "the order has lapsed" eval 'slots $other | grep -Eq "joined .* none *$"'

# Nobody's word but the disk's: no socket, no configuration.
expect_exit 105 rf fence 4 "$LAB_AREA"
expect_exit 105 rf fence no-such-host "$LAB_AREA"
expect_exit 107 rf confirm-fenced "$victim" "$LAB_AREA"
expect_exit 1 rf confirm-fenced --force "$victim" "$LAB_AREA"
expect_output 'is still running'
expect_exit 0 rf --json fence "$victim" --wait "$LAB_AREA"
expect_output '"way": "answered"'
expect_output '"verified": true'
must 30 "the node logs the stop request" lab_has_logged "$victim" ' stop-ordered '
must 5 "another node leads" lab_find_other_leader "$victim"
never 1 "a node that was told to stop leads" lab_is_leader "$victim"
# Once more: there is nothing left to do, and it says the same.
expect_exit 0 rf --json fence "$victim" --wait "$LAB_AREA"
expect_output '"order_sequence": null'
expect_exit 0 rf unfence "$victim" "$LAB_AREA"
expect_output 'until you restart ringfenced'
expect_exit 0 rf --json slots "$LAB_AREA"
! grep -q '"order": "stop"' "$LAB/out" || lab_fail "an order still stands"
lab_stop_node "$victim"
lab_node "$victim"

# A stopped process cannot answer. Without --wait nothing is claimed; the order cannot
# be taken back; when its slot has rested for long enough its leases are over, and by then
# another node has shut it out at the target.
must 8 "a leader" lab_find_leader
victim=$LAB_LEADER
lab_signal STOP "$victim" >"$LAB/mark"
expect_exit 112 rf fence "$victim" "$LAB_AREA"
expect_exit 107 rf unfence "$victim" "$LAB_AREA"
expect_output 'cannot be withdrawn'
expect_exit 124 rf fence "$victim" --wait --timeout 100ms "$LAB_AREA"
expect_exit 0 rf --json fence "$victim" --wait "$LAB_AREA"
expect_output '"way": "aborted"'
expect_output '"proof": "aborted"'
expect_exit 0 rf confirm-fenced --force "$victim" "$LAB_AREA"
expect_output 'not verified'
lines=$(lab_count_log_lines "$victim")
kill -CONT "${LAB_DAEMON[$victim]}"
must 5 "it obeys when it wakes up" lab_has_logged_since "$victim" "$lines" ' stop-ordered '
! lab_has_logged_since "$victim" "$lines" ' opened ' || lab_fail "it opened its gate after it was fenced"

# CASES 18: a victim that is killed and is back at once.
must 8 "a leader" lab_find_other_leader "$victim"
victim=$LAB_LEADER
lab_kill_with_holder "$victim"
rf --json fence "$victim" --wait "$LAB_AREA" >"$LAB/fenced" 2>"$LAB/fenced.log" &
fencing=$!
lines=$(lab_count_log_lines "$victim")
lab_node "$victim"
wait $fencing || lab_fail "fence: $(cat "$LAB/fenced" "$LAB/fenced.log")"
grep -Eq '"way": "(expired|aborted)"' "$LAB/fenced" || lab_fail "fenced how? $(cat "$LAB/fenced")"
waited=$(sed -n 's/.*"waited_ms": \([0-9]*\).*/\1/p' "$LAB/fenced")
[ "$waited" -ge 1715 ] || lab_fail "its next incarnation shortened the wait to $waited ms"

# A node that left cleanly needs no order.
must 8 "it is back" lab_has_logged_since "$victim" "$lines" ' joined '
lab_stop_node "$victim"
expect_exit 0 rf --json fence "$victim" --wait "$LAB_AREA"
expect_output '"way": "left"'
expect_exit 0 rf verify "$LAB_AREA"
