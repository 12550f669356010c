#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the standby of a volume distinguishes a lost reservation from separate reservations
# (rule SAME_POINT). The fencer of pool_fencer.c replaces the reservation driver.
. "$(dirname "$0")/../lib/lab.sh"

# has_missed NODE COUNT: succeed if at least COUNT status replies on the node have shown no reservation.
has_missed() {
	[ "$(grep -c '^epoch=0 ' "$LAB_DATA.status$1")" -ge "$2" ]
}

# show_reservation LEADER STANDBY: let the array show the leader's reservation until the standby has seen it.
show_reservation() {
	tool "$1" --json status | jq '.volumes[0].epoch' >"$LAB_DATA.holder"
	must 30 "node $2 can take over" lab_status_is "$1" ".volumes[0].standby == $2"
	: >"$LAB_DATA.status$2"
	must 30 "node $2 sees the reservation" grep -q '^epoch=[1-9]' "$LAB_DATA.status$2"
}

lab_begin 2 --quorum survivors
lab_use_test_fencer 1 2
lab_nodes 1 2
must 30 "a node leads" lab_find_other_leader 0
leader=$LAB_LEADER
standby=$((3 - leader))
FAULT='.volumes[0].trouble_cause == "unsafe-fence"'

say "The standby has never seen the reservation, so the hosts do not share their reservations."
must 30 "the standby reports the fault" lab_status_is "$standby" "$FAULT"
# The status shows a fault at once, but the daemon logs it from a timer (fault_notify.c).
must 30 "the fault names the leader" lab_has_logged "$standby" "reservation of node $leader is not visible"
must 30 "the leader has no standby" lab_status_is "$leader" '.volumes[0].standby == null'
show_reservation "$leader" "$standby"
must 30 "the fault clears" lab_status_is "$standby" "$FAULT | not"

say "The array loses the reservation, and the leader fails before it notices that."
rm "$LAB_DATA.holder"
must 30 "the standby misses the reservation" has_missed "$standby" 5
lab_kill_with_holder "$leader"
must 30 "the standby takes over" lab_is_leader "$standby"
