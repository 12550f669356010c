# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Checks both gates of the reservation fence on a multipath device that queues I/O: the linear
# map of a service, and the dm-flakey gate.
. ./iscsilib.sh
. ./fencerlib.sh
modprobe -a dm-multipath dm-round-robin dm-flakey brd || { not_ok "a module is missing"; exit 1; }
LUN=/dev/mapper/data
MAP=ringfence-vol-1

has_disk() { dmesg | grep -qF "[sda] Attached SCSI disk"; }
sysfs_of() { echo "/sys/dev/block/$(dmsetup info -c --noheadings -o major,minor $1)"; }
has_write_in_flight() { [ "$(awk '{ print $2 }' "$(sysfs_of $1)/inflight")" -gt 0 ]; }
target_of() { dmsetup table $1 | cut -d ' ' -f 3; }
# start_reservation PARAMETER...
start_reservation() {
	rm -f /tmp/ask && mkfifo /tmp/ask && : >/tmp/said
	rfvm fence /bin/ringfence-fencer reservation device=$LUN grace-ms=200 abort-ms=200 node=2 volume=0 \
		area=00000000000000000000000000000002 "$@" </tmp/ask >/tmp/said 2>/tmp/fencer.err &
	asker=$!
	exec 4>/tmp/ask 7</tmp/said
	ask ""
	ask wait; expect "the fencer has started" "ok 0: *"
}
# lead EPOCH
lead() {
	ask evict $1
	expect "epoch $1 is registered" "ok $1: *"
	ask grant $1 30000
	expect "epoch $1 is granted" "ok $1: *"
}
# queue_write NAME: start a write to this device, which stays queued until release_write.
queue_write() {
	dmsetup message data 0 fail_path /dev/sda
	rfvm io /dev/mapper/$1 write 0 7 >/dev/null 4>&- &
	writer=$!
	until_true 5000 has_write_in_flight $1 || not_ok "the write is not queued"
}
release_write() {
	dmsetup message data 0 reinstate_path /dev/sda
	wait $writer
}

dd if=/dev/zero of=/tmp/lun bs=1M count=8 2>/dev/null
log_in 1
lio add 0 /tmp/lun store=file
echo "0 0 0" >/sys/class/scsi_host/host0/scan
until_true 20000 has_disk || { not_ok "the LUN is missing"; exit 1; }
size=$(blockdev --getsz /dev/sda)
dmsetup create -u mpath-data data --table "0 $size multipath 1 queue_if_no_path 0 1 1 round-robin 0 1 1 /dev/sda 1"
dmsetup mknodes data

start_reservation map=vol
lead 1
ringfence --sys unused $LUN && ok "without a service, the LUN can be mounted" || not_ok "the LUN is claimed"
ask map 1 0 1 $LUN; expect "the fencer creates a map" "ok 1: *"
dmsetup mknodes
DEV=/dev/mapper/$MAP
is "the map covers the LUN and accepts writes" "$size ok" "$(blockdev --getsz $DEV) $(io write 0 1)"
end_fencer
start_reservation map=vol
ask grant 1 30000; expect "a new fencer continues the epoch" "ok 1: *"
is "the map outlasts a fencer" ok "$(io write 0 2)"
exec 5<$DEV
queue_write $MAP
ask revoke 1; expect "a queued write fails the revoke" "failed 1: $MAP: Failed to close the map, because I/O is in flight*"
ask evict 2; expect "a queued write prevents a new epoch" "failed 2: Cannot take the reservation: $MAP: *"
release_write
lead 2
is "the map of the old epoch is closed" "error EIO" "$(target_of $MAP) $(io write 0 3)"
exec 5<&-
dmsetup remove $MAP
ask map 1 0 1 $LUN; expect "the old epoch gets no map" "failed 1: *epoch 1 has ended*"
ask revoke 2; expect "a revoke ignores a missing map" "ok 2: *"
dmsetup create lv --table "0 1024 linear $LUN 0" && dmsetup mknodes lv
exec 5<>/dev/mapper/lv
ask evict 3; expect "a writer of a logical volume prevents a new epoch" "failed 3: *still used by process*"
exec 5</dev/mapper/lv 6<$LUN
lead 3 # The logical volume is still active, and has a reader.
exec 5<&- 6<&-
dmsetup remove lv
# Release 0.5.0 creates its maps without a UUID.
dmsetup create $MAP --table "0 $size linear $LUN 0"
ask revoke 3; expect "the revoke succeeds" "ok 3: *"
is "the revoke closes a map of release 0.5.0" error "$(target_of $MAP)"
dmsetup remove $MAP
end_fencer

DEV=/dev/mapper/vol
# The host does not know of the write cache until it has registered.
set_cache() {
	echo "temporary $1" >/sys/class/scsi_disk/0:0:0:0/cache_type
	dmsetup table data | dmsetup load data && dmsetup resume data
}
set_cache "write through"
rfvm area /dev/ram0 60000 || not_ok "format"
start_reservation name=vol disk=/dev/ram0 module=flakey
is "the gate starts closed" EIO "$(io write 0 1)"
set_cache "write back"
lead 4
is "the gate passes flushes" "write back" "$(cat "$(sysfs_of vol)/queue/write_cache")"
is "the open gate accepts writes" ok "$(io write 0 4)"
table=$(dmsetup table vol+lease)
queue_write vol
echo grant 4 59000 >&4
lasts 200
release_write
ask ""; expect "a renewal waits for a queued write" "ok 4: *"
[ "$table" != "$(dmsetup table vol+lease)" ] && ok "the deadline has moved" || not_ok "the deadline has not moved"
queue_write vol
ask revoke 4; expect "a queued write fails the revoke of the gate" "failed 4: *still in flight*"
ask evict 5; expect "an undrained gate prevents a new epoch" "failed 5: Cannot take the reservation: *"
release_write
ask revoke 4; expect "the gate drains" "ok 4: gate vol is closed and drained"
is "the closed gate rejects writes" EIO "$(io write 0 5)"
exec 5<>$DEV
ask evict 5; expect "a writer above the closed gate does not prevent a new epoch" "ok 5: *"
exec 5<&-
ask grant 5 $((1000 * SLOW)); expect "the next epoch opens the gate" "ok 5: *"
ask wait; expect "the fencer reports the deadline" "shut ok 5: *reason: expired"
[ "$answer" = none ] || end_fencer
