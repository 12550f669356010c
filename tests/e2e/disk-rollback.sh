#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Restores a quorum disk from a snapshot while all daemons are stopped. No epoch may be issued
# twice, each node must log why it does not claim the volume, and the recommended repair must
# work.
# See tests/CASES 11.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry

stop_all() {
	local i
	for i in 1 2 3; do
		lab_stop_node $i
	done
}

all_say_behind() {
	[ "$(grep -l ' disk-behind ' "$LAB"/node?.log | wc -l)" = 3 ]
}

lab_begin 3 --profile fast
command -v jq >/dev/null || lab_skip "needs jq; run tools/packaging/bootstrap"
lab_nodes 1 2 3
must 20 "a first leader" lab_find_leader
stop_all
dd if="$LAB_AREA" of="$LAB/copy" bs=1M count=1 iflag=direct status=none
lab_nodes 1 2 3
must 20 "a second leader" lab_find_leader
stop_all

dd if="$LAB/copy" of="$LAB_AREA" bs=1M oflag=direct conv=notrunc status=none
lab_nodes 1 2 3
must 20 "each node says that the disk is behind" all_say_behind
! lab_find_leader || lab_fail "node $LAB_LEADER leads on a disk that went back"
stop_all

# Who was stopped first has seen least.
seen=$(sed -n 's/.* disk-behind .*seen=\([0-9]*\).*/\1/p' "$LAB"/node?.log | sort -n | tail -n 1)
expect_exit 0 "$LAB_BIN/ringfence" repair --yes --all-stopped --above "$seen" "$LAB_AREA"
lab_nodes 1 2 3
must 20 "a leader after the repair" lab_find_leader
now=$(tool "$LAB_LEADER" --json status | json_true '.volumes[0].epoch')
[ "$now" -gt "$seen" ] || lab_fail "epoch $now is not above $seen"
