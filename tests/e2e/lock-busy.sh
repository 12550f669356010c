#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test the release of a lock while other programs never leave the LUN without a write in flight. The
# in-flight time exceeds the timeout of an unlock.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_begin_pool 2 --lease 5s --inflight 12s --suspect 2s --isolation 4s
lab_use_test_fencer 1 2
mkdir "$LAB_DISKS/slow"
lab_serve_nbd "$LAB_DISKS/slow/sock" "$LAB/slow.log" --filter=delay memory 64M wdelay=50ms
server=$LAB_NBD_PID
lab_mount_nbd "$LAB_DISKS/slow/disk" --unix "$LAB_DISKS/slow/sock"
lab_attach_loop "$LAB_DISKS/slow/disk" --direct-io=on
ln -sf "$LAB_LOOP" "$LAB_DATA"
lab_start_pool 1 2
write=(dd if=/dev/zero "of=$LAB_DATA" bs=4k oflag=direct status=none)
for _ in 1 2 3 4; do
	"${write[@]}" &
	LAB_PIDS+=($!) writers+=($!)
done

for status in 0 143; do
	say "A writer exits with $status, and its lock is free when the command returns."
	expect_exit $status tool 1 lock pool0 job -c "${write[*]} count=1; exit $status"
	expect_exit 0 tool 2 lock -n pool0 job true
done
expect "the other programs still write" lab_is_running "${writers[0]}"
expect "a busy LUN is not reported as stalled" eval '! lab_has_logged 1 lun-stalled'

say "The status names a LUN on which only a read hangs."
kill "${writers[@]}"
wait "${writers[@]}" 2>/dev/null
kill -STOP "$server"
dd "if=$LAB_DATA" of=/dev/null bs=4k count=1 iflag=direct status=none &
wait_until 30 lab_has_logged 1 lun-stalled
kill -CONT "$server"
expect "the hung LUN is reported" lab_has_logged 1 "lun-stalled device=$LAB_DATA"
