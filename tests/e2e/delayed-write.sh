#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Demonstrates the limitation of `fence = expiry`. A write of the leader is delayed in the
# storage path for longer than the lease, while the next leader writes the same block. The stale
# write then reaches the disk. `ringfence status` must warn about this risk.
# tests/unit/nbdkit/epoch_switch.c shows that the NBD server rejects such a write.
# See tests/CASES 7.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
lab_require_programs python3
lab_begin 2 --quorum survivors
for i in 1 2; do
	lab_path $i
done
block=$((LAB_OFFSET / 4096 + 8))

# put NODE WORD: a block of this word by its own path, through to the disk.
put() {
	lab_write_block "${LAB_PATH_DEV[$1]}" $block "$2"
}
on_disk() {
	dd if="$LAB_DISKS/shared" bs=4096 skip=$block count=1 status=none | head -n 1
}
is_on_disk() {
	[ "$(on_disk)" = "$1" ]
}

lab_nodes 1 2
must 8 "a first leader" lab_find_leader
old=$LAB_LEADER
put "$old" first
is_on_disk first || lab_fail "the leader's write: '$(on_disk)'"

# With its lease good, it writes; the path takes the write and keeps it.
lab_path_stall "$old"
put "$old" ghost &
LAB_PIDS+=($!)
must 10 "another node leads" lab_find_other_leader "$old"
new=$LAB_LEADER
must 5 "the old leader knows that its lease is over" lab_is_not_leader "$old"
put "$new" second
is_on_disk second || lab_fail "the next leader's write: '$(on_disk)'"
lab_path_resume "$old"
must 10 "the ghost lands: nothing refuses it" is_on_disk ghost

# It is not hidden: every node says what its fence cannot do.
expect_exit 0 tool "$new" status
grep -q "$LAB_VOLUME: advisory only: No fence rejects stale writes" "$LAB/out" || lab_fail "status: $(cat "$LAB/out")"
grep -q 'cannot cancel a write that it has already admitted' "$LAB_ROOT/man/dm-ringfence.7.md" ||
	lab_fail "dm-ringfence(7) does not name the limit"
say "a ghost landed over the next leader's write, as documented"
