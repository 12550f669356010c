# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Checks that the fencer's gate driver loads tables, forwards grants, and reports what keeps a
# gate busy.
. ./lib.sh
. ./fencerlib.sh
load_module
REGION=64
rfvm area /dev/ram0 $((2000 * SLOW)) || not_ok "format"
own 5

start_fencer device=/dev/ram0 check-ms=100
ask revoke 0; expect "nothing to revoke at join" "ok 0: gate vol has no open epoch to revoke"
is "the device is there before anybody leads" closed "$(field state)"
is "and refuses" ENODEV "$(io write 0 1)"
table=$(dmsetup table vol)
exec 6<>/dev/mapper/vol
ask grant 5 $((1500 * SLOW)); expect "first grant, to one that is open but never was before" "ok 5: *"
is "same instance" "$table" "$(dmsetup table vol)"
exec 6>&-
is "node is there" yes "$([ -b /dev/mapper/vol ] && echo yes)"
is "open" open "$(field state)"
is "write" ok "$(io write 0 90)"
is "lands behind the area" ok "$(rfvm io /dev/ram0 read 1048576 90)"
ask grant 5 $((1900 * SLOW)); expect "renewal" "ok 5: *"
ask verify 5; expect "verify" "ok 5: *is open, epoch 5*"
ask evict 6; expect "evict is not its business" "unsupported *"
own 6
ask wait; expect "tells when it shut by itself" "shut stale 5: gate vol closed by itself and rejects writes, reason: superseded"
exec 5<>/dev/mapper/vol
ask grant 6 $((1500 * SLOW)); expect "says who has the device open" "busy 6: gate vol is still open from an older epoch. Unmount or stop its users: process * (sh)*"
ask revoke 6; expect "revoke of what was never opened, over an older instance" "ok 6: *"
exec 5>&-
ask grant 6 $((1500 * SLOW)); expect "new epoch, new instance" "ok 6: *"
is "new epoch" 6 "$(field epoch)"
own 7 1
ask wait; expect "superseded again" "shut stale 6: *superseded"
ask grant 6 $((1500 * SLOW)); expect "grant of a stale epoch" "stale 7: *"
own 8
ask grant 8 $((1500 * SLOW)); expect "grant of epoch 8" "ok 8: *"
ask revoke 8; expect "revoke drains" "ok 8: gate vol is closed and drained"
own 9
ask grant 9 $((1900 * SLOW)); expect "grant of epoch 9" "ok 9: *"
end_fencer
is "the daemon's end shuts the gate" revoked "$(field why)"

# Two devices: both or none.
own 10
start_fencer device=/dev/ram0 device=/dev/ram1 check-ms=100
ask grant 10 $((1900 * SLOW)); expect "two devices" "ok 10: *"
is "the second is written from its first byte" "ok ok" "$(rfvm io $DEV.2 write 0 91) $(rfvm io /dev/ram1 read 0 91)"
exec 5<>$DEV.2
ask revoke 10; expect "both drain" "ok 10: *"
is "the second refuses" ENODEV "$(rfvm io $DEV.2 write 0 1)"
own 11
ask grant 11 $((1900 * SLOW)); expect "the second is in use" "busy 11: device 2 of 2: gate vol.2 is still open*"
is "and the first does not stay open" ENODEV "$(io write 0 1)"
exec 5>&-
end_fencer
is "both are detached" 2 "$(ringfence-fencer --detach gate name=vol device=/dev/ram0 device=/dev/ram1 | grep -c 'was removed')"
unload_module
