#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs `ringfenced --check-config` on valid and invalid files. Checks the exit status and the output.
. "$(dirname "$0")/../lib/lab.sh"

disks_begin
rf keygen "$LAB/key"
# checked EXIT [LINE...]: what it says of a file with these lines.
checked() {
	local wanted=$1
	shift
	printf '%s\n' "[cluster]" "name = lab" "node-id = 1" "[auth]" "key-file = $LAB/key" \
		"[volume db]" "area = $LAB/disk" "fence = expiry" "$@" >"$LAB/conf"
	expect_exit "$wanted" "$LAB_BIN/ringfenced" --config "$LAB/conf" --check-config
}

checked 0 "[health]" "command = test -e /a # b"
expect_output "conf: good"
expect_output "^\[health\] command = test -e /a$"
checked 0 "[health]" 'command = "test -e /a ; test -e /b"'
expect_output "^\[health\] command = .*test -e /a ; test -e /b"
checked 78 "[health]" "command = test -e /a ; test -e /b"
expect_output "conf:10: command: The text after the semicolon"
checked 78 "[hooks]" "timeout = 30.000 ms"
expect_output "conf:10: Invalid timeout"
checked 78 "[network]" "peers = 192.0.2.1 ; 192.0.2.2"
expect_output "conf:10: peers: .* after the semicolon"
checked 78 "[health]" "interval = sometimes"
expect_output "conf:10: Invalid interval"

checked 0 "[health]" "interval = 1.5s" "[hooks]" "timeout = 1h"
expect_output "^\[health\] timeout = 1500 ms$"
checked 78 "[hooks]" "timeout = 1e3 ms"

# A volume needs one of the five fences, also in the daemon itself.
five='Set fence to "reservation, gate", "reservation", "target", "gate" or "expiry"'
checked 78 "[volume log]" "area = $LAB/disk"
expect_output "conf:9: volume log: No fence is set. $five"
expect_exit 78 "$LAB_BIN/ringfenced" --config "$LAB/conf" --socket "$LAB/socket"
expect_output "conf:9: volume log: No fence is set. $five"
checked 78 "[volume log]" "area = $LAB/disk" "device = $LAB/data" "fence = reservation, expiry"
expect_output "conf:12: volume log: Invalid fence \"reservation, expiry\". $five"

# The disks are asked where they are there.
checked 0
expect_output "not compared with the quorum disks: $LAB/disk: Failed to open the quorum disk"
lab_disk area 8
ln -s "$LAB_DEV" "$LAB/disk"
checked 0
expect_output "not compared"
expect_exit 0 make_area "$LAB_DEV"
checked 78
expect_output "no volume named 'db'"
expect_exit 0 make_area --force --volume db "$LAB_DEV"
checked 0
grep "not compared" "$LAB/out" && lab_fail "the disk is there"
checked 78 "[cluster]" "nodes = 3"
expect_output "conf:10: .*nodes.* Remove this line"
checked 78 "[timing]" "heartbeat = 1 s"
expect_output "conf:9: .*timing.* Remove this section"
expect_exit 0 make_area --force --volume db --cluster other "$LAB_DEV"
checked 78
expect_output "belongs to cluster 'other'"

# What ends a start is said to who started it, also where the log is a file.
chmod 640 "$LAB/key"
checked 78 "[log]" "file = $LAB/log"
expect_output "mode 640"
say "good, refused, and neither"
