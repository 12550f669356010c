# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Checks that no discard reaches an untested array, even after a rescan while the fencer does not run.
. ./iscsilib.sh
for m in dm-multipath dm-round-robin; do modprobe $m; done

make_map() { echo "0 $size $3" | dmsetup create -u "$2" $1 && dmsetup mknodes $1; } # NAME UUID TARGET
has_disk() { dmesg | grep -qF "[sda] Attached SCSI disk"; }
# try_discard DEVICE: print the first byte of a block that was written as "x" and then discarded.
try_discard() {
	rfvm io $1 write 0 120 >/dev/null
	rfvm io $1 discard 0 >/dev/null
	dd if=/dev/sda bs=4096 count=1 iflag=direct 2>/dev/null | head -c 1 | tr '\0' 0
}

dd if=/dev/zero of=/tmp/lun bs=1M count=8 2>/dev/null
log_in 1
lio add 0 /tmp/lun store=file thin=yes
echo "0 0 0" >/sys/class/scsi_host/host0/scan
until_true 20000 has_disk || { not_ok "the LUN is missing"; exit 1; }
size=$(blockdev --getsz /dev/sda)
multipath="multipath 0 0 1 1 round-robin 0 1 1 /dev/sda 1"
make_map data mpath-data "$multipath"
make_map gate RINGFENCE-gate "linear /dev/mapper/data 0"
is "a discard reaches the LUN before a fencer has run" 0 "$(try_discard /dev/mapper/gate)"

printf 'wait\nevict 1\ngrant 1\n' | rfvm fence /bin/ringfence-fencer reservation device=/dev/mapper/data \
	area=00000000000000000000000000000002 volume=0 node=1 grace-ms=200 >/tmp/out 2>/tmp/fencer.err
is "the fencer disables discards on the path" x "$(try_discard /dev/sda)"
is "the fencer disables WRITE SAME" 0 "$(cat /sys/block/sda/queue/write_zeroes_max_bytes)"

echo 1 >/sys/block/sda/device/rescan
is "the rescan has reset the disk driver's setting" unmap "$(cat /sys/class/scsi_disk/*/provisioning_mode)"
is "the map rejects discards after a rescan" x "$(try_discard /dev/mapper/data)"
echo "0 $size $multipath" | dmsetup load data && dmsetup resume data
is "the gate rejects discards after a rescan and a reload of the map" x "$(try_discard /dev/mapper/gate)"
echo "# a discard on the path itself leaves $(try_discard /dev/sda) on Linux $(uname -r)"
