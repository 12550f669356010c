#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Configures fence = reservation on a device without persistent reservations. The node must log
# an error and must not lead, and doctor must fail. The same must hold for
# fence = reservation, gate, because every listed fence must work.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=reservation
lab_begin 1
lab_disk data 16
LAB_DATA=$LAB_DEV
lab_nodes 1
must 8 "it says what is missing, and what to do" lab_has_logged 1 \
	'error degraded volume=vol0 cause=fence .*does not support persistent reservations. Use another device or fence'
must 8 "it joins" lab_has_logged 1 ' joined '
never 2 "a volume is led without the only fence that it has" lab_find_leader
expect_exit 1 tool 1 doctor --config "$LAB/node1.conf"
grep -q '^FAIL reservation .*Persistent reservations are unavailable' "$LAB/out" || lab_fail "doctor: $(cat "$LAB/out")"
lab_stop_node 1

LAB_FENCE='reservation, gate'
: >"$LAB/node1.log"
lab_conf 1 >"$LAB/node1.conf"
lab_nodes 1
# Without device-mapper, the gate fails before the device is examined.
cause='does not support persistent reservations'
dmsetup version >/dev/null 2>&1 || cause='Failed to open /dev/mapper/control'
must 8 "it reports the failed fence" lab_has_logged 1 "error degraded volume=vol0 cause=fence .*$cause"
must 8 "it joins with both fences" lab_has_logged 1 ' joined '
never 2 "the node campaigns without its reservation" lab_has_logged 1 ' decided '
lab_stop_node 1
say "no-reservations: reported, and not led"
