#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that `ringfence fence` never reports success if the write of its stop request fails,
# hangs or cannot be read back. The command must exit with an error and name the disk and the
# record. With three quorum disks, a majority is sufficient.
# See tests/CASES 1.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
LAB_MIB=16
lab_begin 2 --quorum survivors
lab_path 1
path=${LAB_PATH_DEV[1]}
unset 'LAB_PATH_DEV[1]'
no_order() {
	rf --json slots "$LAB_AREA" >"$LAB/slots" || lab_fail "slots"
	! grep -q '"order": "stop"' "$LAB/slots" || lab_fail "an order stands"
}

# A path that takes writes and forgets them.
mkdir "$LAB_DISKS/liar"
lab_serve_nbd "$LAB_DISKS/liar/sock" "$LAB/liar.log" eval get_size="stat -Lc %s '$LAB_DISKS/shared'" \
	pread="dd if='$LAB_DISKS/shared' iflag=skip_bytes,count_bytes skip=\$4 count=\$3 status=none" \
	can_write='exit 0' pwrite='cat >/dev/null' can_flush='exit 0' flush='exit 0'
lab_mount_nbd "$LAB_DISKS/liar/disk" --unix "$LAB_DISKS/liar/sock"
lab_attach_loop "$LAB_DISKS/liar/disk" --direct-io=on
liar=$LAB_LOOP

lab_nodes 1 2
must 8 "a first leader" lab_find_leader
victim=$LAB_LEADER

lab_path_fail 1 write
expect_exit 74 rf fence "$victim" --wait "$path"
expect_output "^ringfence fence: $path: Request record \(mailbox\) of node $victim at byte [0-9]+: Failed to write the request: "
expect_output "NOT stopped"
no_order
lab_path_repair 1
expect_exit 74 rf fence "$victim" --wait "$liar"
expect_output "^ringfence fence: $liar: Request record \(mailbox\) of node $victim at byte [0-9]+: The record that was read back (is invalid|differs)"
no_order
lab_path_fail 1 read
expect_exit 74 rf fence "$victim" --wait "$path"
expect_output "$path"
lab_path_repair 1
lab_path_stall 1
expect_exit 124 rf unfence --timeout 300ms "$victim" "$path"
expect_output "Timed out waiting for I/O \($path"
lab_path_resume 1
no_order
expect "it leads on" lab_is_leader "$victim"

# Over the same path, mended.
expect_exit 0 rf --json fence "$victim" --wait "$path"
expect_output '"way": "answered"'
# Without DEVICE the configuration names the disks; a weaker order does not replace it.
expect_exit 0 rf --json fence "$victim" --wait --config "$LAB/node1.conf"
expect_output '"way": "answered"'
sed 's/^name = lab$/name = other/' "$LAB/node1.conf" >"$LAB/other.conf"
expect_exit 65 rf fence "$victim" --wait --config "$LAB/other.conf"
expect_exit 0 rf unfence "$victim" --config "$LAB/node1.conf"
no_order
lab_stop_node 1
lab_stop_node 2

# A node that hangs with no proof, and reads of its slot that fail now and then: what was
# missing before the failure is missing after it.
lab_node 1
must 10 "node 1 leads" lab_is_leader 1
lab_signal STOP 1 >/dev/null
ordered() {
	rf --json slots "$LAB_AREA" | grep -q '"order": "stop"'
}
lab_exclude_udev "$path"
count_reads() {
	awk '{ print $1 }' "/sys/class/block/$(basename "$(realpath "$path")")/stat"
}
has_read() {
	[ "$(count_reads)" -ge "$1" ]
}
# The faults begin once the tool has verified its write and is polling the slot.
(wait_until 30 ordered
wait_until 30 has_read $(($(count_reads) + 4))
while [ ! -e "$LAB/enough" ]; do
	lab_path_fail 1 read
	touch "$LAB/reads-failed"
	lab_hold_fault 0.03
	lab_path_repair 1
	lab_hold_fault 0.05
done) &
LAB_PIDS+=($!)
expect_exit 112 rf fence 1 --wait --timeout 8 "$path"
touch "$LAB/enough"
expect "reads failed while the tool waited" test -e "$LAB/reads-failed"
kill -CONT "${LAB_DAEMON[1]}"
must 5 "it obeys when it wakes up" lab_has_logged 1 ' stop-ordered '
lab_stop_node 1

# Three disks: one that is gone is said, two are enough; one of three is not.
disks=()
for i in 1 2 3; do
	lab_disk "quorum$i" 16
	disks+=("$LAB_DEV")
done
expect_exit 0 rf format --yes --cluster lab --nodes 2 --quorum survivors --profile fast \
	--volume "$LAB_VOLUME" --reserve whole "${disks[@]}"
LAB_AREA="${disks[0]}, ${disks[1]}, ${disks[2]}" LAB_DATA=
rm "$LAB"/node?.conf
lab_nodes 1 2
must 8 "a first leader of three disks" lab_find_leader
expect_exit 2 rf fence "$LAB_LEADER" --wait "${disks[0]}"
expect_exit 2 rf fence "$LAB_LEADER" --wait "${disks[0]}" "${disks[0]}"
expect_exit 0 rf --json fence "$LAB_LEADER" --wait "${disks[0]}" "$LAB/none" "${disks[2]}"
expect_output "$LAB/none: Failed to open the device"
expect_output '"disks_ordered": 2'
expect_output '"way": "answered"'
