# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Checks that the fencer flushes the page cache of a LUN and of the devices on top of it. The
# map "lun" is this host's view of /dev/ram1, and direct I/O on /dev/ram1 simulates another
# host.
. ./lib.sh
. ./fencerlib.sh
modprobe dm-mod
dmsetup create lun --table "0 8192 linear /dev/ram1 0"
dmsetup mknodes
dmsetup create upper --table "0 4096 linear /dev/mapper/lun 2048"
dmsetup mknodes
exec 8</dev/mapper/lun 9</dev/mapper/upper # prevents the flush at the last close

# Each takes a device and the number of a 4 KiB block.
read_cached() { dd if="$1" bs=4096 skip="$2" count=1 2>/dev/null | head -c 3; }
read_direct() { dd if="$1" bs=4096 skip="$2" count=1 iflag=direct 2>/dev/null | head -c 3; }
write_cached() { printf %s "$3" | dd of="$1" bs=4096 seek="$2" conv=notrunc 2>/dev/null; }
write_direct() { printf %s "$3" | dd of="$1" bs=4096 seek="$2" conv=notrunc,sync oflag=direct 2>/dev/null; }
checksum() { dd if=/dev/ram1 bs=4096 count=1024 iflag=direct 2>/dev/null | md5sum; }

rm -f /tmp/ask && mkfifo /tmp/ask && : >/tmp/said
rfvm fence /bin/ringfence-fencer none cache=/dev/mapper/lun </tmp/ask >/tmp/said 2>/tmp/fencer.err &
asker=$!
exec 4>/tmp/ask 7</tmp/said
ask ""; expect "hello" "ok 0: *"

write_cached /dev/mapper/lun 1 lun
write_cached /dev/mapper/upper 0 top
is "the pages are dirty" "" "$(read_direct /dev/ram1 1)$(read_direct /dev/ram1 256)"
ask flush 1 0 0; expect "flush" "ok 1: "
is "dirty pages of both devices are written" luntop "$(read_direct /dev/ram1 1)$(read_direct /dev/ram1 256)"

write_direct /dev/ram1 0 old
rfvm map /dev/mapper/lun >/tmp/mapped 4>&- &
mapper=$!
until_true 5000 test -s /tmp/mapped
write_direct /dev/ram1 0 new
before=$(checksum)
ask flush 2 0 0; expect "plain flush" "ok 2: "
is "a mapped page survives a plain flush" old "$(read_cached /dev/mapper/lun 0)"
ask flush 2 0 1; expect "flush that invalidates" "ok 2: "
is "the mapped page is dropped" new "$(read_cached /dev/mapper/lun 0)"
is "dropping it wrote nothing" "$before" "$(checksum)"
kill $mapper

# The revoke of a joining node starts a writeback, which hangs.
write_cached /dev/mapper/lun 2 two
dmsetup suspend --nolockfs --noflush lun
ask revoke 0; expect "revoke at joining" "ok 0: *"
ask revoke 3; expect "a writeback that hangs delays no revoke" "ok 3: *"
dmsetup resume lun
ask flush 3 0 0; expect "flush after the device has resumed" "ok 3: "
is "the page is written then" two "$(read_direct /dev/ram1 2)"
end_fencer
