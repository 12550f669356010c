#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a change of the devices waits for the orderly stop, and reports its failed writeback.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/unconfigured.sh"

LUN=/dev/disk/by-id/dm-uuid-mpath

unconfigured_begin
expect_exit 0 on a ringfence "${INIT[@]}" --fence expiry --profile san --yes
expect_exit 0 on b ringfence join a
lab_disk removed 16
truncate -s 16M "$LAB_DISKS/failing"
for host in a b; do map_lun $host removed "$LAB_DEV"; done
lab_path 1 failing
for host in a b; do map_lun $host failing "${LAB_PATH_DEV[1]}"; done
must 60 "host a leads" on a ringfence is-leader vol0
for name in removed failing; do expect_exit 0 on b ringfence change --device-add "$LUN-$name"; done

on a ringfence run vol0 -- sh -c "exec 7<>$LUN-failing; echo unsynced >&7
	trap 'sleep 2; touch $LAB/stopped; exit' TERM; touch $LAB/runs; while :; do sleep 0.2; done" &
LAB_PIDS+=($!)
must 30 "the program runs" test -e "$LAB/runs"
lab_path_fail 1 write
expect_exit 74 on b ringfence change --yes --device-remove "$LUN-removed" --renumber
expect_output "unsynced data may be lost"
expect "the program has had its time" test -e "$LAB/stopped"
lab_path_repair 1
expect_exit 0 on b ringfence change --yes --device-remove "$LUN-removed" --renumber
expect "the repetition completes the change" diff "$LAB"/{a,b}/etc/ringfence/ringfence.conf
