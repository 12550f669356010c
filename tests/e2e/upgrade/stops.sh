#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Checks that the service records work in an area of the latest release, that a leader of that release
# still reads the state, and that a stop outlasts such a leader and its upgrade in place.
. "$(dirname "$0")/../../lib/lab.sh"
LAB_NAME=upgrade-stops
lab_use restart
. "$LAB_ROOT/tests/e2e/upgrade/mixed.sh"
. "$LAB_ROOT/tests/e2e/service-files.sh"

# hand_over FROM TO
hand_over() {
	must 15 "node $2 hears node $1" lab_has_heard "$2" "$1"
	must 15 "node $1 hands over" eval "lab_is_leader $2 || tool $1 handover $LAB_VOLUME --to $2"
	must 15 "node $2 leads" lab_is_leader "$2"
}

build_old
lab_begin 2 --quorum survivors --lease 4s --inflight 4s
lab_target
write_service_files
LAB_PROGRAM[2]=$old_bin/ringfenced
lab_node 1
must 20 "node 1 leads" lab_is_leader 1
lab_node 2
say new | tool 1 state put "$LAB_VOLUME" || lab_fail "the new release cannot commit"
expect_exit 0 ask 1 stop db --reason restore

hand_over 1 2
expect "the old release reads the state" [ "$(tool 2 state get "$LAB_VOLUME")" = new ]
expect_exit 0 "$old_bin/ringfence" verify "$LAB_AREA"
for word in first second; do
	say $word | tool 2 state put "$LAB_VOLUME" || lab_fail "the old release cannot commit"
done
expect_exit 69 ask 1 start db
expect_output 'earlier release, upgrade it'
hand_over 2 1
expect "the new release reads the state" [ "$(tool 1 state get "$LAB_VOLUME")" = second ]
expect_only_db_stopped 1

hand_over 1 2
LAB_PROGRAM[2]=$LAB_BIN/ringfenced
restart_daemon USR2 2
expect "node 2 still leads" lab_is_leader 2
expect_only_db_stopped 2
expect "the request is still known" history_is '.events[0] | .user == "ann" and .cause == "restore"'
