#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Two hosts reach one LUN through two NBD servers. An eviction at one server does not stop the
# clients of the other, so it must count neither for a takeover nor for `ringfence fence`.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 2 --quorum survivors
lab_target

# The second server has its own block device for the same medium, as another storage host has.
lab_attach_loop "$LAB_DISKS/shared"
lun=$LAB_LOOP
mkdir "$LAB/second"
lab_serve_nbd "$LAB/second.sock" "$LAB/second.log" "$LAB_BUILD/lib/nbdkit-ringfence-plugin.so" "area=$lun" \
	"key-file=$LAB/key" "volume=$LAB_VOLUME:$lun" "state-dir=$LAB/second"
lab_conf 2 | sed 's/nbd\.sock/second.sock/' >"$LAB/node2.conf"

status_has() { # NODE PATTERN
	tool "$1" status | grep -Eq -- "$2"
}
start_with_node_1_leading() {
	lab_node 1
	must 20 "node 1 leads" lab_is_leader 1
	lab_node 2
	must 20 "node 2 reports the other server" status_has 2 "unsafe-fence: Node 1 writes through another NBD server, $1"
}

start_with_node_1_leading 'so this node cannot take over'
expect_exit 1 in_node 2 "$LAB_BIN/ringfence" --socket "$(lab_socket 2)" doctor --config "$LAB/node2.conf"
expect_output '^FAIL fence +vol0: Node 1 writes through another NBD server'

# A clean handover drains the old server, so it is safe.
expect_exit 0 tool 1 handover vol0 --to 2
must 10 "node 2 leads after a handover" lab_is_leader 2
must 10 "the volume moves back" eval 'tool 2 handover vol0 --to 1 >/dev/null 2>&1; lab_is_leader 1'

lab_kill_with_holder 1
must 10 "node 2 refuses to take over" lab_has_logged 2 ' cannot-fence .*node=1'
must 5 "status names the remedy" status_has 2 'confirm-fenced --force 1'
expect_exit 112 rf fence 1 --wait --timeout 3 "$LAB_AREA"
expect "node 2 still does not lead" lab_is_not_leader 2
expect_exit 0 rf confirm-fenced --force 1 "$LAB_AREA"
must 10 "node 2 leads when node 1 is confirmed to be off" lab_is_leader 2
lab_stop_node 2

# The same holds in an area that release 0.1.0 has formatted without the STRICT bit.
"$LAB_BIN/rf-seed" "$LAB_AREA" compat 0 0
start_with_node_1_leading 'so this node cannot take over'
lines=$(lab_count_log_lines 2)
lab_kill_with_holder 1
must 10 "node 2 refuses to take over in the old area" lab_has_logged_since 2 "$lines" ' cannot-fence .*node=1'
expect "node 2 does not lead in the old area" lab_is_not_leader 2
expect_exit 112 rf fence 1 --wait --timeout 3 "$LAB_AREA"
