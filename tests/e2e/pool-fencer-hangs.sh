#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a pool has one fencer, and that the daemon reports and replaces it if it hangs. The host keeps its
# locks, and the new fencer evicts another host, even if the helper that starts it and its first replacement hang too.
# limit: 300
. "$(dirname "$0")/../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"

hold() {
	"$LAB_BIN/rf-lock-client" "$(lab_socket "$1")" pool0 <<<"set disk$1 $EXCLUSIVE $PERSISTENT" >"$LAB/lock.log"
	must 20 "node $1 holds a lock" lab_status_is "$1" '.volumes[0].locks == 1'
}

lab_require_built rf-lock-client
lab_begin_pool 2 --nodes 8
lab_use_array 1 2
lab_start_pool 1 2
hold 1
hold 2
epoch=$(tool 1 --json status | jq '.volumes[0].epoch')
fencer=$(lab_list_fencers 1)
expect "eight node IDs need one fencer" [ "$(wc -w <<<"$fencer")" = 1 ]

kill -STOP "$fencer"
must 30 "the hang is reported" lab_status_is 1 '.volumes[0].trouble // "" | test("fencer process is not responding")'
must 30 "the other host is not protected either" lab_status_is 2 '.volumes[0].protected | not'
must 60 "the fencer is replaced" lab_has_logged 1 'The fencer was restarted'
expect "the log gives the reason" lab_has_logged 1 'The fencer has not responded'
must 30 "the fault clears" lab_status_is 1 '.volumes[0].trouble == null'
expect "node 1 keeps its lock" lab_status_is 1 ".volumes[0] | .locks == 1 and .epoch == $epoch"

say "The fencer and ringfence-start hang when the other host dies, and the next fencer hangs while it starts."
has_new_fencer() { [[ $(lab_list_fencers 1) =~ ^[0-9]+$ && ${BASH_REMATCH[0]} != "$1" ]]; }
fencer=$(lab_list_fencers 1)
kill -STOP "$fencer" "$(pgrep -x -P "${LAB_DAEMON[1]}" ringfence-start)"
lab_array trap 1 before read
lab_kill_with_holder 2
must 90 "the helper is replaced" lab_has_logged 1 'ringfence-start was restarted'
must 30 "a new fencer starts" has_new_fencer "$fencer"
fencer=$(lab_list_fencers 1)
kill -STOP "$fencer"
lab_array release-trap 1
expect "the lock has not moved without a fence" lab_has_key 2
expect_exit 0 tool 1 lock -w 120 pool0 disk2 -- true
expect "node 2 is fenced" lab_has_no_key 2
expect "node 1 still has its lock" lab_status_is 1 ".volumes[0] | .locks == 1 and .epoch == $epoch"
