#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs host 3 of a pool on other quorum disks than hosts 1 and 2. All hosts must report the fault, and
# no host may grant a lock that the other side could hold. Another pool with the same key must not raise the fault.
. "$(dirname "$0")/../lib/lab.sh"
lab_use pool

has_fault() {
	lab_status_is "$1" '.volumes[0].trouble_cause == "disk-not-shared"'
}
start_host_3_on() {
	LAB_AREA=$1 lab_conf 3 >"$LAB/node3.conf"
	lab_node 3
}
# expect_host_3_yields STATUS: a lock on hosts 1 and 2 must exit with STATUS.
expect_host_3_yields() {
	local i
	for i in 3 1 2; do
		must 30 "host $i reports the fault" has_fault $i
	done
	expect_exit "$1" tool 1 lock -n pool0 job -- true
	expect_exit "$1" tool 2 lock -n pool0 job -- true
	! tool 3 lock -n pool0 job -- true 2>"$LAB/refusal" || lab_fail "host 3 has granted a lock"
}

lab_begin_pool 3
lab_disk other 32
other=$LAB_DEV
lab_format "$other"
lab_disk neighbour 32
neighbour=$LAB_DEV
LAB_POOL=pool1 LAB_VOLUME=pool1 lab_format "$neighbour"
lab_start_pool 1 2

say "Host 3 serves another pool."
LAB_VOLUME=pool1 start_host_3_on "$neighbour"
expect_exit 0 tool 3 wait pool1 --leader --timeout 30
expect "host 1 hears the other pool" lab_status_is 1 '[.. | .datagrams_rejected? | numbers] | add > 0'
expect "another pool is no fault" eval '! has_fault 1 && ! has_fault 3'
lab_stop_node 3

say "Host 3 starts on a copy that was made while hosts 1 and 2 ran."
cp "$LAB_DISKS/shared" "$LAB_DISKS/copy"
lab_attach_loop "$LAB_DISKS/copy"
start_host_3_on "$LAB_LOOP"
expect_host_3_yields 0
expect "host 3 has never taken its lease" eval '! lab_has_logged 3 " active volume=pool0"'
lab_stop_node 3

say "Host 3 starts on another area while it has no network."
lab_cut 3
start_host_3_on "$other"
must 30 "host 3 takes its lease" lab_is_in_pool 3
lab_heal 3
for i in 1 2; do
	must 30 "host $i reports the lease of host 3" lab_status_is $i '.volumes[0].trouble // "" | contains("No lock")'
done
expect_host_3_yields 75
expect "the refusal names the cause" grep -q 'other quorum disks' "$LAB/refusal"
expect "host 3 keeps its lease" lab_is_in_pool 3
must 30 "the log names both disks" lab_has_logged 3 "uses the quorum disk $other, but .* uses $LAB_AREA,"
expect_exit 2 tool 1 status --check
expect_exit 1 tool 1 doctor --config "$LAB/node1.conf"
expect_output "$other"

say "The earlier side stops."
lab_stop_node 1
expect_exit 75 tool 3 lock -n pool0 job -- true
lab_stop_node 2
must 30 "the fault ends" eval '! has_fault 3'
expect_exit 0 tool 3 lock -n pool0 job -- true
