#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Stalls the leader's path to the disk for 0.5, 0.8 and 3 times the lease. A stall shorter than
# the lease must cause no failover, and the daemon must warn about the small margin. In a longer
# stall, the gate must close before another node takes over, and the daemon must still respond.
# See tests/CASES 4 and 5.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 3
for i in 1 2 3; do
	lab_path $i
done
lab_target
lab_start_workload
leader=$LAB_LEADER

lab_path_stall_for "$leader" 500
never 1 "half a lease without disk ended a leadership" lab_is_not_leader "$leader"
# The warning needs a renewal of 0.67 leases, which can start a heartbeat (0.1) into the stall.
lab_path_stall_for "$leader" 800
never 1 "0.8 leases without disk ended a leadership" lab_is_not_leader "$leader"
must 30 "the leader warns about the margin" lab_has_logged "$leader" ' (margin|disk-slow|renew-late) '

lab_path_stall "$leader"
mark=$(lab_mark)
must 2 "status answers while the disk hangs" tool "$leader" status
must 6 "another node writes" lab_wrote_since "$mark"
say "stalled node $leader: $LAB_GAP"
lab_path_resume_late "$leader"
must 5 "the stalled node knows" lab_has_logged "$leader" ' (superseded|losing|lease-held) '
lab_check

# A disk that hangs permanently must not delay the shutdown of the leader or of a follower.
for i in 1 2 3; do
	lab_path_stall $i
	lab_signal TERM $i >/dev/null
done
for i in 1 2 3; do
	must 8 "the daemon of node $i ends while its disk hangs" lab_has_daemon_exited $i
	lab_path_resume $i
done
