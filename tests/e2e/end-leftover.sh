#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a host repeats the cleanup of an epoch until nothing is left, and that it names the
# leftover and does not lead until then (rule END_CLEAN).
. "$(dirname "$0")/../lib/lab.sh"
lab_use restart ending
lab_needs mkfs.ext4 nsenter fsfreeze

LAB_FENCE=expiry
LAB_CGROUP_OPTIONS=$(lab_cgroup_options)
lab_conf_more() {
	printf '[hooks]\ndir = %s\n' "$LAB/hooks"
}

lab_begin 1 --quorum survivors --reserve whole --lease 10s --in-flight 10s --heartbeat 100ms --suspect 250ms
lab_disk data 16
LAB_DEVICE[1]=$LAB_DEV
expect_exit 0 mkfs.ext4 -q "$LAB_DEV"
ending_install_hooks "$LAB_DISKS/data"
lab_node 1

lead() {
	must 60 "the node leads" lab_is_leader 1
	epoch=$(lab_epoch 1)
}

has_repeated_demote() {
	[ "$(grep -cx "demote $epoch" "$LAB/events")" -ge "$1" ]
}

status_shows() {
	tool 1 status 2>&1 | tr -s '\n ' ' ' | grep -q "$1"
}

# expect_blocked TEXT: the status must name the leftover, and the hook must repeat without a new epoch.
expect_blocked() {
	must 30 "the status names the leftover" status_shows "end of epoch $epoch waits for .*$1"
	must 30 "demote is repeated" has_repeated_demote $(($(grep -cx "demote $epoch" "$LAB/events") + 1))
	expect "the node has not campaigned" [ "$(lab_epoch 1)" = "$epoch" ]
}

say "The demote hook fails, also after a restart."
lead
touch "$LAB/demote-fails"
tool 1 resign "$LAB_VOLUME"
expect_blocked "demote has exited with 3"
restart_daemon USR2 1
expect_blocked "demote has exited with 3"
rm "$LAB/demote-fails"

say "The demote hook succeeds, but leaves the mount."
lead
expect "the fault has cleared" eval "! status_shows 'end of epoch'"
touch "$LAB/demote-forgets"
tool 1 resign "$LAB_VOLUME"
expect_blocked "the mount $LAB/mnt"
rm "$LAB/demote-forgets"

say "A frozen filesystem does not stall the stop."
lead
ending_start_program 1
expect_exit 0 eval "(ending_enter 1 fsfreeze --freeze $LAB/mnt)"
expect_exit 0 tool 1 resign "$LAB_VOLUME"
ending_expect_orderly "$epoch"

say "A freeze begins while a program stops."
lead
(ending_enter 1 "$LAB_BIN/ringfence" --socket "$(lab_socket 1)" run "$LAB_VOLUME" -- sh -c "
	trap 'fsfreeze --freeze $LAB/mnt; echo after-freeze >>$LAB/mnt/file; exit' TERM
	touch $LAB/freezes; while :; do sleep 0.1; done") &
LAB_PIDS+=($!)
must 30 "the program runs" test -e "$LAB/freezes"
expect_exit 0 tool 1 resign "$LAB_VOLUME"
expect "its last line is on the medium" grep -qa after-freeze "$LAB/at-demote"

say "A worker survives both processes of \`ringfence run\`."
lead
(ending_enter 1 "$LAB_BIN/ringfence" --socket "$(lab_socket 1)" run "$LAB_VOLUME" -- \
	sh -c "sleep 1000 & echo \$! >$LAB/worker; wait") &
run=$!
LAB_PIDS+=("$run")
must 30 "the worker runs" test -s "$LAB/worker"
worker=$(<"$LAB/worker")
LAB_PIDS+=("$worker")
lab_suspend_process "$run"
kill -KILL "$(pgrep -P "$run")" "$run"
wait "$run" 2>/dev/null
expect "the worker has survived" kill -0 "$worker"
expect_exit 0 tool 1 resign "$LAB_VOLUME"
must 10 "the worker is killed" lab_has_exited "$worker"
lead

say "The record of a stop does not apply to a new area."
lab_stop_node 1
for round in first second; do
	expect_exit 0 rf wipe --yes --force "$LAB_AREA"
	lab_format "$LAB_AREA" --quorum survivors --reserve whole --lease 10s --in-flight 10s --heartbeat 100ms --suspect 250ms
	lab_node 1
	lead
	expect "the $round area has no result of a stop" eval "readlink '$(lab_socket 1).guards/$LAB_VOLUME.epoch' | grep -q ' 0:'"
	lab_stop_node 1
done
