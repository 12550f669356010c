# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Checks the linear maps of a service with fence = expiry and the kernel's device-mapper: first with the
# requests of a fencer, and then with a real daemon and the device step.
. ./lib.sh
. ./fencerlib.sh
modprobe -a brd loop veth || { not_ok "a module is missing"; exit 1; }
mkdir -p /run /var/run
MAP=ringfence-vol-1
DEV=/dev/mapper/$MAP
LONG=600000

target_of() { dmsetup table $1 2>&1 | cut -d ' ' -f 3; }
is_closed() { [ "$(target_of ${1:-$MAP})" = error ]; }
uuid_of() { dmsetup info -c --noheadings -o uuid $1; }
has_sectors() { [ "$(blockdev --getsz $DEV)" = $1 ]; }
fencers() { pidof ringfence-fencer; }
has_no_fencer() { ! fencers >/dev/null; }
start_expiry() {
	rm -f /tmp/ask && mkfifo /tmp/ask && : >/tmp/said
	rfvm fence /bin/ringfence-fencer none map=vol area=00000000000000000000000000000002 node=2 volume=0 \
		deadline-file=/tmp/deadline lease-ms=$1 </tmp/ask >/tmp/said 2>/tmp/fencer.err &
	asker=$!
	exec 4>/tmp/ask 7</tmp/said
	ask ""; expect "the fencer has started" "ok 0: *"
}
kill_fencer() {
	kill -KILL "$(fencers)"
	end_fencer
	until_true 5000 has_no_fencer
}
# open_map EPOCH MILLISECONDS
open_map() {
	dmsetup remove $MAP 2>/dev/null
	ask map $1 $2 1 $LUN; expect "epoch $1 gets a map" "ok $1: *"
	dmsetup mknodes
}

truncate -s 8M /tmp/lun
LUN=/dev/loop0
losetup $LUN /tmp/lun
start_expiry $LONG
open_map 1 $LONG
is "the map covers the LUN and accepts writes" "16384 ok" "$(blockdev --getsz $DEV) $(io write 0 1)"
is "the map has a UUID" RFMAP-00000000000000000000000000000002-0-2-1 "$(uuid_of $MAP)"
is "two threads of the fencer have real-time priority" 2 "$(awk '$41 == 1' /proc/"$(fencers)"/task/*/stat | wc -l)"
is "the fencer has locked its memory" 1 "$(grep -c '^VmLck:.*[1-9]' /proc/"$(fencers)"/status)"
ask map 1 $LONG 1 /dev/ram1; expect "a map is never redirected" "failed 1: *leads to another device*"
truncate -s 16M /tmp/lun && losetup -c $LUN
ask map 1 $LONG 1 $LUN
until_true 5000 has_sectors 32768 && ok "a repeated request extends the map" || not_ok "the map has not grown"
ask revoke 1; expect "the revoke succeeds" "ok 1: *"
is "the revoke closes the map" "error EIO" "$(target_of $MAP) $(io write 0 2)"
ask map 2 $LONG 1 $LUN; expect "a closed map stays closed" "failed 2: *was closed*"
dmsetup remove $MAP
ask map 1 $LONG 1 $LUN; expect "a revoked epoch gets no map" "failed 1: *epoch 1 has ended*"
ask map 2 0 1 $LUN; expect "an expired lease gets no map" "failed 2: *epoch 2 has ended*"

# A write to the first map stays queued in the suspended device below it.
dmsetup create queue --table "0 8192 linear /dev/ram1 0"
dmsetup mknodes
ask map 3 $LONG 1 /dev/mapper/queue
ask map 3 $LONG 2 $LUN
dmsetup mknodes
dmsetup suspend --noflush --nolockfs queue
rfvm io $DEV write 0 7 >/dev/null 4>&- &
writer=$!
until_true 5000 grep -qs ' [1-9]' "/sys/block/dm-$(dmsetup info -c --noheadings -o minor $MAP)/inflight" ||
	not_ok "the write is not queued"
ask map 3 $((500 * SLOW)) 2 $LUN
until_true 5000 is_closed ringfence-vol-2 && ok "a stalled map does not delay another" || not_ok "the second map is open"
ask revoke 3; expect "a queued write fails the revoke" "failed 3: $MAP: *I/O is in flight*"
dmsetup resume queue
wait $writer
until_true 5000 is_closed && ok "the stalled map closes when it has drained" || not_ok "the first map is open"
dmsetup remove ringfence-vol-2

open_map 4 $((3000 * SLOW))
kill_fencer
is "the map outlasts a killed fencer" ok "$(io write 0 3)"
start_expiry $LONG
until_true 8000 is_closed && ok "the next fencer keeps the recorded deadline" || not_ok "the deadline was lost"
open_map 5 $LONG
end_fencer
until_true 5000 has_no_fencer
is "a fencer without a daemon closes its map" error "$(target_of $MAP)"

# Release 0.5.0 creates its maps without a UUID.
dmsetup remove $MAP
dmsetup create $MAP --table "0 8192 linear $LUN 0"
dmsetup create -u foreign ringfence-vol-2 --table "0 8192 linear /dev/ram2 0"
start_expiry $((2000 * SLOW))
is "the fencer adopts an open map" "RFMAP-00000000000000000000000000000002-0-2-1 linear" "$(uuid_of $MAP) $(target_of $MAP)"
until_true 8000 is_closed && ok "an adopted map closes without a renewal" || not_ok "the adopted map is open"
is "a map with another UUID is left alone" linear "$(target_of ringfence-vol-2)"
end_fencer
until_true 5000 has_no_fencer
dmsetup remove $MAP
dmsetup remove ringfence-vol-2

step() { RINGFENCE_SOCKET=/tmp/1.sock rf-step $1 app volume=vol unit=app >/tmp/out 2>&1; }
leads() { ringfence --socket /tmp/1.sock is-leader vol >/dev/null 2>&1; }
/bin/ip link add eth0 up type veth peer name eth1
/bin/ip link set eth1 up
/bin/ip addr add 10.99.0.1/24 dev eth0
ringfence -q keygen /tmp/key
ringfence -q format --cluster vm --nodes 1 --volume vol --yes --reserve whole --heartbeat 300ms --suspect 1s --lease 10s \
	--grace 500ms --hold 1s --isolation 5s --slot-timeout 3s --in-flight 10s /dev/ram0 >/dev/null
node_conf vm 1 eth0 /tmp/key >/tmp/1.conf <<-END
	[volume vol]
	device = $LUN
	area = /dev/ram0
	fence = expiry
END
ringfenced --config /tmp/1.conf --socket /tmp/1.sock >/tmp/1.log 2>&1 &
daemon=$!
until_true 30000 leads || { not_ok "the daemon does not lead"; cat /tmp/1.log; }
step devices-start && ok "the step gets a map through the daemon" || not_ok "devices-start: $(cat /tmp/out)"
DEV=/dev/ringfence/vol/1
kill -KILL "$(fencers)"
sleep 12
is "a replaced fencer keeps the map open beyond one lease" ok "$(io write 0 4)"
kill -STOP $daemon
until_true 15000 is_closed
is "the map closes while the daemon is stopped" "error EIO" "$(target_of $MAP) $(io write 0 5)"
step devices-observe
is "the step notices the closed map" "The devices of vol were cut off." "$(cat /tmp/out)"
step devices-stop && [ ! -e /dev/mapper/$MAP ] && ! dmsetup info $MAP >/dev/null 2>&1 &&
	ok "the step removes the map without the daemon" || not_ok "devices-stop: $(cat /tmp/out)"
kill -KILL $daemon
