#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that an orderly stop does not take a quorum disk on NBD for a client of the volume. The only other
# client then belongs to the volume, and its failed writeback fails the command.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 1 --quorum survivors
disks=()
for name in q1 q2 q3; do
	lab_disk $name 8
	disks+=("$LAB_DEV")
done
expect_exit 0 "$LAB_BIN/ringfence" format --yes --cluster lab --nodes 1 --volume "$LAB_VOLUME" --profile fast \
	--quorum survivors --reserve whole "${disks[@]}"
LAB_AREA=${disks[0]},${disks[1]},${disks[2]} lab_target
lab_path 1 q3
lab_disk client 8
lab_path 2 client
lab_conf 1 | sed "/^device = /d; s|^area = .*|area = ${disks[0]}, ${disks[1]}, ${LAB_PATH_DEV[1]}|" >"$LAB/node1.conf"
lab_node 1
must 30 "the node leads" lab_is_leader 1

client=${LAB_PATH_DEV[2]}
expect_exit 0 nsenter --target "${LAB_DAEMON[1]}" --mount ln -s "../class/block/${client##*/}" /sys/block
lab_path_fail 2 write
exec {held}>"$client"
say unsynced >&$held
expect_exit 74 "$LAB_BIN/ringfence" --socket "$(lab_socket 1)" resign "$LAB_VOLUME"
expect_output "writeback of $client failed"
exec {held}>&-
