#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Upgrades the NBD server from the latest release while a client of `ringfence nbd-proxy` is connected.
# The client must continue, and its unflushed write must reach the medium.
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/upgrade/mixed.sh
. "$LAB_ROOT/tests/e2e/upgrade/mixed.sh"

write_block() { # NUMBER TEXT [CONVERSION]
	printf '%-4096s' "$2" | dd of="$LAB/disk" bs=4096 seek="$1" iflag=fullblock conv="notrunc${3:+,$3}" status=none
}

build_old
lab_begin 1 --quorum survivors --profile san
# nbdkit 1.32.5 can abort if several threads reply to a closed connection.
LAB_TARGET_FILTERS=--threads=1
LAB_PLUGIN=$old_plugin lab_target
lab_node 1
must 60 "the node leads" lab_find_leader
lab_mount_nbd "$LAB/disk" [ "$LAB_BIN/ringfence" --socket "$(lab_socket 1)" nbd-proxy --key-file "$LAB/key" "$LAB_VOLUME" ]
expect "the client writes to the old server" write_block 0 before

kill -TERM "$LAB_TARGET"
wait "$LAB_TARGET"
lab_target
expect "the client writes to the new server" write_block 1 after fsync
expect "the medium has both blocks" cmp <(printf '%-4096s' before after) \
	<(dd if="$LAB_AREA" bs=4096 skip=$((LAB_OFFSET / 4096)) count=2 iflag=direct status=none)
