# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Checks for both kinds of gate that no cached or dirty page of a closed gate survives into the
# next epoch. Direct writes to /dev/ram0 simulate the previous leader.
. ./lib.sh
. ./fencerlib.sh
load_module
modprobe dm-flakey
modprobe loop
modprobe ext4
REGION=64
DATA=1048576
rfvm area /dev/ram0 60000 || not_ok "format"
epoch=4

cached_byte() { dd if=$DEV bs=1 skip="${1:-0}" count=1 2>/dev/null; } # [OFFSET]
partition_byte() { dd if=/dev/mapper/part bs=1 count=1 2>/dev/null; }
try_next_epoch() {
	epoch=$((epoch + 1))
	own $epoch
	ask grant $epoch 50000
}
hold_mapping() {
	rm -f /tmp/mapped
	rfvm map $DEV >/tmp/mapped 4>&- &
	mapper=$!
	until_true 5000 test -s /tmp/mapped || not_ok "$kind: cannot map the gate"
}

for kind in ringfence flakey; do
	mkfs.ext4 -q -F -b 4096 -O ^has_journal -E offset=$DATA,nodiscard /dev/ram0 4M || not_ok "mkfs"
	start_fencer device=/dev/ram0 module=$kind

	exec 5<$DEV
	echo "0 8 delay $DEV 0 0" | dmsetup create part
	try_next_epoch; expect "$kind: a map of unknown kind prevents the grant" "busy *: gate vol is mounted or held*device dm-*"
	dmsetup remove part

	mount -r -t ext4 $DEV /mnt
	try_next_epoch; expect "$kind: so does a read-only mount" "busy *: gate vol is mounted or held*mount /mnt*"
	umount /mnt

	losetup -r /dev/loop0 $DEV
	try_next_epoch; expect "$kind: so does a loop device" "busy *: gate vol is mounted or held*device loop0*"
	losetup -d /dev/loop0
	is "$kind: the gate is still closed" "" "$(io write 0 1 | grep ok)"

	rfvm io /dev/ram0 write $DATA 111 >/dev/null
	rfvm io /dev/ram0 write $((DATA + 2097152)) 111 >/dev/null
	hold_mapping
	dd if=$DEV of=/dev/null bs=4096 skip=512 count=1 2>/dev/null
	rfvm io /dev/ram0 write $DATA 110 >/dev/null
	rfvm io /dev/ram0 write $((DATA + 2097152)) 110 >/dev/null
	is "$kind: the standby maps an old block" o "$(cached_byte)"
	rfvm io /dev/ram0 write $((DATA + 1048576)) 110 >/dev/null
	dd if=/dev/zero of=$DEV bs=4096 seek=256 count=1 conv=notrunc 2>/dev/null
	is "$kind: the cache of the standby accepts a write" 0 $?
	echo "0 8 linear $DEV 4096" | dmsetup create part && dmsetup mknodes part
	exec 6</dev/mapper/part
	rfvm io /dev/ram0 write $((DATA + 2097152)) 111 >/dev/null
	partition_byte >/dev/null
	rfvm io /dev/ram0 write $((DATA + 2097152)) 110 >/dev/null
	is "$kind: a partition map caches an old block" o "$(partition_byte)"
	try_next_epoch; expect "$kind: descriptors, a mapping and a partition map allow the grant" "ok *"
	is "$kind: the partition map reads the current block" n "$(partition_byte)"
	exec 6<&-
	dmsetup remove part
	is "$kind: the leader reads the current blocks" "n n" "$(cached_byte) $(cached_byte 2097152)"
	kill $mapper
	wait $mapper 2>/dev/null
	sync
	is "$kind: the write of the standby never lands" ok "$(rfvm io /dev/ram0 read $((DATA + 1048576)) 110)"

	# The descriptor is now from an older epoch, and is closed while the grant waits.
	ask revoke $epoch; expect "$kind: revoke" "ok *"
	epoch=$((epoch + 1))
	own $epoch
	usleep 400000 4>&- &
	exec 5<&-
	ask grant $epoch 50000; expect "$kind: the grant waits for a short-lived opener" "ok *"

	end_fencer
	ringfence-fencer --detach gate name=vol >/dev/null
done
unload_module
