#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs a daemon whose socket is on a small tmpfs without free inodes or space. The daemon must
# report the fault, still lead, and save its epochs when there is space again.
. "$(dirname "$0")/../lib/lab.sh"
. "$(dirname "$0")/../lib/protection.sh"

lab_socket() { say "$LAB/run$1/socket"; }
unmount_run() { umount --lazy "$LAB/run1"; }
use_all_inodes() { touch "$LAB/run1/fill"{1..32} 2>/dev/null; }
has_saved_epoch() { grep -Eqx "000 0*$(lab_epoch 1)" "$LAB/run1/epochs-"*; }
lists_both_faults() {
	tool 1 doctor --config "$LAB/node1.conf" >"$LAB/doctor"
	grep -q inodes "$LAB/doctor" && grep -q '.helper-died. is also' "$LAB/doctor"
}

lab_require_programs jq
lab_begin 2 --quorum survivors --heartbeat 400ms --suspect 5s --isolation 60s --lease 60s --in-flight 60s
lab_target
mkdir "$LAB/run1" "$LAB/run2"
mount -t tmpfs -o size=64k,nr_inodes=32,mode=755 none "$LAB/run1" || lab_skip "cannot mount a tmpfs"
lab_on_exit unmount_run

# systemd would not start the daemon again after the exit status for a configuration error.
use_all_inodes
lab_node 1
must 30 "the daemon exits without a socket" lab_has_daemon_exited 1
wait "${LAB_DAEMON[1]}"
expect "the failure is temporary" test $? = 75
expect "the log names the cause" lab_has_logged 1 'control socket .*No space left on device'
rm "$LAB/run1/fill"*

head -c 64k /dev/zero >"$LAB/run1/fill"
lab_node 1
must 30 "node 1 leads" lab_is_leader 1
lab_node 2
await_protection_cause run-full
rm "$LAB/run1/fill"
await_protection_cause none
must 30 "the epoch is saved" has_saved_epoch

use_all_inodes
await_protection_cause run-full
expect_exit 0 tool 1 handover "$LAB_VOLUME" --to 2
kill -KILL "$(pgrep -x -P "${LAB_DAEMON[1]}" ringfence-conf)"
must 30 "doctor lists every fault" lists_both_faults
say "run-full: the fault is reported, and the daemon keeps working"
