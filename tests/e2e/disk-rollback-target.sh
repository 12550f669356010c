#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Rolls the quorum area back while the NBD server runs, and deletes the epochs that the hosts
# have recorded. The server must reject the old epoch, and all nodes must learn of the rollback.
# No node may claim the volume until repair has raised the epoch above the last one that the
# server has served.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 3
lab_target
command -v jq >/dev/null || lab_skip "needs jq; run tools/packaging/bootstrap"
lab_start_workload
epoch() { tool 1 --json status | jq '.volumes[0].epoch'; }
all_know() { [ "$(grep -lE ' (disk-behind|went-back-heard) ' "$LAB"/node?.log | wc -l)" = 3 ]; }

dd if="$LAB_AREA" of="$LAB/copy" bs=1M count=1 iflag=direct status=none
old=$(epoch)
while [ "$(epoch)" -lt $((old + 5)) ]; do
	mark=$(lab_mark)
	tool "$LAB_LEADER" resign "$LAB_VOLUME" >/dev/null 2>&1
	must 10 "the next one writes" lab_wrote_since "$mark"
	must 5 "a leader" lab_find_leader
done

for i in 1 2 3; do lab_kill_with_holder $i; done
served=$(sed -n 's/^rf-served-1 \([0-9]*\) .*/\1/p' "$LAB"/target/*.served)
rm "$LAB"/epochs-*
dd if="$LAB/copy" of="$LAB_AREA" bs=1M oflag=direct conv=notrunc status=none
lab_nodes 1 2 3
must 30 "each node knows that the disk is behind" all_know
must 30 "a node logs both epochs" \
	grep -q "NBD server has served epoch $served, but the quorum disk has epoch" "$LAB"/node?.log
grep -q "reason=disk_behind .* current=$served " "$LAB/target.log" || lab_fail "the target says nothing"
spent=$(epoch)
[ "$spent" -le $((old + 4)) ] || lab_fail "epochs $old to $spent were spent in vain"

for i in 1 2 3; do lab_stop_node $i; done
expect_exit 0 "$LAB_BIN/ringfence" repair --yes --all-stopped --above "$served" "$LAB_AREA"
mark=$(lab_mark)
lab_nodes 1 2 3
must 30 "somebody writes" lab_wrote_since "$mark"
say "target ahead: served $served, claimed $old to $spent, then $LAB_GAP"
