#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Makes writes to an intact quorum disk fail, because its backing store is full or because it is
# mounted. The messages must name the cause, and the node must recover without a restart.
. "$(dirname "$0")/../lib/lab.sh"

export LAB_FENCE=expiry
lab_require_programs mkfs.ext4 fallocate
lab_begin 1

status_shows() {
	tool 1 status | grep -q "$1"
}
has_recovered() {
	lab_is_leader 1 && ! status_shows "fails writes"
}

# A sparse file on a small filesystem acts as a thin LUN. The slot of node 1 is not allocated.
mkdir "$LAB/pool" "$LAB/mnt"
expect_exit 0 mount -t tmpfs -o size=4m pool "$LAB/pool"
lab_on_exit umount -lq "$LAB/mnt" "$LAB/pool"
truncate -s 32M "$LAB/pool/thin"
lab_attach_loop "$LAB/pool/thin"
lab_format "$LAB_LOOP"
LAB_AREA=$LAB_LOOP LAB_DATA=$LAB_LOOP lab_node 1
must 30 "node 1 leads" lab_is_leader 1
fill_pool() {
	lab_signal STOP 1 >/dev/null
	fallocate --punch-hole --offset 4096 --length 4096 "$LAB/pool/thin"
	cat /dev/zero >>"$LAB/pool/filler" 2>/dev/null
	lab_signal CONT 1 >/dev/null
	status_shows "fails writes"
}
must 30 "writes fail" fill_pool
must 30 "the daemon logs the failed write" lab_has_logged 1 ' disk-error '
# The loop driver of some kernels converts every error to EIO, so ask the kernel and not the daemon.
LC_ALL=C expect_exit 1 dd if=/dev/zero of="$LAB_LOOP" bs=1M seek=16 count=1 oflag=direct
if grep -q 'No space left' "$LAB/out"; then
	must 30 "the log has the error" lab_has_logged 1 'disk-error .*error=28'
	must 30 "status names the full pool" status_shows "out of space"
	must 30 "the log names the full pool" lab_has_logged 1 'disk-error .*thin pool'
	say "checked ENOSPC"
else
	expect_output 'Input/output error'
	say "ENOSPC was not checked, because this kernel reports EIO"
fi
rm "$LAB/pool/filler"
must 30 "the node recovers when there is space" has_recovered
lab_stop_node 1

lab_format "$LAB_AREA" --reserve end --force
expect_exit 0 mkfs.ext4 -qF -E nodiscard "$LAB_AREA" 16M
lab_conf 1 >"$LAB/node1.conf"
lab_node 1
must 30 "node 1 leads" lab_is_leader 1
mount "$LAB_AREA" "$LAB/mnt" || lab_skip "this kernel does not mount a device that is open for writing"
tool 1 doctor --config "$LAB/node1.conf" >"$LAB/out" 2>&1
expect_output "The quorum disk is mounted on"
if ! dd if=/dev/zero of="$LAB_AREA" bs=1M seek=20 count=1 oflag=direct 2>/dev/null; then
	must 30 "status names the mount" status_shows "refuses writes to a mounted device"
	never 5 "the daemon asks for a bug report" lab_has_logged 1 restart-needed
	say "checked EBUSY"
fi
expect_exit 0 lab_unmount "$LAB/mnt"
must 30 "the node recovers after the unmount" has_recovered
