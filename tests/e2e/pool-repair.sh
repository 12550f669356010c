#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Corrupts a lock record and replaces a quorum disk while a pool is in use. No lock may be lost.
. "$(dirname "$0")/../lib/lab.sh"
lab_use pool

lab_needs jq
# Node 3 never starts, so that no renewal reads its host lease.
lab_begin_pool 3
disks=()
for name in q1 q2 q3; do
	lab_disk "$name" 4
	disks+=("$LAB_DEV")
done
lab_format "${disks[@]}" --heartbeat 250ms --suspect 2s --isolation 4s --lease 5s --slot-timeout 3s --in-flight 5s
LAB_AREA="${disks[0]}, ${disks[1]}, ${disks[2]}"
# The third disk is lost before the daemons start.
dd if=/dev/zero of="${disks[2]}" bs=1M count=4 oflag=direct status=none
lab_start_pool 1 2

# These names share a bucket, so that their record is longer than one sector.
names=()
for suffix in 0 190 212 534; do
	names+=("$(printf %0127d "$suffix")")
done
mkfifo "$LAB/release"
command=(cat "$LAB/release")
for name in "${names[@]}"; do
	command=("$LAB_BIN/ringfence" --socket "$(lab_socket 1)" lock -n "$LAB_POOL" "$name" -- "${command[@]}")
done
"${command[@]}" &
holder=$!
LAB_PIDS+=("$holder")

# shows_locks DISK: succeed if this disk alone has all locks of node 1 in one record.
shows_locks() {
	rf dump --json --record locks "$1" 2>/dev/null >"$LAB/dump.json" &&
		json_true '.records[0] | .index == 1 and [.fields.entries[].held] == [range(4) | "exclusive"]' "$LAB/dump.json"
}
must 60 "node 1 holds the locks" shows_locks "${disks[1]}"
offset=$(jq '.records[0].offset_bytes' "$LAB/dump.json")
expect_exit 74 rf locks "${disks[0]}"

expect_exit 0 rf repair --yes --replace "${disks[2]}" "${disks[@]:0:2}"
expect_exit 0 shows_locks "${disks[2]}"
must 60 "the nodes write all their ballots to the new disk" rf verify "${disks[@]}"

# ---- a ballot in the unused host lease ----
ballot=$(rf dump --json --unused --record claims "${disks[0]}" | jq -e '.records[] | select(.record == "ballot" and .volume == 2 and .index == 1).offset_bytes') ||
	lab_fail "The dump lacks the ballot."
write_bytes "${disks[0]}" "$ballot" rot
must 60 "node 1 rewrites its ballot" rf verify "${disks[@]}"

# corrupt DISK...: destroy the second sector of the record.
corrupt() {
	local disk
	for disk in "$@"; do
		dd if=/dev/zero of="$disk" bs=512 seek=$((offset / 512 + 1)) count=1 oflag=direct status=none
	done
}

# ---- a running owner, through its own daemon and through another one ----
for node in 1 2; do
	corrupt "${disks[@]}"
	expect_exit 65 rf locks --config "$LAB/node2.conf" "$LAB_POOL"
	expect_exit 1 rf verify "${disks[@]}"
	expect_output "locks of node 1 in bucket"
	expect_exit 1 rf --socket "$LAB/none" repair --yes "${disks[@]}"
	# One disk cannot show that the owner is running, which is no reason to evict it.
	expect_exit 1 tool "$node" repair --yes "${disks[0]}"
	expect_output "Node 1 may still hold the locks in this record. Specify all quorum disks"
	# On a loaded machine, the owner can miss enough heartbeats to be reported as silent.
	must 60 "the owner rewrites its record" tool "$node" repair --yes "${disks[@]}"
	for disk in "${disks[@]}"; do
		expect_exit 0 shows_locks "$disk"
	done
done
: >"$LAB/release"
expect "the holder has lost a lock" wait "$holder"

# ---- a stopped owner, while the other host keeps running ----
lab_stop_node 1
write_bytes "${disks[0]}" "$offset" rot
expect_exit 0 rf locks "${disks[@]}"
expect_exit 0 rf repair --yes "${disks[@]}"
write_bytes "${disks[0]}" "$offset" rot
write_bytes "${disks[1]}" "$offset" rot
expect_exit 0 rf repair --yes "${disks[@]}"
expect_output "reset to empty"
expect_exit 0 tool 2 lock -n "$LAB_POOL" "${names[0]}" -- true
expect "the repaired record has caused an eviction" test "$(grep -c host-evicted "$LAB/node2.log")" = 0

# ---- the same write lands after the owner has rejoined and has taken the locks again ----
dd if="${disks[0]}" of="$LAB/repaired" bs=4096 skip=$((offset / 4096)) count=1 iflag=direct status=none
lab_start_pool 1
"${command[@]}" &
holder=$!
LAB_PIDS+=("$holder")
for disk in "${disks[@]}"; do
	must 60 "node 1 holds the locks again" shows_locks "$disk"
	dd if="$LAB/repaired" of="$disk" bs=4096 seek=$((offset / 4096)) oflag=direct status=none
done
expect_exit 1 tool 2 lock -nv "$LAB_POOL" "${names[0]}" -- true
expect_output "Node 1"
must 60 "the owner restores its record" shows_locks "${disks[0]}"
: >"$LAB/release"
expect "the holder has lost a lock" wait "$holder"
lab_stop_node 1
lab_stop_node 2
expect_exit 0 rf verify "${disks[@]}"

# ---- the recovery from a rollback also works for host leases ----
expect_exit 0 rf repair --yes --all-stopped --above 50 "${disks[@]}"
lab_start_pool 1 2
expect_exit 0 tool 2 lock -n "$LAB_POOL" "${names[0]}" -- true
expect "the epoch was not raised" lab_status_is 2 ".volumes[0].epoch > 50"

# ---- the status names the rollback of one disk ----
# A heartbeat can overwrite the old slot before its node has read it, so the copy is repeated.
reports_rollback() {
	dd if="$LAB/snapshot" of="${disks[2]}" bs=1M oflag=direct status=none
	tool 1 status | grep "Quorum disk ${disks[2]} was rolled back. A majority"
}
dd if="${disks[2]}" of="$LAB/snapshot" bs=1M iflag=direct status=none
must 60 "the status names the rollback" reports_rollback
