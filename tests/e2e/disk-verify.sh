#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that verify detects torn, truncated, foreign and misplaced records, inconsistent
# copies, and snapshots. It must report the record, its offset and a remedy. The exit status is
# 0 for a valid area, 1 for a corrupt one and 2 for a foreign device.
# See tests/CASES 11.
. "$(dirname "$0")/../lib/lab.sh"

disks_begin
lab_disk area 32
area=$LAB_DEV
expect_exit 0 make_area "$area"
cp "$LAB_DISKS/area" "$LAB_DISKS/clean"

# fresh: an image of the good area to damage.
fresh() {
	cp "$LAB_DISKS/clean" "$LAB_DISKS/x"
	x=$LAB_DISKS/x
}

# Strides of this area: 3 nodes, 1 volume, K 64.
slot1=1 slot2=3 volume=7 epoch=8 ballot1=9 ballot2=10 history=12 state=76

# Torn: one record of each kind, a byte in its middle.
while read -r name stride; do
	fresh
	write_bytes "$x" $((stride * 4096 + 300)) torn
	expect_exit 1 rf verify "$x"
	expect_output "$name.*byte $((stride * 4096)): corrupt or torn"
	[ "$(grep -c '^damaged' "$LAB/out")" = 1 ] || lab_fail "not one finding: $(cat "$LAB/out")"
	# what to do stands below
	grep -A1 '^damaged' "$LAB/out" | grep -q '^    .' || lab_fail "no advice"
done <<-END
	superblock 0
	slot.of.node.1 $slot1
	mailbox.of.node.1 $((slot1 + 1))
	volume.of.volume.0 $volume
	epoch.of.volume.0 $epoch
	ballot.of.node.1 $ballot1
	history.0 $history
	state.half.0 $state
END

# Empty is never a good record: zeros are unreadable.
fresh
dd if=/dev/zero of="$x" bs=4096 seek=$ballot1 count=1 conv=notrunc status=none
expect_exit 1 rf verify "$x"
expect_output 'ballot of node 1.*not a ringfence record'

# A good record at the wrong place.
fresh
copy_record "$x" $slot1 "$x" $slot2
expect_exit 1 rf verify "$x"
expect_output 'slot of node 2.*stored at the wrong offset'
copy_record "$x" $ballot2 "$x" $ballot1
expect_exit 1 rf verify "$x"
expect_output 'ballot of node 1.*stored at the wrong offset'

# Truncated, as an image that was copied halfway.
fresh
truncate -s $((40 * 4096)) "$x"
expect_exit 1 rf verify "$x"
expect_output 'area is truncated. It ends at byte'
expect_output 'beyond the end'
fresh
truncate -s $((40 * 4096 + 100)) "$x"
expect_exit 1 rf verify "$x"

# Another cluster wrote one of its records here.
lab_disk other 32
other=$LAB_DEV
expect_exit 0 rf format --yes --cluster prod --nodes 3 --volume vol0 --profile fast "$other"
fresh
copy_record "$other" $slot2 "$x" $slot2
expect_exit 1 rf verify "$x"
expect_output 'slot of node 2.*another cluster'
expect_output 'Find the host'
# The whole device belongs to another cluster.
expect_exit 2 rf verify --cluster lab "$other"
expect_output "belongs to cluster 'prod', not 'lab'"
expect_exit 0 rf verify --cluster prod "$other"
expect_exit 2 rf verify "$area" "$other"
expect_output 'hold different quorum areas'
expect_exit 65 rf dump "$area" "$other"
expect_output 'different areas'

# CASES 11: a snapshot beside its origin is named; both are "disk 1".
cp "$LAB_DISKS/area" "$LAB_DISKS/snap"
lab_attach_loop "$LAB_DISKS/snap"
snap=$LAB_LOOP
expect_exit 2 rf verify "$area" "$snap"
expect_output 'snapshot or a clone'
expect_exit 0 rf verify "$snap"
# The area copied to another place of a device.
lab_disk moved 64
dd if="$LAB_DISKS/clean" of="$LAB_DEV" bs=1M seek=4 count=1 conv=notrunc,fsync status=none
expect_exit 2 rf verify "$LAB_DEV"
expect_output 'found at byte 4194304'

# Sectors larger than the area was made for: two writers could share one.
lab_attach_loop "$LAB_DISKS/clean" --sector-size 4096
big=$LAB_LOOP
expect_exit 2 rf verify "$big"
expect_output 'has 4096-byte logical'

# A superblock and a copy of two times.
fresh
"$LAB_BIN/rf-seed" "$x" copy 0 2000
expect_exit 1 rf verify "$x"
expect_output 'superblock copy.*primary and backup superblocks differ'
# Together: a sector that no ballot knows of; released, with an open gate.
lab_use seed
fresh
seed_past "$x"
expect_exit 0 rf verify "$x"
seed "$x" ballot 0 1 instance=0 mbal=0 bal=0 value_node=0 value_incarnation=0
expect_exit 1 rf verify "$x"
expect_output 'epoch of volume 0.*contains epoch 11, but the highest epoch in the election records .ballots. is 0'
fresh
seed_past "$x"
seed "$x" slot 0 1 generation=1 incarnation=$((1000 + 16 + 11)) gate_open=1 state=0x892f902b
seed "$x" epoch 0 0 state=0x96ab1c72
expect_exit 1 rf verify "$x"
expect_output 'Node 1 has given up the leadership, but its heartbeat record shows that its writes are not blocked'

# JSON has every key, also of a finding without a record.
fresh
write_bytes "$x" $((slot1 * 4096 + 300)) torn
expect_exit 1 rf verify --json "$x"
for key in schema verdict findings severity device record offset_bytes offset_bytes_str reason todo; do
	expect_output "\"$key\":"
done
# The device was never written by any of this.
cmp "$LAB_DISKS/area" "$LAB_DISKS/clean" || lab_fail "verify wrote"

# Without a standard error, the disk must not take its descriptor and receive the refusal.
fresh
strace -o "$LAB/opens" -P "$x" -e trace=openat sh -c 'exec "$0" wipe "$1" 2>&- </dev/null' "$LAB_BIN/ringfence" "$x" >/dev/null
expect "wipe has not opened the disk" grep -q openat "$LAB/opens"
! grep ' = 2$' "$LAB/opens" || lab_fail "the disk was opened as the standard error"
cmp "$x" "$LAB_DISKS/clean" || lab_fail "the refusal has changed the disk"
