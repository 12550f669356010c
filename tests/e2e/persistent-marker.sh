#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks the persistent crash marker (rule CLEAN_BOOT). The marker must exist whenever a write of
# this host may be in flight, and a clean shutdown must remove it.
. "$(dirname "$0")/../lib/lab.sh"

has_marker() {
	compgen -G "$LAB/var/ringfence/life-*-1" >/dev/null
}

# Starts the host's main daemon with an empty /run, as after a boot, and a private /var/lib.
boot_node() {
	line=$(lab_count_log_lines 1)
	# shellcheck disable=SC2016 # The inner shell expands the arguments.
	ip netns exec "$LAB_TAG-n1" unshare -m sh -c \
		'mount --bind "$1/var" /var/lib && mount -t tmpfs none /run && mount -t tmpfs none /sys/block &&
		exec "$2/ringfenced" --config "$1/node1.conf"' sh "$LAB" "$LAB_BIN" \
		>>"$LAB/node1.log" 2>&1 &
	LAB_DAEMON[1]=$!
	LAB_PIDS+=($!)
}

lab_begin 1
# The long in-flight time keeps a node waiting after a crash until the test stops it.
lab_format "$LAB_AREA" --force --in-flight 60s
lab_target
mkdir -p "$LAB/var/ringfence"
lab_node 1
must 90 "the node joins" lab_has_logged 1 ' joined '
lab_stop_node 1

boot_node
must 30 "the main daemon joins" lab_has_logged_since 1 "$line" ' joined '
has_marker || lab_fail "a running daemon has no persistent marker"
lab_stop_node 1
has_marker && lab_fail "a clean shutdown did not remove the marker"

boot_node
must 30 "the node joins again" lab_has_logged_since 1 "$line" ' joined '
lab_kill_with_holder 1
has_marker || lab_fail "a crash removed the marker"

boot_node
must 30 "the log has a countdown" lab_has_logged_since 1 "$line" ' join-countdown .*waits_for=old-writes'
lab_stop_node 1
has_marker || lab_fail "a daemon that never joined removed the marker of the crashed daemon"
exit 0
