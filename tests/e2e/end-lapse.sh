#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a leader whose quorum disk fails or hangs stops in order while its data device works
# (rule STOP_LAPSE), also if a program ignores SIGTERM.
. "$(dirname "$0")/../lib/lab.sh"
lab_use ending
lab_needs mkfs.ext4 nsenter

LAB_FENCE=expiry
lab_conf_more() {
	printf '[hooks]\ndir = %s\n' "$LAB/hooks"
}

lab_begin 1 --quorum survivors --reserve whole --lease 15s --in-flight 15s --suspect 1s --isolation 2s
lab_path 1
lab_disk data 16
LAB_DEVICE[1]=$LAB_DEV
expect_exit 0 mkfs.ext4 -q "$LAB_DEV"
ending_install_hooks "$LAB_DISKS/data"
lab_node 1

lead() {
	must 60 "the node leads" lab_is_leader 1
	epoch=$(lab_epoch 1)
	ending_start_program 1
}

say "The quorum disk rejects writes."
lead
lab_path_fail 1 write
ending_expect_orderly "$epoch"
lab_path_repair 1

say "The quorum disk hangs, and a second program does not stop."
lead
(ending_enter 1 "$LAB_BIN/ringfence" --socket "$(lab_socket 1)" run "$LAB_VOLUME" -- \
	sh -c "trap '' TERM; touch $LAB/ignores; while :; do sleep 0.1; done") 2>>"$LAB/run.log" &
LAB_PIDS+=($!)
must 30 "the second program runs" test -e "$LAB/ignores"
lab_path_stall 1
ending_expect_orderly "$epoch"
lab_path_resume 1
expect "the kill is logged" lab_has_logged 1 "unclean-stop .*epoch=$epoch .*lease was about to end"
expect "no writeback has failed" eval '! lab_has_logged 1 writeback-failed'

say "The guard hangs before the quorum disk fails."
lead
forker=$(pgrep -x -P "${LAB_DAEMON[1]}" ringfence-fork)
lab_suspend_process "$(pgrep -x -P "$forker" ringfence-cache)"
lab_path_fail 1 write
ending_expect_orderly "$epoch"
