#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Cuts the leader off from the network while a third node is suspended, and then resumes that
# node on the other side. The leader must learn from the quorum disk that it is in the minority,
# and resign.
# See tests/CASES 21.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 3
lab_target
lab_start_workload --stale
leader=$LAB_LEADER
silent=$((leader % 3 + 1))
lab_signal STOP $silent >/dev/null
must 3 "the silent node is missed" lab_has_logged "$leader" " peer-lost node=$silent"
lab_hold_fault 0.8 # more than two suspect times: nobody looks at its slot any more
lab_cut "$leader"
mark=$(lab_mark)
lab_signal CONT $silent >/dev/null
must 6 "the side with the node that came back writes" lab_wrote_since "$mark"
say "$LAB_GAP"
must 30 "the leader logs that it is isolated" lab_has_logged "$leader" ' isolated '
lab_check
