#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test the release of a lock while other programs never leave the LUN without a write in flight. The
# in-flight time exceeds the timeout of an unlock.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_begin_pool 2 --lease 5s --in-flight 12s --suspect 2s --isolation 4s
lab_use_array 1 2
# The LUN takes one write at a time. Writes that complete together would leave it idle for a moment.
lab_array delay-writes data 50
lab_start_pool 1 2
write=(dd if=/dev/zero bs=4k oflag=direct status=none)
# A busy machine must not keep all writers from sending their next write.
for n in {1..16}; do
	"${LAB_STORAGE_PRIORITY[@]}" "${write[@]}" "of=$LAB/host$((n > 12 ? 2 : 1))/data" &
	LAB_PIDS+=($!) writers+=($!)
done

# expect_release STATUS SECONDS: a writer exits with STATUS, and its lock moves after at least SECONDS.
expect_release() {
	local begin=$SECONDS
	expect_exit "$1" tool 1 lock pool0 job -c "${write[*]} of=$LAB/host1/data count=1; exit $1"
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
iostats=/sys/block/$(basename "$(readlink "$LAB/host1/data")")/queue/iostats
echo 0 >"$iostats"
(expect_release 143 12)
released=$?
echo 1 >"$iostats"
expect "the lock has moved after the in-flight time" [ $released = 0 ]

say "The status names a LUN on which only a read hangs."
lab_array break-path 1 data stall
dd "if=$LAB/host1/data" of=/dev/null bs=4k count=1 iflag=direct status=none &
wait_until 30 lab_has_logged 1 lun-stalled
lab_array repair-path 1 data
expect "the hung LUN is reported" lab_has_logged 1 "lun-stalled device=$LAB/host1/data"
