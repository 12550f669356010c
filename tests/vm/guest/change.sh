# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# limit: 600
# Checks which new device-mapper tables inherit an open epoch. Then runs `ringfence change`
# while two gates are open, one with a mounted ext4 file system and one whose writes are timed.
# The test uses dm-ringfence gates first, and then dm-flakey gates.
. ./lib.sh
load_module
modprobe -a ext4 dm-flakey # the kernel finds no modprobe here
/bin/ip link set lo up
mkdir -p /tmp/rf /mnt /run
ringfence keygen /tmp/rf/key >/dev/null 2>&1

# heir WORD [MESSAGE]: the epoch of a table with another UUID there, after an open one.
heir() {
	region format
	own 7
	make_gate
	grant 7 900 >/dev/null
	dmsetup table vol | awk -v word="$1" '{ $word = "00000000-1111-2222-3333-444444444444"; print }' | dmsetup load vol
	[ -z "$2" ] || { dmsetup suspend vol && msg "$2" >/dev/null; }
	dmsetup resume vol
	echo "$(field epoch) $(io write 0 1)"
	drop_gate
}
is "another area inherits, and admits nothing without its claim region" "7 ENODEV" "$(heir 11)"
is "another cluster does not" "0 ENODEV" "$(heir 10)"
is "nothing is inherited after a revoke" "0 ENODEV" "$(heir 11 revoke)"

rf() { ringfence --socket /tmp/rf/sock "$@"; }
leads() { rf -q is-leader timed && rf -q is-leader files; }
in_epoch() { [ "$(rf --json status | grep -c "\"epoch\": $1,")" = 2 ] && leads; }

# begin MODULE TIMINGS...
begin() {
	module=$1 steps=0
	shift
	for i in 0 1 2 3; do dd if=/dev/zero of=/dev/ram$i bs=1M count=2 oflag=direct 2>/dev/null; done
	rm -f /tmp/rf/writes /tmp/rf/enough /tmp/rf/failed
	ringfence -q format --yes --cluster vm --nodes 3 --quorum survivors --volumes 2:timed,files --history 8 "$@" /dev/ram0 >/dev/null
	node_conf vm 1 lo /tmp/rf/key >/tmp/rf/conf <<-END
		[volume timed]
		device = /dev/ram0
		fence = gate
		gate = timed
		gate-module = $module
		[volume files]
		device = /dev/ram4
		area = /dev/ram0
		fence = gate
		gate = files
		gate-module = $module
	END
	ringfenced --config /tmp/rf/conf --socket /tmp/rf/sock >/tmp/rf/log 2>&1 &
	daemon=$!
	until_true 30000 leads 2>/dev/null || { not_ok "$module: it does not lead"; tail /tmp/rf/log; exit 1; }
	mkfs.ext4 -qF /dev/mapper/files 32M && mount -t ext4 /dev/mapper/files /mnt || not_ok "$module: no filesystem"
	until [ -e /tmp/rf/enough ]; do
		dd if=/dev/urandom of=/mnt/file bs=4096 count=1 conv=fsync 2>/dev/null || : >/tmp/rf/failed
		usleep 50000
	done &
	files=$!
	rf-writer --socket /tmp/rf/sock --volume timed --to /dev/mapper/timed --log /tmp/rf/writes --pause-us 5000 &
	writer=$!
	lasts 2000
	quiet=$(rf-gap --pause /tmp/rf/writes)
}

step() {
	steps=$((steps + 1))
	ringfence change --yes "$@" /dev/ram0 >/tmp/rf/out 2>&1 && in_epoch 1 && ok "$module: $*" ||
		{ not_ok "$module: $*"; tail -n 3 /tmp/rf/out; tail -n 14 /tmp/rf/log; exit 1; }
}

end() {
	: >/tmp/rf/enough
	wait $files
	echo "# bench-change: fence=$module steps=$steps longest_pause_ms=$(rf-gap --pause /tmp/rf/writes) before_ms=$quiet"
	[ ! -e /tmp/rf/failed ] && umount /mnt && ok "$module: no write of the filesystem failed" || not_ok "$module: a write failed"
	kill $writer
	wait $writer
	rf resign timed >/dev/null && rf resign files >/dev/null
	until_true 20000 in_epoch 2 && ok "$module: the next epoch opens" || { not_ok "$module: no next epoch"; tail /tmp/rf/log; }
	kill $daemon
	wait $daemon
	for name in timed files; do ringfence detach --config /tmp/rf/conf $name >/dev/null; done
}

# shellcheck disable=SC2046 # words are wanted
begin ringfence $(timing) --lease $((2 * SLOW))s --in-flight $((2 * SLOW))s
step --disks /dev/ram0,/dev/ram1,/dev/ram2
step --nodes 5
step --lease $((3 * SLOW))s
step --disks /dev/ram3 --lease $((2 * SLOW))s --in-flight $((2 * SLOW))s
is "the old disks are let go" "" "$(ls /sys/block/ram1/holders)"
step --disks /dev/ram0
end

# shellcheck disable=SC2046 # words are wanted
begin flakey $(timing) --lease 10s --in-flight 10s
step --disks /dev/ram0,/dev/ram1,/dev/ram2 --nodes 5 --lease 12s
ringfence change --yes --lease 5s /dev/ram0 >/tmp/rf/out 2>&1
is "flakey: a lease that is too short for it is refused" 107 $?
end
unload_module
