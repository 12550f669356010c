# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Checks that the dm-flakey gate opens, is renewed, closes on request and closes at its
# deadline.
. ./lib.sh
. ./fencerlib.sh
signed_modules_only
rfvm area /dev/ram0 60000 || not_ok "format"

start_fencer device=/dev/ram0
is "closed: writes fail, reads pass" "EIO ok" "$(io write 0 1) $(io read 0)"
ask grant 5 30000; expect "first grant" "ok 5: *"
is "a write lands behind the area" "ok ok" "$(io write 65536 90) $(rfvm io /dev/ram0 read 1114112 90)"
table=$(dmsetup table vol+lease)
ask grant 5 59000; expect "renewal" "ok 5: *"
[ "$table" != "$(dmsetup table vol+lease)" ] && ok "by a new table" || not_ok "by a new table"
ask grant 5 120000; expect "no further than a lease" "failed 5: *out of range*"
exec 5<>$DEV
ask revoke 5; expect "revoke" "ok 5: gate vol is closed and drained"
is "shut: writes and zeroes fail" "EIO EIO" "$(io write 0 1) $(io zero 0)"
ask grant 6 30000; expect "one instance, one epoch" "busy 6: *still open from an older epoch. Unmount or stop its users: process * (sh)*"
exec 5>&-
ask grant 6 $((1500 * SLOW)); expect "new epoch, new instance" "ok 6: *"
ask wait; expect "tells when its time is over" "shut ok 6: gate vol closed by itself and rejects writes, reason: expired"
refuses() { [ "$(io write 0 1)" = EIO ]; }
until_true 1000 refuses && ok "and the kernel refuses, unasked" || not_ok "and the kernel refuses, unasked"
end_fencer
ringfence-fencer --detach gate name=vol >/dev/null
is "detach takes both devices" "No devices found" "$(dmsetup ls)"
