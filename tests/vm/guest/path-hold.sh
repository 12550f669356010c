# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Tests holds and the write cache against dm-multipath without multipathd. Each call of
# rf-path-hold exits, so every hold has outlasted its process.
. ./lib.sh
modprobe -a sd_mod dm-multipath dm-round-robin loop
modprobe scsi_debug dev_size_mb=32 add_host=2 vpd_use_hostno=0 delay=0
until_true 20000 test -b /dev/sda -a -b /dev/sdb || { not_ok "no LUN with two paths"; exit 1; }
mkdir -p /run
MAP=/dev/dm-0

# shellcheck disable=SC2046 # one argument for each disk
call() { rf-path-hold "$1" $MAP $(shift; for disk; do echo "/dev/$disk"; done) 2>&1 || echo "status $?"; }
members() { (cd /sys/block/dm-0/slaves && for disk in *; do [ ! -e "$disk" ] || echo "$disk"; done) | xargs; }
table() { dmsetup table mpatha; }
write_block() { dd if=/dev/zero of=$MAP bs=4096 count=1 oflag=direct 2>/dev/null; }
count_loops() { ls -d /sys/block/loop*/loop 2>/dev/null | wc -l; }

is "a disk without a map cannot be held" "Operation not supported" "$(rf-path-hold hold none /dev/sda 2>&1)"

echo "temporary write through" | tee /sys/block/sd[ab]/device/scsi_disk/*/cache_type >/dev/null
echo "0 65536 multipath 0 0 2 1 round-robin 0 1 1 8:0 1 round-robin 0 1 1 8:16 1" | dmsetup create -u mpath-test mpatha
dmsetup mknodes mpatha
is "the map starts without flushes" "write through" "$(cat /sys/block/dm-0/queue/write_cache)"
call adopt-cache sda
call adopt-cache sdb
is "the paths and the map adopt the write cache" "write back" "$(sort -u /sys/block/sd[ab]/queue/write_cache /sys/block/dm-0/queue/write_cache)"

before=$(table)
is "a held path leaves the table" sdb "$(call hold sda)$(members)"
is "a second hold changes nothing" 1 "$(call hold sda)$(count_loops)"
echo "$before" | dmsetup load mpatha 2>/dev/null
is "the kernel rejects a table with the held path" 1 $?
write_block
is "the other path carries data" 0 $?
is "the release restores the table" "$before" "$(call release sda)$(table)"
dmsetup message mpatha 0 fail_path 8:16
is "a failed path stays failed" 1 "$(call hold sda)$(dmsetup status mpatha | grep -c '8:16 F')"
call release sda
dmsetup message mpatha 0 reinstate_path 8:16

dmsetup message mpatha 0 queue_if_no_path
is "all paths are held at once" "" "$(call hold sda sdb)$(members)"
is "both holds are listed" "sda:held sdb:held" "$(call list | xargs)"
write_block &
lasts 500
is "one path returns" sdb "$(call release sdb)$(members)"
wait $!
is "the queued write succeeds" 0 $?
is "the other path returns" "sda sdb" "$(call release sda)$(members)"
is "the device sends flushes again" "write back" "$(cat /sys/block/dm-0/queue/write_cache)"
dmsetup message mpatha 0 fail_if_no_path
is "the groups keep their order" "$before" "$(table)"

echo offline >/sys/block/sdb/device/state
is "an offline path is only withdrawn" sdb:withdrawn "$(call hold sdb)$(call list)"
echo running >/sys/block/sdb/device/state
is "it is held once it has returned" sdb:held "$(call hold sdb)$(call list)"
call release sdb

call hold sdb
echo 1 >/sys/block/sdb/device/delete
is "the hold of a deleted disk remains" "sdb:held" "$(call list)$(call list-lost)"
is "it can be released" 0 "$(call release-lost)$(call list-lost)$(count_loops)"
is "no record remains" "" "$(ls /run/ringfence-paths)"
