#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# The leader's daemon and fencer are killed while its client stays connected to the NBD server,
# and the next daemon cannot connect. `ringfence fence` must not succeed until it can.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 1 --quorum survivors
lab_target
lab_node 1
must 10 "node 1 leads" lab_is_leader 1
# This client has no connection to the daemon, so it does not notice that the daemon dies.
lab_mount_nbd "$LAB/export" "nbd+unix:///$(tool 1 nbd-name vol0 --key-file "$LAB/key")?socket=$LAB_SOCK"
client_writes() {
	dd if=/dev/zero of="$LAB/export" bs=4096 count=1 conv=notrunc,fsync status=none 2>/dev/null
}

mv "$LAB_SOCK" "$LAB/hidden.sock"
mapfile -t pids < <(ip netns pids "$LAB_TAG-n1")
kill -STOP "${pids[@]}"
kill -KILL "${pids[@]}"
must 5 "the daemon is gone" lab_has_exited "${LAB_DAEMON[1]}"
lab_node 1
must 20 "the next daemon keeps the gate open" lab_has_logged 1 ' earlier-open '
expect_exit 124 rf fence 1 --wait --timeout 4 "$LAB_AREA"
expect_output 'writes may still reach the disk'
expect "the client can still write" client_writes

mv "$LAB/hidden.sock" "$LAB_SOCK"
expect_exit 0 rf fence 1 --wait --timeout 20 "$LAB_AREA"
! client_writes || lab_fail "the client wrote after its node was reported as fenced"
