#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Configures fence = reservation on a device without persistent reservations. The node must log
# an error and must not lead, and doctor must fail. With expiry as a second fence, the node must
# lead, status must report the weaker protection, and the unusable fence must not delay a
# resignation.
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

LAB_FENCE='reservation, expiry'
lab_conf 1 >"$LAB/node1.conf"
: >"$LAB/node1.log"
lab_nodes 1
must 8 "led by the next way" lab_find_leader
advisory() { tool 1 status | grep -q 'vol0: advisory only'; }
must 8 "status says what it is worth" advisory
expect_exit 0 tool 1 resign "$LAB_VOLUME"
must 8 "it ends" lab_has_logged 1 ' closed volume=vol0 .*epoch=1 '
expect "nothing was left undrained" eval '! lab_has_logged 1 " undrained "'
must 8 "led again" lab_find_leader
lab_stop_node 1
expect "it left in order" lab_has_logged 1 ' closed volume=vol0 .*epoch=2 '
say "no-reservations: said, not led; led by expiry, and ended"
