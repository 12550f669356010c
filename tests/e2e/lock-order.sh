#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the programs of two hosts get a lock in order of arrival, although the wall clocks differ and step.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"

clockshift=$LAB_BUILD/lib/rf-clockshift.so
[ -f "$clockshift" ] || lab_skip "needs $clockshift; run make tests"

has_conflicts() { [ "$(cat "$LAB"/node[12].log | grep -c ' lock-conflict ')" -ge "$1" ]; }

lab_require_built rf-lock-client
lab_begin_pool 2 --lease 5s --in-flight 5s --suspect 2s --isolation 4s
for i in 1 2; do
	LAB_UNDER="env LD_PRELOAD=$clockshift RF_CLOCKSHIFT=$LAB/ahead$i" lab_start_pool $i
done
client_start holder 1
client_expect holder "set turns $EXCLUSIVE"

# Each waiter is written as NODE:AHEAD, where the clock of the node AHEAD is one hour ahead at its arrival.
waiters=()
for waiter in 2:2 1:2 1:1 1:2 2:1 2:2 1:2 2:1; do
	rm -f "$LAB"/ahead?
	touch "$LAB/ahead${waiter#*:}"
	tool "${waiter%:*}" lock -w 90 "$LAB_POOL" turns -- sh -c "echo ${#waiters[@]} >>$LAB/order" &
	waiters+=($!)
	must 30 "the program waits" has_conflicts ${#waiters[@]}
	# The place needs one read and one write, and each of these locks needs more.
	for _ in 1 2 3; do expect_exit 0 tool "${waiter%:*}" lock -w 60 "$LAB_POOL" other -- true; done
done
client_expect holder "set turns 0"
for pid in "${waiters[@]}"; do expect_exit 0 wait "$pid"; done
expect "the order is: $(xargs <"$LAB/order")" [ "$(xargs <"$LAB/order")" = "0 1 2 3 4 5 6 7" ]
