#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the standby of a volume distinguishes a lost reservation from separate reservations
# (rule SAME_POINT).
. "$(dirname "$0")/../lib/lab.sh"
lab_use array

lab_begin 2 --quorum survivors
lab_use_array 1 2
lab_array separate 1 data
lab_array separate 2 data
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
lab_array share "$standby" data "$leader"
must 30 "node $standby can take over" lab_status_is "$leader" ".volumes[0].standby == $standby"
must 30 "the fault clears" lab_status_is "$standby" "$FAULT | not"

say "The array loses the reservation, and the leader fails before it notices that."
lab_array separate "$standby" data
lab_await_key_reads "$standby" 7
lab_kill_with_holder "$leader"
must 30 "the standby takes over" lab_is_leader "$standby"
