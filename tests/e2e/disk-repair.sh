#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Corrupts records of a quorum area. repair must restore exactly the records whose contents it
# can determine with certainty, and refuse to write the others.
. "$(dirname "$0")/../lib/lab.sh"
lab_use seed

disks_begin
clean=$LAB_DISKS/clean x=$LAB_DISKS/x
truncate -s 4M "$clean"
expect_exit 0 make_area "$clean"
seed_past "$clean"
# Strides of this area: 3 nodes, 1 volume, K 64.
slot1=1 volume=7 epoch=8 ballot1=9 ballot2=10 history=12 copy=88

fresh() {
	cp "$clean" "$x"
}
tear() {
	write_bytes "$x" $(($1 * 4096 + 300)) torn
}
repaired() {
	expect_exit 0 rf repair --yes "$@" "$x"
	expect_output "records? written and read back"
	cmp "$x" "$clean" || lab_fail "not what was there: $*"
}
refused() {
	cp "$x" "$LAB_DISKS/before"
	expect_exit 1 rf repair --yes ${2:-} "$x"
	expect_output "^refused: .*$1"
	cmp "$x" "$LAB_DISKS/before" || lab_fail "wrote although refused: $1"
}
beyond='[1-9][0-9]{9}' # the time, in sixteenths of a second
# What nobody can know costs an epoch, and that is said first.
later() {
	refused "$1"
	expect_output "$2"
	expect_output 'Stop ringfenced on all hosts, then use --all-stopped to continue with a new, higher epoch'
	expect_exit 0 rf repair --dry-run --all-stopped "$x"
	expect_output "starts epoch $3,"
	cmp "$x" "$LAB_DISKS/before" || lab_fail "--dry-run wrote: $1"
	expect_exit 0 rf repair --yes --all-stopped "$x"
	expect_output 'Records written and read back from the quorum disks: 4$'
	rf verify "$x" >"$LAB/out"
	grep -E 'epoch of|ballot of' "$LAB/out" && lab_fail "not good after that: $1"
	[[ $(sector) =~ ^' epoch '$3'; incarnation 0x7265706169720000; owner 1; state released;'$ ]] ||
		lab_fail "$1: the sector says $(sector)"
}

fresh
expect_exit 0 rf repair --yes "$x"
expect_output 'nothing to repair'

# Superblock and copy, each from the other; both: nothing can be known.
for stride in 0 $copy; do
	fresh
	tear "$stride"
	cp "$x" "$LAB_DISKS/before"
	expect_exit 0 rf repair --dry-run "$x"
	expect_output 'Records that would be written: 1$'
	cmp "$x" "$LAB_DISKS/before" || lab_fail "--dry-run wrote"
	repaired
done
tear 0
tear $copy
expect_exit 65 rf repair --yes "$x"
# On a device of 512-byte sectors and on one of 4096, through to the medium.
for sector in 512 4096; do
	fresh
	tear $copy
	lab_attach_loop "$x" --sector-size $sector
	loop=$LAB_LOOP
	expect_exit 0 rf repair --yes "$loop"
	sync "$loop"
	lab_detach_loop "$loop"
	cmp "$x" "$clean" || lab_fail "sectors of $sector: not what was there"
done
# At the end of a device the area's place counts.
truncate -s 16M "$LAB_DISKS/end"
expect_exit 0 make_area --reserve end "$LAB_DISKS/end"
cp "$LAB_DISKS/end" "$LAB_DISKS/end-clean"
write_bytes "$LAB_DISKS/end" $(((16 << 20) - 89 * 4096 + 300)) torn
expect_exit 0 rf repair --yes "$LAB_DISKS/end"
cmp "$LAB_DISKS/end" "$LAB_DISKS/end-clean" || lab_fail "at the end: not what was there"

# What changed while somebody was being asked is not written over.
fresh
tear $copy
mkfifo "$LAB/keys"
script -qefc "'$LAB_BIN/ringfence' repair '$x'" "$LAB/typed" <"$LAB/keys" >/dev/null 2>&1 &
asked=$!
exec 9>"$LAB/keys"
must 10 "it asks" grep -qF '[y/N]' "$LAB/typed"
cat "$clean" >"$x"
echo yes >&9
exec 9>&-
wait $asked
rc=$?
[ $rc -eq 75 ] || lab_fail "wrote what had changed: exit $rc: $(cat "$LAB/typed")"
cmp "$x" "$clean" || lab_fail "wrote although the area had changed"

# A lost epoch sector: its ballots decide. Time and sequence are new, the rest is not.
sector() {
	rf dump --record claims "$x" | sed -n '/^epoch of/,/^ballot/p' |
		grep -E '^  (epoch|incarnation|owner|state) ' | tr -s ' ' | tr '\n' ';'
}
fresh
was=$(sector)
tear $epoch
expect_exit 0 rf repair --yes "$x"
expect_output 'record .ballot. of node 1 assigns epoch 11 to node 1'
[ "$(sector)" = "$was" ] || lab_fail "the sector says $(sector), it said $was"
expect_exit 0 rf verify "$x"
# Turned back by a slow winner: the same.
seed "$x" epoch 0 0 epoch=10 owner=3 incarnation=1058 seq=10
expect_exit 0 rf repair --yes "$x"
[ "$(sector)" = "$was" ] || lab_fail "turned back, then $(sector)"
# An attempt at 12: 11 was decided, and its history entry names the owner.
fresh
seed "$x" ballot 0 1 instance=12 mbal=257 bal=0 value_node=0 value_incarnation=0
tear $epoch
expect_exit 0 rf repair --yes "$x"
expect_output 'election for epoch 12, so the election for epoch 11 must have finished'
[ "$(sector)" = "$was" ] || lab_fail "with an attempt, then $(sector)"
# The same without the entry; a ballot above the vote; a lost ballot: not certain.
tear $epoch
tear $((history + 11))
later 'epoch of volume 0' '^left: .*history 11' 13
fresh
seed "$x" ballot 0 2 instance=11 mbal=514 bal=0 value_node=0 value_incarnation=0
tear $epoch
later 'epoch of volume 0' 'leader of epoch .* cannot be determined' 12
fresh
tear $epoch
tear $ballot2
later 'epoch of volume 0' 'record .ballot. of node 2 is lost' "$beyond"
fresh
tear $ballot1
later 'ballot of node 1' 'record .ballot. is lost, and the area has no other disk' "$beyond"
fresh
tear $volume
refused 'volume of volume 0' --all-stopped
expect_output 'use --name 0=NAME'
expect_exit 2 rf repair --yes --name vol0 "$x"
expect_exit 0 rf repair --yes --name 0=vol0 "$x"
expect_exit 0 rf verify "$x"
descriptor() {
	rf dump --record superblock "$1" | sed -n '/^volume/,/^superblock/p' | grep -v ' uuid '
}
[ "$(descriptor "$x")" = "$(descriptor "$clean")" ] || lab_fail "descriptor: $(descriptor "$x")"
# What its writer writes anew is left, and that is no failure.
fresh
tear $slot1
tear $((slot1 + 1))
tear 76
expect_exit 0 rf repair --yes "$x"
[ "$(grep -c '^left' "$LAB/out")" = 2 ] || lab_fail "not two left: $(cat "$LAB/out")"
expect_output '^repair: .*mailbox of node 1'

# A lost history entry: one that no epoch has reached was never used. The last one follows
# from the sector, if its owner committed in that epoch; else it is unknown whether it led.
entry() {
	rf --json dump --record history "$x" | jq -c --argjson i "$1" \
		'.records[] | select(.index == $i) | .fields | {epoch, owner, incarnation, host}'
}
for n in 13 63 0; do
	fresh
	tear $((history + n))
	repaired
	expect_output 'entry was never used'
done
fresh
tear $((history + 12)) # somebody tried 12, and may have led: a ballot names it
seed "$x" ballot 0 2 instance=12 mbal=258 bal=0 value_node=0 value_incarnation=0
expect_exit 0 rf repair --yes "$x"
expect_output '^left: .*history 12'
fresh
tear $((history + 11))
tear $((history + 5))
expect_exit 0 rf repair --yes "$x"
[ "$(grep -c '^left' "$LAB/out")" = 2 ] || lab_fail "not two left: $(cat "$LAB/out")"
fresh
seed "$x" slot 0 1 state=0x892f902b host=san-a incarnation=1027 generation=1 seq=5
seed "$x" state 0 1 epoch=11 version=3 seq=9
was=$(entry 11)
tear $((history + 11))
expect_exit 0 rf repair --yes --all-stopped "$x"
expect_output 'saved application state show that node .* rebuilt without its cause and durations'
[ "$(entry 11)" = "$was" ] || lab_fail "history 11: $(entry 11), it was $was"
expect_exit 0 rf verify "$x"
expect_exit 0 rf history "$x"
expect_output '^ *11 +1 san-a '
# A record of another cluster is evidence, not damage.
truncate -s 4M "$LAB_DISKS/other"
expect_exit 0 rf format --yes --cluster prod --nodes 3 --volume vol0 --profile fast "$LAB_DISKS/other"
fresh
copy_record "$LAB_DISKS/other" $epoch "$x" $epoch
refused 'epoch of volume 0' --all-stopped
expect_output 'Another cluster has written this record'

# Somebody may be alive: what only format writes is repaired, the rest is not.
fresh
seed "$x" slot 0 2 state=0x892f902b incarnation=77 host=san-b generation=1
tear $copy
tear $epoch
expect_exit 107 rf repair --yes "$x"
expect_output '^repair: .*superblock copy'
expect_output '^refused: .*epoch of volume 0'
expect_output 'may still be running: node 2 \(san-b\)'
expect_exit 0 rf repair --yes --all-stopped "$x"
expect_exit 0 rf verify "$x"

# Three disks: what one has lost the other two have; two lost, or one disk not named: no.
three=("$LAB_DISKS"/q1 "$LAB_DISKS"/q2 "$LAB_DISKS"/q3)
truncate -s 4M "${three[@]}"
expect_exit 0 make_area --reserve whole "${three[@]}"
for q in "${three[@]}"; do
	seed_past "$q"
	cp "$q" "$q-clean"
done
for stride in $volume $epoch $ballot1 $slot1 $((slot1 + 3)) $((history + 5)); do
	write_bytes "${three[1]}" $((stride * 4096 + 300)) torn
done
expect_exit 1 rf repair --yes "${three[0]}" "${three[1]}"
expect_output 'Specify all quorum disks'
expect_exit 0 rf repair --yes "${three[@]}"
expect_output 'Records written and read back from the quorum disks: 6$'
for q in "${three[@]}"; do
	cmp "$q" "$q-clean" || lab_fail "$q: not what was there"
done
# The same disk, or a snapshot of it, twice: that is one witness.
cp "${three[0]}" "$LAB_DISKS/twin"
write_bytes "${three[1]}" $((ballot1 * 4096 + 300)) torn
expect_exit 2 rf repair --yes "${three[0]}" "$LAB_DISKS/twin" "${three[1]}"
expect_output 'are both disk 1 of the quorum area'
cp "${three[1]}-clean" "${three[1]}"
# The newest copy, not any: disk 1 missed the last vote.
seed "${three[1]}" ballot 0 1 seq=12 instance=12 mbal=513 bal=0 value_node=0 value_incarnation=0
cp "${three[1]}" "${three[2]}"
cp "${three[2]}-clean" "$LAB_DISKS/super3"
copy_record "$LAB_DISKS/super3" 0 "${three[2]}" 0
copy_record "$LAB_DISKS/super3" $copy "${three[2]}" $copy
write_bytes "${three[2]}" $((ballot1 * 4096 + 300)) torn
expect_exit 0 rf repair --yes "${three[@]}"
[ "$(cmp -l "${three[1]}" "${three[2]}" | awk '$1 > 4096 && $1 <= 88 * 4096' | wc -l)" = 0 ] ||
	lab_fail "not the newest copy"
write_bytes "${three[1]}" $((ballot1 * 4096 + 300)) torn
write_bytes "${three[2]}" $((ballot1 * 4096 + 300)) torn
expect_exit 1 rf repair --yes "${three[@]}"
expect_output 'lost on a majority of the disks'
expect_exit 1 rf repair --yes --all-stopped "${three[0]}" "${three[1]}"
expect_exit 0 rf repair --yes --all-stopped "${three[@]}"
expect_output 'Records written and read back from the quorum disks: 12$'
expect_exit 0 rf verify "${three[@]}"

# A slot that one disk has lost, of a node that may be alive: it writes it anew itself, and
# nothing is refused. When nobody runs, it is what the other disks say.
for q in "${three[@]}"; do
	cp "$q-clean" "$q"
	seed "$q" slot 0 2 state=0x892f902b incarnation=77 host=san-b generation=1 seq=3
	cp "$q" "$q-clean"
done
write_bytes "${three[0]}" $(((slot1 + 2) * 4096 + 300)) torn
expect_exit 0 rf repair --yes "${three[@]}"
expect_output '^left: .*slot of node 2'
expect_exit 0 rf repair --yes --all-stopped "${three[@]}"
cmp "${three[0]}" "${three[0]}-clean" || lab_fail "slot 2: not what was there"
# Lost on two: not certain, and still no failure.
for q in "${three[0]}" "${three[1]}"; do
	write_bytes "$q" $(((slot1 + 2) * 4096 + 300)) torn
	write_bytes "$q" $(((history + 5) * 4096 + 300)) torn
done
expect_exit 0 rf repair --yes --all-stopped "${three[@]}"
[ "$(grep -c '^left' "$LAB/out")" = 4 ] || lab_fail "not four left: $(cat "$LAB/out")"
exit 0
