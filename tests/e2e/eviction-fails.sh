#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that status reports an eviction that keeps failing, but not one that waits for old writes.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"

FAULT='.volumes[0].trouble_cause == "takeover-fails"'

# refuse [COMMAND...]: make exactly these commands fail for all hosts.
refuse() {
	local i
	for i in 1 2 3; do lab_array refuse $i data "$@"; done
}

lock_and_crash() {
	"$LAB_BIN/rf-lock-client" "$(lab_socket "$1")" pool0 <<<"set disk$1 $EXCLUSIVE $PERSISTENT" >"$LAB/lock.log"
	must 20 "node $1 holds a lock" lab_status_is "$1" '.volumes[0].locks == 1'
	lab_kill_with_holder "$1"
}

lab_require_built rf-lock-client
lab_begin_pool 3
lab_use_array 1 2 3
lab_start_pool 1 2 3

say "The fence waits for the writes of the dead host."
lab_array stall-writes 2 data
lab_write 2 &
must 20 "a write stalls in the array" lab_array has-stalled-write data
lock_and_crash 2
tool 1 lock -n pool0 disk2 -- true && lab_fail "the lock was granted without a fence"
must 20 "the eviction has started" lab_has_no_key 2
lab_hold_fault 2
lab_has_logged 1 takeover-fails && lab_fail "a wait is reported as a fault"
lab_array resume-writes data
must 30 "the lock is granted" tool 1 lock -n pool0 disk2 -- true
lab_start_pool 2

say "The fence fails, and the array responds only after the request has timed out."
refuse preempt abort
lab_array break-path 1 data slow
lock_and_crash 2
tool 1 lock -n pool0 disk2 -- true && lab_fail "the lock was granted without a fence"
must 20 "the fault is reported" lab_status_is 1 "$FAULT"
expect "the pool is not protected" lab_status_is 1 '.volumes[0].protection_cause == "takeover-fails"'
must 20 "another host shows the verdict" lab_status_is 3 '.volumes[0].protection_cause == "takeover-fails"'
expect_exit 0 tool 1 status
expect_output 'The eviction of node 2 (.*) has been failing for [0-9]* s: .*key'

say "The fence works again."
refuse
lab_array repair-path 1 data
must 30 "the lock is granted" tool 1 lock -n pool0 disk2 -- true
must 20 "the fault clears" lab_has_logged 1 'recovered volume=pool0 cause=takeover-fails'

say "The host returns, so that its eviction is no longer needed."
refuse preempt abort
lock_and_crash 3
tool 1 lock -n pool0 disk3 -- true && lab_fail "the lock was granted without a fence"
must 20 "the fault is reported" lab_status_is 1 "$FAULT"
expect_exit 0 tool 1 resign pool0 --timeout 0 # This abandons the eviction (rule EVICT_LIMIT).
must 30 "node 1 rejoins" lab_is_in_pool 1
expect "the fault outlasts the last attempt" lab_status_is 1 "$FAULT"
lab_start_pool 3
must 20 "the fault clears" lab_status_is 1 "$FAULT | not"

say "A host of release 0.4.0 dies with an unsettled key, and an administrator confirms its power-off."
refuse
lock_and_crash 3
lab_array unsettle-key 3 data
tool 1 lock -n pool0 disk3 -- true && lab_fail "the lock was granted without a fence"
must 20 "the fault is reported" lab_status_is 1 "$FAULT"
expect_exit 0 tool 1 confirm-fenced --force --config "$LAB/node1.conf" 3
must 20 "the host is evicted without another request" lab_pool_host_is 1 3 evicted
must 20 "the verdict no longer names the eviction" lab_status_is 1 \
	"($FAULT | not) and .volumes[0].protection_cause == \"node-silent\""
expect_exit 0 tool 1 lock -n pool0 disk3 -- true
