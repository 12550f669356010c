#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that `ringfence history` reports the leader, the start of its leadership and the cause
# of each change from the disk alone. The test writes a fixed history, so that the exact output
# is known.
# See tests/CASES 24.
. "$(dirname "$0")/../lib/lab.sh"
lab_use seed

disks_begin
image=$LAB_DISKS/area
truncate -s 32M "$image"
expect_exit 0 rf format --yes --cluster lab --nodes 3 --volumes 2:vol0,spare --profile fast "$image"

# Nobody ever led.
expect_exit 0 rf history "$image"
expect_output '^vol0: no node has ever been the leader$'
expect_output '^spare: no node has ever been the leader$'

seed_past "$image"
expect_exit 0 rf verify "$image"
expect_exit 0 rf history "$image"
expect_output '^vol0: epoch 11, claimed by node 1$'
expect_output '^ *1 +1 san-a .*first +resigned +64.000 ms none'
expect_output '^ *5 +2 san-b .*silence +superseded +1.9 s expired'
expect_output '^ *7 +1 san-a .*released +failed'
expect_output '^ *11 +1 san-a +2026-11-30 06:43:21Z +- released +leads'
expect_output '^1 epochs in this range have no entry'
expect_exit 0 rf history --phases --volume vol0 "$image"
expect_output '^ *5 +2 silence +1.9 s 361.000 ms 388.000 ms 55.000 ms +1.0 s 6.000 ms +26.000 ms'
! grep -q spare "$LAB/out" || lab_fail "--volume shows the other one"
expect_exit 0 rf history --last 2 --volume 0 "$image"
[ "$(grep -c san- "$LAB/out")" = 2 ] || lab_fail "--last 2: $(cat "$LAB/out")"
expect_exit 105 rf history --volume nowhere "$image"
expect_output "Volume 'nowhere' does not exist"

# JSON has every key in every row, null where nothing is known.
expect_exit 0 rf --json history "$image"
expect_output '"end_unix_ms": null'
for key in epoch epoch_str owner host incarnation_hex cause start_unix_ms end_unix_ms ended \
	led_ms prev_epoch prev_owner change_us suspect_us prevote_us claim_us exclude_us \
	open_us reconcile_us excluded_by; do
	[ "$(grep -c "\"$key\":" "$LAB/out")" -ge 10 ] || lab_fail "$key is not in every row"
done

# A device, and a snapshot of it, say the same.
cp "$image" "$LAB_DISKS/snap"
lab_attach_loop "$LAB_DISKS/snap"
loop=$LAB_LOOP
for where in "$loop" "$LAB_DISKS/snap"; do
	cmp <(rf history "$image") <(rf history "$where") || lab_fail "$where tells another past"
done

# A damaged entry is counted, the others are shown, and it is not success.
# 3 nodes, 2 volumes: the rings begin at stride 17.
write_bytes "$image" $(((17 + 4) * 4096 + 100)) rot
expect_exit 65 rf history "$image"
expect_output '^1 history entries are corrupt or unreadable'
expect_output '1 records are corrupt or unreadable'
[ "$(grep -c ' san-' "$LAB/out")" = 9 ] || lab_fail "not 9 of 10 are shown"

# A node that was frozen writes its end when it wakes up: it did not lead until then.
truncate -s 4M "$LAB_DISKS/late"
expect_exit 0 make_area "$LAB_DISKS/late"
seed_past "$LAB_DISKS/late"
seed "$LAB_DISKS/late" history 0 4 end_unix_ns=$(((1796000000 + 12500) * 1000000000))
expect_exit 0 rf --json history "$LAB_DISKS/late"
grep -A20 '"epoch": 4,' "$LAB/out" | grep -q '"led_ms": 3000[0-9]*,$' || lab_fail "a late end counts"

# Hosts without a battery lead before their clock is set: two in 1970, one in 2099. Nothing is
# counted from there, and the timeline goes on from what is known.
seed "$LAB_DISKS/late" history 0 1 start_unix_ns=12000000000
seed "$LAB_DISKS/late" history 0 5 start_unix_ns=12000000000 end_unix_ns=99000000000
seed "$LAB_DISKS/late" history 0 10 start_unix_ns=$((4070908800 * 1000000000))
expect_exit 0 rf history "$LAB_DISKS/late"
expect_output '^ *5 +2 san-b +- +- silence +superseded'
expect_output '^epoch 5, node 2: The start time 1970-01-01.* is invalid'
expect_output '^epoch 10, node 3: The start time 2099-01-01.* is invalid'
expect_exit 0 rf --json timeline "$LAB_DISKS/late"
json_true '.volumes[0].stretches | all(.[]; .from_unix_ms > 1795000000000 and .to_unix_ms < 1797000000000) and
	([.[].from_unix_ms] | . == sort)' "$LAB/out" >/dev/null || lab_fail "times: $(cat "$LAB/out")"
expect_exit 0 rf timeline --svg "$LAB/t.svg" "$LAB_DISKS/late"
