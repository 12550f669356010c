#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test the release of a lock while other programs never leave the LUN without a write in flight. The
# in-flight time exceeds the timeout of an unlock.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_begin_pool 2 --lease 5s --in-flight 12s --suspect 2s --isolation 4s
lab_use_test_fencer 1 2
mkdir "$LAB_DISKS/slow"
# Parallel writes could complete together, and would then leave the LUN idle for a moment.
lab_serve_nbd "$LAB_DISKS/slow/sock" "$LAB/slow.log" --filter=noparallel --filter=delay memory 64M \
	serialize=all-requests wdelay=50ms
server=$LAB_NBD_PID
lab_mount_nbd "$LAB_DISKS/slow/disk" --unix "$LAB_DISKS/slow/sock"
lab_attach_loop "$LAB_DISKS/slow/disk" --direct-io=on
ln -sf "$LAB_LOOP" "$LAB_DATA"
lab_start_pool 1 2
write=(dd if=/dev/zero "of=$LAB_DATA" bs=4k oflag=direct status=none)
# A busy machine must not keep all writers from sending their next write.
for _ in {1..16}; do
	"${LAB_STORAGE_PRIORITY[@]}" "${write[@]}" &
	LAB_PIDS+=($!) writers+=($!)
done

# expect_release STATUS SECONDS: a writer exits with STATUS, and its lock moves after at least SECONDS.
expect_release() {
	local begin=$SECONDS
	expect_exit "$1" tool 1 lock pool0 job -c "${write[*]} count=1; exit $1"
	expect "the release has waited for $2 s" [ $((SECONDS - begin)) -ge "$2" ]
	expect_exit 0 tool 2 lock -n pool0 job true
}

say "The lock of a writer is free when the command returns. A killed writer waits for the in-flight time."
expect_release 0 0
expect_release 143 12
expect "the other programs still write" lab_is_running "${writers[0]}"
expect "a busy LUN is not reported as stalled" eval '! lab_has_logged 1 lun-stalled'

kill "${writers[@]}"
wait "${writers[@]}" 2>/dev/null

say "Without I/O statistics, an idle LUN proves nothing about the writes of a killed program."
iostats=/sys/block/${LAB_LOOP##*/}/queue/iostats
echo 0 >"$iostats"
(expect_release 143 12)
released=$?
echo 1 >"$iostats"
expect "the lock has moved after the in-flight time" [ $released = 0 ]

say "The status names a LUN on which only a read hangs."
kill -STOP "$server"
dd "if=$LAB_DATA" of=/dev/null bs=4k count=1 iflag=direct status=none &
wait_until 30 lab_has_logged 1 lun-stalled
kill -CONT "$server"
expect "the hung LUN is reported" lab_has_logged 1 "lun-stalled device=$LAB_DATA"
