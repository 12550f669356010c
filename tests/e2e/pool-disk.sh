#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Tests the commands that read, repair and erase the quorum area of a pool without a daemon.
# tests/compat/README.md describes the hosts and the locks of the stored pool.
. "$(dirname "$0")/../lib/lab.sh"

disks_begin jq xz nbdkit strace
area=$LAB_DISKS/area
truncate -s 32M "$area"

# ---- format ----
format=(rf format --yes --cluster lab --profile san "$area" --pool)
for option in --volume=v --voters=1 --reserve=start --quorum=majority; do
	expect_exit 64 "${format[@]}" vms "$option"
done
expect_exit 2 "${format[@]}" "$(printf %060d 0)"
expect_exit 0 "${format[@]}" vms
expect_exit 0 rf probe "$area"
expect_output "16 nodes, a pool"
expect_exit 0 rf locks "$area"
expect_output "No lock is held"
expect_exit 2 rf change --offline --voters 1-3 "$area"
expect_output "is a pool, which has neither"
lab_make_key "$LAB/key"
expect_exit 1 nbdkit -U "$LAB/nbd" "$LAB_BUILD/lib/nbdkit-ringfence-plugin.so" "area=$area" "key-file=$LAB/key" \
	"state-dir=$LAB" --run true
expect_output "is a pool"
expect_exit 0 rf wipe --yes "$area"
expect "wipe has left records" cmp -n 32M "$area" /dev/zero
expect_exit 0 make_area "$area" --profile san
expect_exit 2 rf locks "$area"
expect_output "not a pool"

# ---- reading ----
xz -dc "$LAB_ROOT/tests/compat/pool/area.img.xz" >"$area"
lab_attach_loop "$area"
area=$LAB_LOOP
for command in verify slots timeline timing history "watch --once" "dump --hex --record locks"; do
	# shellcheck disable=SC2086 # a command with options
	expect_exit 0 rf $command "$area"
	expect "$command shows a spare node ID" test "$(grep -c 'pool0\.4' "$LAB/out")" = 0
done
expect_exit 0 rf image --to "$LAB_DISKS/image" "$area"
expect_exit 0 rf locks --name backup "$LAB_DISKS/image"
expect_output '^backup +exclusive +held +1 +a '
expect_exit 0 rf locks --node c "$area"
expect_output "No matching lock"
expect_exit 0 rf dump --record locks "$area"
expect_output "held exclusive, wanted exclusive: void"

# ---- corrupt records ----
bucket=$(rf locks --json --name backup "$area" | jq '.locks[0].bucket')
first=$(rf dump --json --record locks "$area" | jq ".records[] | select(.volume == $bucket and .index == 1).offset_bytes")
for node in 1 3 4; do
	write_bytes "$area" $((first + (node - 1) * 4096 + 77)) rot
done
expect_exit 1 rf verify "$area"
expect_output "locks of node 1 in bucket $bucket"
expect_exit 65 rf dump --hex --json --record locks "$area"
expect_exit 0 rf locks --name template "$area"

# expect_unreadable NODES: check which nodes have a corrupt record in the bucket.
expect_unreadable() {
	expect_exit 65 rf locks --name backup "$area"
	expect_output "may still be held"
	expect "the corrupt records are not $1" test "$(rf locks --json "$area" 2>/dev/null | jq -c '[.unreadable[].node]')" = "$1"
}
expect_exit 1 strace -f -o "$LAB/reads" -e trace=/pread "$LAB_BIN/ringfence" repair --dry-run "$area"
expect "the trace does not show the readahead of the lock records" grep -Eq '= [0-9]{6,}$' "$LAB/reads"
expect_unreadable '[1,3,4]'
expect_exit 1 rf repair --yes "$area"
expect_unreadable '[1]'
# A host without a daemon can still be writing to the devices of the pool.
expect_exit 1 rf repair --yes --all-stopped "$area"
expect_output "Node 1 may still hold the locks"
expect_unreadable '[1]'
