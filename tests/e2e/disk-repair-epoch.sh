#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a volume can be recovered after the only copy of a ballot is lost, with or without
# the epoch record, and after a rollback of the quorum area. repair must refuse while any node
# is running, and otherwise advance the epoch. The next leader must find the committed state,
# and no stale write may reach the disk.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 3
lab_target
epoch=8 ballot=8 # strides: the sector, and ballot of node N behind it
tear() {
	write_bytes "$LAB_AREA" $(($1 * 4096 + 300)) torn
}
epoch_of() {
	tool "$1" leader "$LAB_VOLUME" | sed 's/.* epoch //'
}
nobody_leads() {
	! lab_leader >/dev/null
}

lab_start_workload
echo kept | tool "$LAB_LEADER" state put "$LAB_VOLUME" || lab_fail "state put"
for lost in ballot both; do
	leader=$LAB_LEADER was=$(epoch_of "$LAB_LEADER")
	lab_kill_with_holder "$leader"
	tear $((ballot + leader))
	expect_exit 1 rf verify "$LAB_AREA"
	expect_output 'ringfence repair --all-stopped'
	grep -q 'format' "$LAB/out" && lab_fail "verify says format: $(cat "$LAB/out")"
	expect_exit 107 rf repair --yes --all-stopped "$LAB_AREA"
	expect_output "are running: node [1-3] \(.*stop ringfenced on all hosts first"
	for i in "${!LAB_DAEMON[@]}"; do
		lab_kill_with_holder "$i"
	done
	[ $lost = ballot ] || tear $epoch
	expect_exit 1 rf repair --yes "$LAB_AREA"
	expect_output '--all-stopped to continue with a new, higher epoch'
	mark=$(lab_mark)
	expect_exit 0 rf repair --yes --all-stopped "$LAB_AREA"
	expect_output 'starts epoch [1-9][0-9]{9},'
	expect_exit 0 rf verify "$LAB_AREA"
	lab_nodes 1 2 3
	must 10 "somebody leads after repair ($lost)" lab_find_leader
	now=$(epoch_of "$LAB_LEADER")
	[ "$now" -gt "$was" ] || lab_fail "epoch $now after $was"
	must 5 "the next leader writes ($lost)" lab_wrote_since "$mark"
	[ "$(tool "$LAB_LEADER" state get "$LAB_VOLUME")" = kept ] || lab_fail "the state is lost"
	say "$lost: epoch $was, then $now"
done

# An array puts the area back as it was some leaderships ago: nothing in it says so, but the
# target refuses what it has seen before, and the operator passes on what it says.
area_bytes=$((89 * 4096))
for i in "${!LAB_DAEMON[@]}"; do
	lab_stop_node "$i"
done
head -c $area_bytes "$LAB_AREA" >"$LAB_DISKS/snapshot"
for _ in 1 2; do
	lab_nodes 1
	lab_nodes 2
	must 10 "somebody leads" lab_find_leader
	was=$(epoch_of "$LAB_LEADER")
	lab_stop_node 1
	lab_stop_node 2
done
dd if="$LAB_DISKS/snapshot" of="$LAB_AREA" bs=4096 conv=notrunc,fsync status=none
expect_exit 0 rf repair --yes --all-stopped "$LAB_AREA"
expect_output 'nothing to repair'
expect_exit 64 rf repair --yes --above "$was" "$LAB_AREA"
expect_exit 0 rf repair --yes --all-stopped --above "$was" "$LAB_AREA"
expect_exit 0 rf verify "$LAB_AREA"
mark=$(lab_mark)
lab_nodes 1 2 3
must 10 "somebody writes after the area went back" lab_wrote_since "$mark"
now=$(epoch_of "$LAB_LEADER")
[ "$now" -gt "$was" ] || lab_fail "epoch $now, the target had seen $was"
lab_check
