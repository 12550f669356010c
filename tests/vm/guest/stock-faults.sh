# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Tests the dm-flakey gate on a SCSI disk with a fencer that dies, a write that hangs, requests
# other than plain writes, another program that changes the table, and file systems.
. ./lib.sh
. ./fencerlib.sh
signed_modules_only
modprobe sd_mod
modprobe scsi_debug dev_size_mb=16 delay=0 lbpu=1 lbpws=1
until_true 20000 test -b /dev/sda || not_ok "no SCSI disk"
echo "0 32768 linear /dev/sda 0" | dmsetup create low && dmsetup mknodes low
detach() { ringfence-fencer --detach gate name=vol "$@" 2>&1; }
every_kind() { echo "$(io write 0 7) $(io zero 4096) $(io discard 8192) $(io flush 0) $(io sgio 0)"; }

rfvm area /dev/ram0 9000
start_fencer device=/dev/mapper/low
ask grant 1 8000; expect "a lease that is too short" "failed 1: *lease of 10 s or more*Install the module dm-ringfence"
end_fencer
rfvm area /dev/ram0 10000
start_fencer device=/dev/mapper/low module=ringfence
ask grant 1 8000; expect "who asks for the module gets no other gate" "failed 1: *Failed to load the table*"
end_fencer

start_fencer device=/dev/mapper/low
ask grant 2 9900; expect "grant" "ok 2: *"
is "open: write, zeroes, discard and flush pass, SG_IO does not" "ok ok ok ok ENOTTY" "$(every_kind)"
answer=$(detach); expect "what serves is not detached" "*serves an epoch*"
ask revoke 2
is "shut: none passes" "EIO EIO EIO EIO ENOTTY" "$(every_kind)"
is "though dm-flakey alone would hand SG_IO down" ok "$(rfvm io $DEV+lease sgio 0)"

# Somebody else at the table.
ask grant 3 9900
echo "0 30720 linear /dev/mapper/low 2048" | dmsetup load vol+lease && dmsetup resume vol+lease
ask grant 3 9900; expect "a table of somebody else is not renewed" "failed 3: *table replaced"
ask wait; expect "it ends the leadership" "shut ok 3: *table replaced"
ask revoke 3; expect "and is replaced" "ok 3: *drained"
is "by one that refuses" EIO "$(io write 0 1)"
ask grant 4 9900; expect "the next epoch has a gate again" "ok 4: *"
dmsetup remove vol+lease 2>/dev/null && not_ok "the lease device can be removed" || ok "the lease device cannot be removed from under it"
exec 6<$DEV+lease && rfvm lock 6
ask revoke 4; expect "no proof while another may be changing the table" "failed 4: *locked by another process*"
exec 6<&-
ask revoke 4; expect "but afterwards" "ok 4: *drained"

# A write hangs below.
ask grant 5 6000
latest=$(($(clock) / 1000000 + 6000))
dmsetup suspend --nolockfs low
io write 0 55 >/tmp/hung 4>&- &
hung=$!
hangs() { ask status; [ "${answer##*, }" = "1 writes in flight" ]; }
until_true 3000 hangs || not_ok "a write hangs"
ask grant 5 9900; expect "a renewal fails while a write hangs" "failed 5: *I/O to the underlying device hangs*"
ask wait; expect "the gate shuts" "shut ok 5: *expired"
within "on time, ms after its deadline" -3000 $((250 * SLOW)) $(($(clock) / 1000000 - latest))
ask revoke 5; expect "it is not called drained" "failed 5: *1 writes are still in flight*"
is "later writes fail and do not wait" EIO "$(io write 0 56)"
dmsetup resume low && wait $hung
ask revoke 5; expect "drained when that write has ended" "ok 5: *drained"
is "it alone has landed" ok "$(io read 0 55)"

# Renewals under writes; then the fencer dies, and somebody suspends and resumes.
ask grant 6 5000
rfvm storm $DEV 15 >/tmp/storm 4>&- &
writer=$!
for _ in 1 2 3; do
	sleep 1
	ask grant 6 9900; expect "renewal under writes" "ok 6: *"
done
latest=$(($(clock) / 1000000 + 9900))
kill -9 "$(cat /proc/$asker/task/$asker/children | tr -d ' ')"
end_fencer
sleep 3 && dmsetup suspend vol+lease && dmsetup resume vol+lease
wait $writer
read -r last failed _ </tmp/storm
within "no fencer: the last write passes before the deadline, ms" 0 $((2500 + 500 * SLOW)) $((latest - last / 1000000))
[ "$failed" -gt "$last" ] && ok "none failed before it, all after it" || not_ok "first failure at $failed, last write at $last"

start_fencer device=/dev/mapper/low reads=refuse
is "reads=refuse: closed" "EIO EIO" "$(io read 0) $(io write 0 1)"
ask grant 7 9900
is "reads=refuse: open" "ok ok" "$(io read 0) $(io write 0 1)"
end_fencer
is "the daemon's end shuts it" "EIO EIO" "$(io read 0) $(io write 0 1)"

# A filesystem that is cut off: ext4 on the first device, XFS on the second.
rfvm area /dev/ram0 600000
start_fencer device=/dev/mapper/low device=/dev/ram1
mkdir -p /mnt/1 /mnt/2
mount_both() { mount -t ext4 $DEV /mnt/1 && mount -t xfs $DEV.2 /mnt/2; }
put() { echo "$2" | dd of="/mnt/$1/$2" conv=fsync 2>/dev/null && echo ok || echo fails; }
ask grant 8 300000; expect "two devices" "ok 8: *"
mkfs.ext4 -qF $DEV && mkfs.xfs -qf $DEV.2 && mount_both
ask grant 8 590000; expect "renewed while mounted" "ok 8: *"
is "files are written" "ok ok" "$(put 1 kept) $(put 2 kept)"
ask revoke 8; expect "shut while mounted" "ok 8: *"
is "no more are" "fails fails" "$(put 1 stale) $(put 2 stale)"
umount /mnt/1
ask grant 9 300000; expect "no epoch over an old mount" "busy 9: device 2 of 2: *mount /mnt/2"
is "on neither device" EIO "$(io write 0 1)"
umount /mnt/2
ask grant 10 300000 && mount_both
is "the next epoch finds what was synced" "kept kept" "$(cat /mnt/?/kept /mnt/?/stale 2>/dev/null | xargs)"
umount /mnt/1 /mnt/2
end_fencer
is "detached" 2 "$(detach device=/dev/mapper/low device=/dev/ram1 | grep -c 'was removed')"
dmsetup remove low
