#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that both hosts still exchange status reports after a live change of the quorum area. The
# result depends on the order in which the hosts switch, so the test makes several changes.
. "$(dirname "$0")/../../lib/lab.sh"
. "$LAB_ROOT/tests/lib/protection.sh"
# shellcheck source=tests/e2e/change/fixture.sh
. "$(dirname "$0")/fixture.sh"

lab_begin 2 --quorum survivors --lease 4s --suspect 2s --isolation 4s --slot-timeout 5s --in-flight 5s
lab_target
lab_start_workload
for history in 8 9 10 11 12 13; do
	expect_exit 0 change --history $history
	await_protection_cause none
done
