#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Pauses the leader's VM and resumes it after another node has taken over. The gate cannot
# detect that its clock was stopped, so it passes writes until it next reads the claim region.
# The test counts these writes on the medium and reports them as a known limitation. The gate
# must then close by itself, and no other data may be lost.
# See tests/CASES 6.
. "$(dirname "$0")/../../lib/lab.sh"

shut_itself() {
	vm_run "$1" 10 'dmsetup status vol0 | grep -Eq "state=(shut|draining|closed)"'
}

lab_begin 3
lab_start_workload --stale
old=$LAB_LEADER
epoch=$(lab_epoch "$old")
mark=$(lab_mark)
lab_freeze "$old"
must 6 "another node writes" lab_wrote_since "$mark"
say "frozen node $old: $LAB_GAP"
lab_thaw "$old"
must 6 "the frozen machine's gate shuts by itself" shut_itself "$old"
must 6 "its daemon learns that it lost" lab_is_not_leader "$old"
must 5 "the new leader goes on" lab_find_other_leader "$old"

lab_stop_writers
lab_expect_only_stale_epoch "$old" "$epoch"
say "# $(lab_count stale_landed) writes of the frozen machine landed after the takeover, until its next claim read"
say "# a gate at the host cannot prevent these: such machines need a fence at the target"
