#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Runs the fencer of the latest release (node 1) and that of this tree (node 2) in one pool. The old host evicts
# a dead new one unaided. The new host waits for an old one that may be changing its key (rule PR_OLD_HOST).
. "$(dirname "$0")/../../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"
# shellcheck source=tests/e2e/upgrade/mixed.sh
. "$(dirname "$0")/mixed.sh"

take_lock() {
	"$LAB_BIN/rf-lock-client" "$(lab_socket "$1")" pool0 <<<"set disk $EXCLUSIVE $PERSISTENT" >"$LAB/lock.log"
	must 20 "node $1 holds the lock" lab_status_is "$1" '.volumes[0].locks == 1'
}

build_old build/bin/rf-lock-client
lab_begin_pool 2 --heartbeat 250ms --suspect 2s --isolation 4s --lease 3s --in-flight 3s --slot-timeout 3s
LAB_ARRAY_PATHS=2
lab_use_array 1 2
LAB_PROGRAM[1]=$old_bin/ringfenced
lab_array break-path 2 data loss 1
lab_start_pool 1 2

say "The new host dies while it registers a path."
take_lock 2
lab_expect_writes 2
lab_array trap 2 after register
lab_array repair-path 2 data
must 30 "node 2 registers" lab_array is-trapped 2
lab_signal_host KILL 2
lab_array release-trap 2
expect_exit 0 tool 1 lock --timeout 90 pool0 disk -- true
lab_expect_fenced 2
lab_expect_writes 1
lab_start_pool 2

say "The old host is paused while it changes its key."
as_old take_lock 1
lab_array trap 1 before unregister
kill -TERM "${LAB_DAEMON[1]}"
must 30 "node 1 begins to unregister" lab_array is-trapped 1
lab_signal_host STOP 1
expect "the old host has announced the change" lab_array has-unsettled-key 1 data
expect_exit 75 tool 2 lock --timeout 20 pool0 disk -- true
expect "the new host has left the key alone" lab_has_key 1

say "The old host dies, and an administrator confirms that."
lab_signal_host KILL 1
lab_array release-trap 1
expect_exit 0 tool 2 confirm-fenced --force --config "$LAB/node2.conf" 1
expect_exit 0 tool 2 lock --timeout 90 pool0 disk -- true
lab_expect_fenced 1
lab_expect_writes 2
