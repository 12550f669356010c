#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a cluster on an array that is untested or loses its keys has a leader but is not
# protected, and that each risk needs its own setting.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array

lab_begin 2 --quorum survivors --reserve whole
LAB_ARRAY_TRAITS=no-aptpl lab_use_array 1 2
mv "$LAB/host1/lib/ringfence/arrays" "$LAB/results"
rm "$LAB/host2/lib/ringfence/arrays"
lab_nodes 1 2
must 30 "a node leads" lab_find_leader
epoch=$(lab_epoch "$LAB_LEADER")

is_degraded_by() { # CAUSE
	local n
	for n in 1 2; do
		lab_status_is $n ".volumes[0] | .protection == \"degraded\" and .protection_cause == \"$1\"" || return
	done
}
# accept LINE: make LINE the only accepted risk of the volume on both hosts.
accept() {
	local n
	for n in 1 2; do
		sed -i -e '/^accept-/d' -e "/^fence *=/a $1" "$LAB/node$n.conf"
		expect_exit 0 tool $n reload
	done
}

must 30 "the loss of keys is reported" is_degraded_by array-loses-keys
expect_exit 1 tool 1 status --check
accept 'accept-untested-array = yes'
expect_exit 1 tool 1 status --check
expect_output 'NOT protected: .* loses its keys'
tool 1 status | grep -q 'Enable APTPL.*accept-key-loss' || lab_fail "the status names no remedy"

accept 'accept-key-loss = yes'
must 30 "the missing test is reported" is_degraded_by array-untested
expect_exit 1 tool 1 status --check
tool 1 status | grep -q 'doctor --test-array.*accept-untested-array' || lab_fail "the status names no remedy"

accept 'accept-key-loss = yes\naccept-untested-array = yes'
must 30 "both risks are accepted" tool 1 status --check
expect_exit 0 tool 1 status --check
expect_output 'UNTESTED.*LOSES ITS KEYS'
[ "$(lab_epoch "$LAB_LEADER")" = "$epoch" ] || lab_fail "the leadership has changed"

sed 's/ write=rejected/ write=accepted/' "$LAB/results" >"$LAB/host$((3 - LAB_LEADER))/lib/ringfence/arrays"
lab_stop_node $((3 - LAB_LEADER))
lab_node $((3 - LAB_LEADER))
must 30 "no setting accepts another defect" \
	lab_status_is "$LAB_LEADER" '.volumes[0].protection_cause == "unsafe-fence"'
