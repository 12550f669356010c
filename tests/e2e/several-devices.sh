#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Tests a volume of three devices with fence = target. No node may lead until the NBD server has
# all devices. A takeover must fence the old leader on each device, and lost writes on one
# device must end the leadership of the whole volume.
. "$(dirname "$0")/../lib/lab.sh"

lab_needs nbdfuse
[ -w /dev/fuse ] || lab_skip "needs /dev/fuse"
lab_begin 2 --quorum survivors
lab_disk second 8
second=$LAB_DEV
truncate -s 4M "$LAB_DISKS/third"
lab_path 9 third # one that can be broken
third=${LAB_PATH_DEV[9]}
device=("" "$LAB_AREA" "$second" "$third")
start=("" "$LAB_OFFSET" 0 0)

# connect NODE: its exports, as the files $LAB/export.NODE.DEVICE
connect() {
	local n file
	for n in 1 2 3; do
		file=$LAB/export.$1.$n
		lab_mount_nbd "$file" "$(uri "$1" $n)"
	done
}
uri() { say "nbd+unix:///$(tool "$1" nbd-name vol0 --key-file "$LAB/key" --device "$2")?socket=$LAB_SOCK"; }
writes() { printf '%-4096s' "$3" | dd of="$LAB/export.$1.$2" bs=4096 iflag=fullblock conv=notrunc,fsync status=none; }
holds() { dd if="${device[$1]}" bs=4096 skip=$((start[$1] / 4096)) count=1 iflag=direct status=none | grep -aq "^$2 "; }

ln -s "$LAB_AREA" "$LAB/alias"
LAB_DATA="$LAB_AREA, $LAB/alias" lab_conf 1 >"$LAB/alias.conf"
expect_exit 65 in_node 1 "$LAB_BIN/ringfenced" --config "$LAB/alias.conf" --socket "$LAB/alias.sock"
expect "the quorum disk under another name: $(cat "$LAB/out")" grep -q "alias is the same device as" "$LAB/out"
expect_exit 1 nbdkit -f -U "$LAB/twice.sock" "$LAB_BUILD/lib/nbdkit-ringfence-plugin.so" "area=$LAB_AREA" \
	"key-file=$LAB/key" "volume=vol0:$LAB_AREA,$LAB/alias"
expect "the same at the server: $(cat "$LAB/out")" grep -q "alias): The device is listed twice" "$LAB/out"

LAB_DATA=$LAB_AREA,$second lab_target
LAB_DATA=$LAB_AREA,$second,$third
lab_nodes 1 2
must 10 "status says what the server lacks" eval 'tool 1 status | grep -q "serves only 2 of the 3 devices"'
never 1 "somebody leads two devices of three" lab_find_leader
lab_stop_process "$LAB_TARGET"
lab_target
must 15 "a leader" lab_find_leader
old=$LAB_LEADER
connect "$old"
expect "a further device is served whole" test "$(stat -c %s "$LAB/export.$old.2")" -eq $((8 << 20))
expect_exit 1 nbdinfo "$(uri "$old" 4)"
for n in 1 2 3; do
	expect "the leader writes device $n" writes "$old" $n "first$n"
done
tool "$old" doctor --config "$LAB/node$old.conf" >"$LAB/out" 2>&1
expect "doctor looks at each: $(cat "$LAB/out")" grep -q "$third is device 3 of 3" "$LAB/out"

lab_signal STOP "$old" >/dev/null
must 10 "a takeover" lab_find_other_leader "$old"
for n in 1 2 3; do
	expect_exit 1 writes "$old" $n stale
	expect "device $n has what was acknowledged" holds $n "first$n"
done
connect "$LAB_LEADER"
for n in 1 2 3; do
	expect "the next leader writes device $n" writes "$LAB_LEADER" $n "next$n"
	expect "and it lands there" holds $n "next$n"
done

lab_path_fail 9 write
expect_exit 1 writes "$LAB_LEADER" 3 lost
expect_exit 1 writes "$LAB_LEADER" 1 after
must 10 "the leadership ends with one device" lab_is_not_leader "$LAB_LEADER"
say "several devices: three exports, one epoch"
