#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the first takeover after an offline change needs only an abort, although the new area has no
# ballot of the last leader. See rule MIGRATE_IDLE.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use array
# shellcheck source=tests/e2e/change/fixture.sh
. "$(dirname "$0")/fixture.sh"

lab_begin 2 --quorum survivors --heartbeat 250ms --suspect 2s --isolation 4s --lease 3s --in-flight 3s --slot-timeout 3s
lab_use_array 1 2
for i in 1 2; do
	lab_node $i
	must 60 "node $i leads" lab_is_leader $i
	expect_exit 1 lab_has_logged $i 'unfinished takeover'
	expect "node $i needs no reset" [ "$(lab_array count-commands $i reset)" = 0 ]
	lab_expect_writes $i
	lab_expect_fenced $((3 - i))
	lab_stop_node $i
	expect_exit 0 change --offline --lease $((3 + i))s
	verified
done
