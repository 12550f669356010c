#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that status reports an eviction that keeps failing, but not one that waits for old writes.
# The fencer of pool_fencer.c replaces the reservation driver.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"

FAULT='.volumes[0].trouble_cause == "takeover-fails"'

lock_and_crash() {
	"$LAB_BIN/rf-lock-client" "$(lab_socket "$1")" pool0 <<<"set disk$1 $EXCLUSIVE $PERSISTENT" >"$LAB/lock.log"
	must 20 "node $1 holds a lock" lab_status_is "$1" '.volumes[0].locks == 1'
	lab_kill_with_holder "$1"
}

lab_require_built rf-lock-client
lab_begin_pool 3
lab_use_test_fencer 1 2 3
lab_start_pool 1 2 3

say "The fence waits for the writes of the dead host (EINPROGRESS)."
echo "115 0 Waiting for the writes to end" >"$LAB_DATA.error"
lock_and_crash 2
tool 1 lock -n pool0 disk2 -- true && lab_fail "the lock was granted without a fence"
must 20 "the eviction has started" lab_has_logged 1 'Waiting for the writes'
lab_hold_fault 2
lab_has_logged 1 takeover-fails && lab_fail "a wait is reported as a fault"

say "The fence fails (EBUSY), and replies only after each request has timed out."
echo "16 400 The device has a foreign reservation" >"$LAB_DATA.error"
must 20 "the fault is reported" lab_status_is 1 "$FAULT"
expect "the pool is not protected" lab_status_is 1 '.volumes[0].protection_cause == "takeover-fails"'
must 20 "another host shows the verdict" lab_status_is 3 '.volumes[0].protection_cause == "takeover-fails"'
expect_exit 0 tool 1 status
expect_output 'The eviction of node 2 (.*) has been failing for [0-9]* s: The device has a foreign reservation'

say "The fence works again."
rm "$LAB_DATA.error"
must 30 "the lock is granted" tool 1 lock -n pool0 disk2 -- true
must 20 "the fault clears" lab_has_logged 1 'recovered volume=pool0 cause=takeover-fails'

say "The host returns, so that its eviction is no longer needed."
echo "16 0 The device has a foreign reservation" >"$LAB_DATA.error"
lock_and_crash 3
tool 1 lock -n pool0 disk3 -- true && lab_fail "the lock was granted without a fence"
must 20 "the fault is reported" lab_status_is 1 "$FAULT"
expect_exit 0 tool 1 resign pool0 --timeout 0 # This abandons the eviction (rule EVICT_LIMIT).
must 30 "node 1 rejoins" lab_is_in_pool 1
expect "the fault outlasts the last attempt" lab_status_is 1 "$FAULT"
lab_start_pool 3
must 20 "the fault clears" lab_status_is 1 "$FAULT | not"

say "The host dies with an unsettled key, and an administrator confirms its power-off."
lock_and_crash 3
tool 1 lock -n pool0 disk3 -- true && lab_fail "the lock was granted without a fence"
must 20 "the fault is reported" lab_status_is 1 "$FAULT"
expect_exit 0 tool 1 confirm-fenced --force --config "$LAB/node1.conf" 3
must 20 "the host is evicted without another request" lab_pool_host_is 1 3 evicted
must 20 "the verdict no longer names the eviction" lab_status_is 1 \
	"($FAULT | not) and .volumes[0].protection_cause == \"node-silent\""
expect_exit 0 tool 1 lock -n pool0 disk3 -- true
