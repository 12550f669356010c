#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Demonstrates a limitation of the gate. A write that has passed the gate is delayed for longer
# than the lease and the grace period, which violates assumption A4 of the protocol. The write
# reaches the disk after another node has taken over, although the writer receives an error. The
# test counts such writes on the medium and reports them as a known limitation.
# See tests/CASES 7.
. "$(dirname "$0")/../../lib/lab.sh"

lab_begin 3
lab_start_workload
old=$LAB_LEADER
epoch=$(lab_epoch "$old")
lab_path_stall "$old"
mark=$(lab_mark)
must 6 "another node writes" lab_wrote_since "$mark"
say "stalled node $old: $LAB_GAP"
lab_path_resume "$old"
must 5 "the stalled node's gate has drained" vm_run "$old" 10 'dmsetup status vol0 | grep -Eq "in_flight=0 "'
lab_stop_writers
lab_expect_only_stale_epoch "$old" "$epoch"
[ "$(lab_count stale_landed)" -le 1 ] || lab_fail "one writer had more than one write on its way"
say "# $(lab_count stale_landed) write of epoch $epoch landed after the takeover: it had passed the gate before"
say "# a gate at the host cannot take it back: the grace period must be longer than drivers retry"
