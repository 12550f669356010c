#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Replaces one of three quorum disks with a blank disk. The nodes must stop using it and report
# that. One command must fill the disk while the nodes run. The new disk must then count towards
# the majority, also for nodes that are stopped or have never run, and the replaced disk must be
# rejected.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 3
for q in 1 2 3; do
	lab_disk "quorum$q" 4
	disk[q]=$LAB_DEV
done
expect_exit 0 rf format --yes --cluster lab --nodes 4 --voters 1-3 --volume "$LAB_VOLUME" \
	--profile fast --reserve whole "${disk[@]}"
dd if=/dev/zero of="$LAB_DATA" bs=1M count=1 conv=notrunc,fsync status=none
LAB_AREA="${disk[1]},${disk[2]},${disk[3]}" LAB_OFFSET=0
lab_target
blank() {
	cp "$LAB_DISKS/quorum$1" "$LAB_DISKS/old$1"
	dd if=/dev/zero of="${disk[$1]}" bs=1M count=4 conv=notrunc,fsync status=none
}
good() {
	local i
	for i in "${!LAB_DAEMON[@]}"; do
		tool "$i" --json status | grep -q "\"disks_good\": $1" || return 1
	done
}

lab_start_workload
echo kept | tool "$LAB_LEADER" state put "$LAB_VOLUME" || lab_fail "state put"
lab_stop_node 3
must 30 "somebody leads" lab_find_leader
expect_exit 2 rf repair --yes --replace "${disk[2]}" "${disk[1]}" "${disk[3]}"
expect_output "nodes resume using it automatically"

blank 2
must 90 "the nodes let go of it" good 2
expect_exit 0 tool 1 status
expect_output "${disk[2]}: The disk is blank .*ringfence repair --replace ${disk[2]}"
expect_exit 1 tool 1 doctor --config "$LAB/node1.conf"
expect_output "FAIL damage .*blank"
expect_exit 2 rf verify "${disk[@]}"
expect_output "not a disk of this quorum area"
lab_disk raw 4
write_bytes "$LAB_DEV" 8192 "data without a signature"
expect_exit 107 rf repair --yes --replace "$LAB_DEV" "${disk[1]}" "${disk[3]}"
expect_output "contains data at byte 8192"
expect "the data was overwritten" grep -q "data without a signature" "$LAB_DEV"
# repair has no option --force, so it must not advise that option for a file that is in use.
lab_disk attached 4
expect_exit 107 rf repair --yes --replace "$LAB_DISKS/attached" "${disk[1]}" "${disk[3]}"
expect_output "Use a blank device that is not in use"
expect_exit 0 rf repair --dry-run --replace "${disk[2]}" "${disk[1]}" "${disk[3]}"
expect_output "would become disk 2"
expect_exit 2 rf verify "${disk[@]}"
expect_exit 0 rf repair --yes --replace "${disk[2]}" "${disk[1]}" "${disk[3]}"
expect_output "is disk 2 of cluster 'lab'"
grep -q 'does not use' "$LAB/out" && lab_fail "somebody does not take it: $(cat "$LAB/out")"
must 60 "all three are used" good 3
must 60 "every record is good again" rf verify "${disk[@]}"

# Now it has to count: the first disk is gone, and so is the leader.
blank 1
must 90 "the nodes let go of the first one" good 2
lab_kill_node "$LAB_LEADER"
lab_nodes 3
must 30 "another node writes, on the new disk and the third" lab_wrote_since "$LAB_MARK"
must 30 "it leads" lab_find_leader
[ "$(tool "$LAB_LEADER" state get "$LAB_VOLUME")" = kept ] || lab_fail "the state is lost"
say "$LAB_GAP"

# The first one as it was comes back, after another one took its place.
expect_exit 0 rf repair --yes --replace "${disk[1]}" "${disk[2]}" "${disk[3]}"
must 60 "all three are used" good 3
dd if="$LAB_DISKS/old1" of="${disk[1]}" bs=1M conv=notrunc,fsync status=none
replaced() {
	tool 3 status | grep -q "^${disk[1]}: This device was quorum disk 1 of cluster 'lab', but it has been replaced"
}
must 90 "it is said what the old disk is" replaced
must 90 "the old disk is let go of" good 2

# A new helper process or daemon must not use it either, not even until it has checked the others.
lines=$(lab_count_log_lines 3)
has_reopened() { lab_has_logged_since 3 "$lines" 'quorum disk 0 reopened'; }
kill -KILL "$(pgrep -x -P "${LAB_DAEMON[3]}" ringfence-open)" || lab_fail "node 3 has no ringfence-open"
never 17 "a new helper uses the replaced disk" has_reopened
lab_stop_node 3
lab_nodes 3
must 90 "the new daemon reports the old disk" replaced
has_reopened && lab_fail "a new daemon has used the replaced disk"
lab_check
