#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Makes the device behind the NBD server lose acknowledged writes. Linux reports this only once,
# so the server must refuse the volume from then on, even after a restart. Each node may use at
# most one epoch to discover that. After an administrator has cleared the failure, a node must
# become leader again automatically.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 3
lab_path 9 # the target's own way to the disk: no node has that number
data=${LAB_PATH_DEV[9]}
serve() { LAB_DATA=$data lab_target; }
epoch() { tool 1 --json status | sed -n 's/.*"epoch": *\([0-9]*\).*/\1/p' | sort -n | tail -n 1; }
all_know() {
	local i
	for i in 1 2 3; do
		lab_has_logged "$i" ' (fencer|degraded) .*device lost writes' || return
	done
}
serve
lab_start_workload
begun=$(epoch)

lab_path_fail 9 write
tool "$LAB_LEADER" resign "$LAB_VOLUME" --timeout 100ms >/dev/null 2>&1 # cannot be drained
must 20 "the target says what happened" grep -q "The device lost writes" "$LAB/target.log"
lab_path_repair 9 # too late: what was to be written is gone
must 30 "every node hears of it" all_know
spent=$(epoch)
[ "$spent" -le $((begun + 3)) ] || lab_fail "epochs $begun to $spent were spent in vain"

marker=$(ls "$LAB"/target/*.failed)
grep -qF "$marker" "$LAB/target.log" || lab_fail "the log does not name $marker"
lab_stop_process "$LAB_TARGET"
serve
mark=$(lab_mark)
# The nodes probe the server more often than every 5 s.
never 5 "a restart alone has cleared the failure" lab_find_leader
expect "no epoch is spent on it" [ "$(epoch)" -eq "$spent" ]

rm "$marker"
lab_stop_process "$LAB_TARGET"
serve
must 30 "somebody writes" lab_wrote_since "$mark"
say "lost writes: epochs $begun to $spent, then $LAB_GAP"
