#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Stalls a write of a dead host in the array, so that its abort stays pending. The lock of that host must not
# move meanwhile. The fencer must not count as hung, and must evict another host through its only path.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"

HANG_LIMIT_S=15 # The daemon replaces a fencer that is silent for this long.

lab_require_built rf-lock-client
lab_begin_pool 3 --heartbeat 250ms --suspect 2s --isolation 4s --lease 3s --in-flight 3s --slot-timeout 3s
LAB_ARRAY_PATHS=1
# Linux's target would need a reset, which waits for the writes of all hosts.
LAB_ARRAY_TRAITS=generic lab_use_array 1 2 3
lab_start_pool 1 2 3
for i in 2 3; do
	"$LAB_BIN/rf-lock-client" "$(lab_socket $i)" pool0 <<<"set disk$i $EXCLUSIVE $PERSISTENT" >"$LAB/lock.log"
	must 20 "node $i holds a lock" lab_status_is $i '.volumes[0].locks == 1'
done
fencer=$(lab_list_fencers 1)
expect "one fencer serves the pool" [ "$(wc -w <<<"$fencer")" = 1 ]

lab_array stall-writes 2 data
lab_write 2 &
must 20 "a write stalls in the array" lab_array has-stalled-write data
lab_signal_host KILL 2
lab_signal_host KILL 3
tool 1 lock --timeout 120 pool0 disk2 -- touch "$LAB/granted" &
waiter=$!
LAB_PIDS+=("$waiter")
must 30 "the abort begins" lab_has_no_key 2

say "Another eviction passes the pending abort."
expect_exit 0 tool 1 lock --timeout 60 pool0 disk3 -- true
lab_expect_fenced 3

say "The abort lasts longer than a fencer may be silent."
never $((HANG_LIMIT_S + 2)) "the lock moves while a write of its holder can land" test -e "$LAB/granted"
expect "the fencer is not replaced" [ "$(lab_list_fencers 1)" = "$fencer" ]
expect_exit 1 lab_has_logged 1 'fencer (process is|has) not respond'

lab_array resume-writes data
expect_exit 0 wait "$waiter"
lab_expect_writes 1
lab_expect_fenced 2
