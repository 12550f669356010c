# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Tests the pool mode of the reservation driver against Linux's iSCSI target, without a daemon.
. ./poollib.sh

list_write_limits() { # HOST, on LUN 1
	cat "/sys/block/dm-$(dmsetup info -c --noheadings -o minor h$1-1)/queue/max_sectors_kb" \
		"$(path_dir $1 1 0)/queue/max_sectors_kb" "$(path_dir $1 1 1)/queue/max_sectors_kb" | xargs
}
has_write_limit() { [ "$(list_write_limits $1)" = "64 64 64" ]; }

for host in 1 2 3; do
	start_host $host
	matches "host $host limits its writes before it joins" "64 *" "$(list_write_limits $host)"
	join $host 1
done
is "all hosts write on all paths" "4 4 4" "$(count_writable 1) $(count_writable 2) $(count_writable 3)"
matches "the test for doctor finds the reservation and the keys" "*all registrants*KEY 52??030000000001*" \
	"$(ringfence-fencer --examine reservation device=/dev/mapper/h1-1 try=no pool=1)"

# Host 1 has made the reservation, so the target tags all commands with its key.
make_map vg-lv "linear /dev/mapper/h1-1 0" LVM
start_load 2 3
matches "host 2 evicts host 1" "ok 2*reset*" "$(evict 2 1 2)"
for epoch in $(seq 2 9); do evict 3 1 $epoch; done >/tmp/repeated
is "repeated resets complete under load" 8 "$(grep -c '^ok.*reset' /tmp/repeated)"
stop_host 3
start_host 3
matches "a new fencer resumes under I/O" "ok 1*" "$(request 3 'grant 1')"
stop_load "the writes of the other hosts succeed"
is "no path has failed" 0 "$(dmsetup status --target multipath | grep -c ' F ')"
matches "host 1 reports the lost key" "shut failed 1*was removed*" "$(request 1 wait)"
stop_host 1
start_host 1
matches "a new fencer also reports the lost key" "*shut failed 1*" "$(request 1 'grant 1' && request 1 wait)"
is "host 1 cannot write" 0 "$(count_writable 1)"
matches "host 1 drains" "ok 1*" "$(request 1 'revoke 1')"
matches "a logical volume prevents the join" "failed 3*device vg-lv*" "$(request 1 'evict 3')"
exec 8</dev/mapper/vg-lv
dmsetup remove --deferred vg-lv
dmsetup wipe_table --force vg-lv
matches "a disconnected logical volume prevents the join" "failed 3*open LV vg-lv*" "$(request 1 'evict 3')"
exec 8<&-
make_map vg-lvmlock "linear /dev/mapper/h1-1 0"
exec 8<>/dev/mapper/vg-lvmlock
matches "a writer prevents the join" "failed 3*process $$ *" "$(request 1 'evict 3')"
is "host 1 has no key on the used LUN" 0 "$(count_keys 1)"
exec 8<>"$(path_node 1 1 0)"
matches "a writer of a path prevents the join" "failed 3*process $$ *" "$(request 1 'evict 3')"
modprobe sg
exec 8<>"/dev/$(ls "$(path_dir 1 1 1)/device/scsi_generic")"
matches "a writer of a generic node prevents the join" "failed 3*process $$ *" "$(request 1 'evict 3')"
exec 8</dev/mapper/vg-lvmlock
for map in vg-lvmlock h1-1; do
	is "the open count of $map shows a descriptor in flight" "a hidden user of $map" \
		"$(rf-lun-user send /dev/mapper/$map /dev/mapper/h1-1)"
done
printf d | dd of="$(path_node 1 1 0)" bs=4096 seek=$((AT / 4096)) conv=notrunc,sync 2>/dev/null
join 1 3
exec 8<&-
sync
is "a dirty page of a path does not survive the join" "" "$(read_medium | tr -d '\0')"

# Host 2 starts after the PREEMPT of host 1, so it finds no key, as if host 1 had died there.
stall_write 3
evict 1 3 2 >/tmp/first &
first=$!
until_true 20000 has_keys 3 0
evict 2 3 3 >/tmp/second &
second=$!
until_true 20000 are_resets_pending 2 || not_ok "both hosts send a reset"
lasts $((GRACE_MS + 50))
is "no eviction ends while a write is stalled beyond the grace period" "" "$(cat /tmp/first /tmp/second && read_medium | tr -d '\0')"
release_write
wait $first $second
matches "both evictions succeed after that write" "ok 2*reset*ok 3*reset*" "$(cat /tmp/first /tmp/second)"
is "the stalled write has landed before the eviction ended" o "$(read_medium)"
is "the next writer's data stays" "ok n" "$(rfvm io /dev/mapper/h2-1 write $AT 110) $(read_medium)"

# A new path is registered. After a reboot, the key of a former session is preempted.
stop_host 3
hide_path 3 1 1
start_host 3
join 3 4
use_paths 3 1 0 1
dmsetup remove hidden
lasts 1500
is "a new path is not registered without a confirmed epoch" 1 "$(count_keys 3)"
echo "confirm 4" >/tmp/requests3
until_true 20000 has_keys 3 2
lasts 500
has_mapped_paths 3 0 && ok "both paths of the portal group are held until the next confirmation" ||
	not_ok "an unconfirmed path is in the map: $(dmsetup table h3-1)"
until_true 20000 confirm 3 4 has_mapped_paths 3 2 || not_ok "the held paths do not return"
is "a new path is registered" "2 4 " "$(count_keys 3) $(count_writable 3) $(losetup -a)"
stop_host 3
hide_path 3 1 0
start_host 3
join 3 5
is "the old session's key is gone, and the host writes" "1 ok" "$(count_keys 3) $(rfvm io /dev/mapper/h3-1 write 0 1)"

set_paths 2 offline
stop_host 2
start_host 2
matches "a lease resumes during a storage outage" "ok 1*" "$(request 2 'grant 1')"
set_paths 2 running
matches "the lease continues after the outage" "ok 1*" "$(request 2 'verify 1')"

matches "host 2 leaves" "ok 1*read-only*" "$(request 2 'revoke 1')"
is "a host that leaves keeps its keys" 2 "$(count_keys 2)"
began=$(uptime_cs)
matches "a host that has left needs no wait and no reset" "ok 2*had drained*" "$(evict 1 2 2 $DRAINED)"
echo "# evicting a host from two LUNs took $(($(uptime_cs) - began))0 ms"
for path in 0 1; do echo 120 >"$(path_dir 1 1 $path)/queue/max_sectors_kb"; done
use_paths 1 1 0 1
until_true 20000 has_write_limit 1
is "the fencer restores the limit of a reloaded map and its paths" "64 64 64" "$(list_write_limits 1)"
matches "host 3 leaves" "ok 5*read-only*ok 6*had drained*" "$(request 3 'revoke 5' && evict 1 3 6 $DRAINED)"
matches "the last host keeps a key" "ok 3*read-only*" "$(request 1 'revoke 3')"
is "the other hosts stay fenced" "0 0" "$(count_writable 2) $(count_writable 3)"
matches "the last host cannot write" "[!o]*" "$(rfvm io /dev/mapper/h1-1 write 0 1)"
join 1 4
is "the last host writes again" ok "$(rfvm io /dev/mapper/h1-1 write 0 1)"
for host in 1 2 3; do stop_host $host; done

use_paths 1 1 1
start_host 1
join 1 5
is "a path that is not in the map yet is registered" "2 4 ok" \
	"$(count_keys 1) $(count_writable 1) $(rfvm io /dev/mapper/h1-1 write 0 1)"
stop_host 1
matches "the pool's keys are removed" "*no reservation and no keys*" \
	"$(ringfence-fencer --release reservation device=/dev/mapper/h2-1 $POOL volume=1 node=2 pool=1)"

# Both sessions of a host share a portal group. Under a volume's reservation, which has one holder, that
# works with open-iscsi. The scenario second_session of tests/vm/san shows an initiator with which it fails.
use_paths 1 1 0 1
printf 'wait\nevict 1\ngrant 1\n' | rfvm fence /bin/ringfence-fencer reservation device=/dev/mapper/h2-1 $POOL \
	volume=0 node=2 grace-ms=$GRACE_MS abort-ms=400 >/tmp/out 2>>/tmp/fencer.err
matches "a volume's leader reserves the LUN" "*reserved with type 5*2 registered keys*" \
	"$(ringfence-fencer --examine reservation device=/dev/mapper/h2-1 try=no)"
is "the leader writes on both paths of one portal group" "ok ok" \
	"$(rfvm io "$(path_node 2 1 0)" write 0 1) $(rfvm io "$(path_node 2 1 1)" write 0 1)"
