#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Suspends a daemon while its application continues to write. A fence at the storage does not
# expire with the lease, so elapsed time does not prove that the writes have stopped. `fence
# --wait` and the Pacemaker agent must succeed only after a later leader has fenced the old one
# at the storage.
# See tests/CASES 1 and 6.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 2 --quorum survivors
lab_target
last_write() {
	"$LAB_BIN/rf-gap" --last "$LAB"/write1.log
}
writes_on() {
	[ "$(last_write)" -gt "$1" ]
}

lab_nodes 1
lab_writer 1 --stale
must 10 "node 1 leads" lab_is_leader 1
must 3 "it writes" lab_wrote
lab_signal STOP 1 >/dev/null

# Nobody takes over: the leases run out, and the application does not know of them.
expect_exit 112 rf --json fence 1 --wait --timeout 4 "$LAB_AREA"
expect_output '"way": "unverified"'
expect_output '"verified": false'
expect_output 'vol0'
expect_output 'confirm-fenced 1'
must 2 "the application writes all that time" writes_on "$(lab_mark)"

# A second node takes over at the target: that is the proof, and it is true.
lab_node 2
expect_exit 0 rf --json fence 1 --wait --timeout 20 "$LAB_AREA"
mark=$(lab_mark)
expect "the server had not yet switched to epoch 2 at the reply" grep -q '^rf-served-1 0*2 ' "$LAB"/target/*.served
expect_output '"way": "aborted"'
must 30 "node 2 logs the abort" lab_has_logged 2 ' out .*way=aborted'
never 1 "an application wrote after its node was reported fenced" writes_on "$mark"
expect "it tried to" lab_is_running "${LAB_WRITER[1]}"
lab_signal CONT 1 >/dev/null
must 5 "the daemon obeys when it wakes up" lab_has_logged 1 ' stop-ordered '
lab_check

# With fence = expiry nothing refuses a write: another leader proves nothing, either.
lab_stop_node 1
lab_stop_node 2
LAB_FENCE=expiry
rm "$LAB"/node?.conf
lab_node 1
must 10 "node 1 leads by expiry" lab_is_leader 1
lab_signal STOP 1 >/dev/null
lab_node 2
must 15 "node 2 takes over" lab_is_leader 2
expect_exit 112 rf fence 1 --wait --timeout 4 "$LAB_AREA"
expect_output 'vol0: Node 1 \(fence: expiry\) may still be writing. .* does not refuse stale writes'
kill -CONT "${LAB_DAEMON[1]}"
