#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a hung LUN no longer delays the release of a lock when it has left the pool (rule LOCK_WRITEBACK).
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"
lab_use restart

lab_begin_pool 2 --lease 10s --in-flight 10s --suspect 5s --isolation 10s
lab_disk good 8
LAB_DATA=$LAB_DEV
lab_disk hung 8
lab_path 1 hung
hung=${LAB_PATH_DEV[1]}
unset 'LAB_PATH_DEV[1]'
lab_exclude_udev "$hung"
LAB_DATA=$LAB_DATA,$hung lab_conf 1 >"$LAB/node1.conf"
lab_start_pool 1 2
sleep infinity 3<"$hung" & # The last close would write the page.
LAB_PIDS+=($!)

say "One holder is killed while the LUN hangs with its write, and another keeps running."
for client in killed running; do
	client_start $client 1
	client_expect $client "set $client $EXCLUSIVE $BUFFERED"
done
printf data | dd of="$hung" conv=notrunc status=none
lab_path_stall 1
lab_on_exit lab_path_resume 1
client_kill killed
must 30 "the guard writes back" lab_status_is 1 'any(.processes[]; .state == "writes-back")'
expect_exit 1 tool 2 lock -w 1 pool0 killed true

say "Both locks move after the removal, and the lost write is reported."
sed -i "\\|^device = $hung\$|d" "$LAB/node1.conf"
restart_daemon USR2 1
expect_exit 0 tool 2 lock -w 30 pool0 killed true
client_expect running "set running 0" EREMOTEIO
client_expect running "set running 0"
expect_exit 0 tool 2 lock -n pool0 running true
expect "the host has lost its lease" lab_status_is 1 '.volumes[0].epoch == 1'
