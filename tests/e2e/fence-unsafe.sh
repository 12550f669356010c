#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the fault unsafe-fence is reported if hosts have different device lists. The test also
# covers an area with the STRICT bit, as this version first wrote it.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 2 --quorum survivors
lab_disk second 8
status_has() { # NODE PATTERN
	tool "$1" status | grep -Eq -- "$2"
}

LAB_FENCE=expiry
LAB_DATA="$LAB_AREA, $LAB_DEV" lab_conf 1 >"$LAB/node1.conf"
lab_node 1
must 10 "node 1 leads" lab_is_leader 1
lab_node 2
must 10 "node 2 reports the lists" status_has 2 'unsafe-fence: Node 1 lists different devices .*\(2 there, 1 here\)'
must 30 "node 2 logs the fault" lab_has_logged 2 ' degraded .*cause=unsafe-fence'
lab_stop_node 2
LAB_DATA="$LAB_AREA, $LAB_DEV" lab_conf 2 >"$LAB/node2.conf"
lab_node 2
must 10 "node 2 follows" lab_knows_leader 2 1
never 2 "equal lists are reported" status_has 2 unsafe-fence
lab_stop_node 2
lab_stop_node 1
[ -z "${STORE:-}" ] || xz -c <"$LAB_AREA" >"$STORE"

xz -dc "$LAB_ROOT/tests/e2e/change/area-strict.img.xz" >"$LAB/stored"
expect_exit 0 rf verify "$LAB/stored"
expect_exit 0 rf dump --record claims "$LAB/stored"
expect_output 'device_count +2'
expect_exit 0 rf dump --record superblock "$LAB/stored"
expect_output ' compat +(0x)?0*3$'
