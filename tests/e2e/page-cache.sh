#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that no cached or dirty page of a volume's devices survives into the next epoch. Each
# node has its own loop devices, and therefore its own page cache. The script keeps the devices
# open, which prevents the flush that Linux does at the last close.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
lab_needs addpart mkfs.ext4 python3
lab_begin 2 --quorum survivors
lab_disk first 8
lab_disk second 16
first=() second=()
for node in 1 2; do
	lab_attach_loop "$LAB_DISKS/first"
	first[node]=$LAB_LOOP
	lab_attach_loop "$LAB_DISKS/second" --partscan
	second[node]=$LAB_LOOP
	lab_exclude_udev "$LAB_LOOP"
	addpart "${second[node]}" 1 2048 16384 || lab_skip "cannot add a partition"
	must 5 "the partition has a device node" test -b "${second[node]}p1"
	sleep infinity 3<"${first[node]}" 4<"${second[node]}p1" &
	LAB_PIDS+=($!)
done
lab_disk area 8
LAB_AREA=$LAB_DEV
lab_format "$LAB_AREA" --quorum survivors --reserve whole
for node in 1 2; do
	LAB_DATA="${first[node]}, ${second[node]}" lab_conf $node >"$LAB/node$node.conf"
done

# read_byte PATH [OFFSET] and write_byte PATH VALUE use the page cache and do not sync.
read_byte() {
	dd if="$1" bs=1 skip="${2:-0}" count=1 status=none
}

write_byte() {
	printf %s "$2" | dd of="$1" conv=notrunc status=none
}

hand_to() {
	must 10 "node $1 takes over" tool $((3 - $1)) handover --to "$1" "$LAB_VOLUME"
	must 10 "node $1 leads" lab_is_leader "$1"
}

has_fault() {
	tool "$1" --json status | grep -q '"unsafe-fence"'
}

lab_node 1
must 10 "node 1 leads" lab_is_leader 1
write_byte "${first[1]}" 0
write_byte "${second[1]}p1" 0
lab_node 2
must 10 "node 2 follows" lab_knows_leader 2 1

# Each leader increments a counter without a sync, and the follower reads it in the meantime.
leader=1
for value in 0 1 2 3; do
	follower=$((3 - leader))
	for devices in "${first[leader]} ${first[follower]}" "${second[leader]}p1 ${second[follower]}p1"; do
		expect "${devices% *} has the counter $value" [ "$(read_byte "${devices% *}")" = $value ]
		write_byte "${devices% *}" $((value + 1))
		read_byte "${devices#* }" >/dev/null
	done
	hand_to $follower
	expect "the dirty page is on the medium" [ "$(read_byte "$LAB_DISKS/first")" = $((value + 1)) ]
	expect "so is the dirty page of the partition" \
		[ "$(read_byte "$LAB_DISKS/second" 1048576)" = $((value + 1)) ]
	leader=$follower
done

# A page that is mapped on the follower shows the new data when that node leads.
coproc MAPPER {
	exec python3 -uc '
import mmap, sys
with open(sys.argv[1], "rb") as device:
    page = mmap.mmap(device.fileno(), 4096, prot=mmap.PROT_READ)
for _ in sys.stdin:
    print(chr(page[0]))' "${first[2]}"
}
LAB_PIDS+=("$MAPPER_PID")
read_mapping() {
	echo >&"${MAPPER[1]}"
	read -r mapped <&"${MAPPER[0]}"
}
read_mapping
expect "the mapping shows the old data" [ "$mapped" = 4 ]
write_byte "${first[1]}" M
head -c 8388607 /dev/urandom | tee "$LAB/rest" |
	dd of="${first[1]}" bs=1M seek=1 oflag=seek_bytes conv=notrunc status=none
hand_to 2
read_mapping
expect "the mapping shows '$mapped', not the new data" [ "$mapped" = M ]
expect "dropping a mapped page wrote nothing" cmp -i 1:0 "$LAB_DISKS/first" "$LAB/rest"

# A file system that is mounted on the follower keeps it from leading until it is unmounted.
mkfs.ext4 -q -F "${second[2]}p1" || lab_fail "mkfs.ext4"
hand_to 1
mkdir "$LAB/mnt"
mount -o ro "${second[2]}p1" "$LAB/mnt" || lab_skip "cannot mount ext4"
LAB_MOUNTS+=("$LAB/mnt")
lines=$(lab_count_log_lines 2)
tool 1 handover --to 2 "$LAB_VOLUME" >/dev/null 2>&1
must 10 "node 2 reports the mounted file system" has_fault 2
must 10 "node 1 leads again" lab_is_leader 1
lab_has_logged_since 2 "$lines" ' active volume=' && lab_fail "node 2 led with a mounted file system"
lab_unmount "$LAB/mnt"
must 10 "the fault is cleared" eval '! has_fault 2'
hand_to 2
