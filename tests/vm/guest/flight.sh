# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Checks the maximum in-flight time that doctor derives from the real kernel settings of a SCSI
# disk and of a multipath device. The settings that doctor recommends must reduce that time.
#
# The test also suspends a daemon while its application writes. The gate closes when the lease
# expires, so the node may be reported as fenced although no other node takes over.
. ./lib.sh
load_module
modprobe dm-multipath
modprobe dm-round-robin
modprobe sd_mod
modprobe scsi_debug dev_size_mb=64
until_true 20000 test -e /sys/block/sda/device/timeout || not_ok "no SCSI disk"
mkdir -p /tmp/at
ringfence keygen /tmp/at/key 2>/dev/null

conf() { # DEVICE
	node_conf vm 1 127.0.0.9 /tmp/at/key >/tmp/at/conf <<-END
		[volume vol]
		device = $1
		fence = gate
	END
}
# said NAME PATTERN: a line of what doctor says now.
said() {
	ringfence doctor --config /tmp/at/conf >/tmp/at/out 2>&1
	grep -Eq "$2" /tmp/at/out && ok "$1" || { not_ok "$1"; grep -E 'grace|gate' /tmp/at/out; }
}

conf /dev/sda
limits() { # SECONDS RETRIES RECOVERY [WRITE_SAME_BLOCKS]
	echo "$1" >/sys/block/sda/device/timeout
	for f in /sys/block/sda/device/scsi_disk/*/max_retries; do echo "$2" >"$f"; done
	echo "$3" >/sys/block/sda/device/eh_timeout
	for f in /sys/block/sda/device/scsi_disk/*/max_write_same_blocks; do echo "${4:-0}" >"$f"; done
}

# ---- a daemon that hangs ----
limits 1 0 1
/bin/ip link set lo up
mkdir -p /run /var/run
# shellcheck disable=SC2046 # words are wanted
ringfence format --cluster vm --nodes 1 --volume vol --yes $(timing) /dev/sda >/tmp/at/format 2>&1 ||
	{ not_ok "format"; cat /tmp/at/format; }
ringfenced --config /tmp/at/conf --socket /tmp/at/sock >/tmp/at/log 2>&1 &
daemon=$!
leads() { timeout $((2 * SLOW)) ringfence --socket /tmp/at/sock is-leader vol >/dev/null 2>&1; }
until_true 20000 leads || { not_ok "no leader"; tail /tmp/at/log; }
rf-writer --socket /tmp/at/sock --volume vol --to /dev/mapper/vol --log /tmp/at/writes --pause-us 5000 --stale 2>/tmp/at/writer &
writer=$!
admits() { [ "$(field admitted)" -gt "$1" ]; }
until_true 10000 admits 5 && ok "its application writes" || not_ok "its application does not write"
timeout $((10 * SLOW)) ringfence --socket /tmp/at/sock status >/tmp/at/out
grep -q '^vol: host gate: The kernel may delay a write below the gate for 26 s. Other nodes wait that long' /tmp/at/out &&
	ok "status says what it is worth" || { not_ok "status"; cat /tmp/at/out; }
grep -q 'sda: .*/sys/block/sda/device/' /tmp/at/log && ok "the log names the setting" ||
	{ not_ok "the log names the setting"; cat /tmp/at/log; }
kill -STOP $daemon
ringfence --json fence 1 --wait --timeout $((26 + 20 * SLOW)) /dev/sda >/tmp/at/out 2>&1
is "fence --wait" 0 $?
grep -q '"proof": *"deadline"' /tmp/at/out && ok "by the deadline of the gate" || { not_ok "how?"; cat /tmp/at/out; }
admitted=$(field admitted)
until_true 1000 admits "$admitted" && not_ok "it wrote after its node was reported fenced" || ok "and it is true"
kill -0 $writer && ok "its application is alive" || not_ok "its application is gone"
kill -KILL $writer
kill -CONT $daemon
until_true 10000 grep -q ' stop-ordered ' /tmp/at/log && ok "the daemon obeys when it wakes up" || { not_ok "no order"; tail /tmp/at/log; }
kill -TERM $daemon
wait $daemon
dmsetup remove --retry vol

# ---- limits, and what makes them shorter ----
limits 30 5 10 65535
ringfence format --force --cluster vm --nodes 1 --volume vol --yes /dev/sda >/tmp/at/format 2>&1
grep -q 'for 1140 s on /dev/sda, but the grace' /tmp/at/format && ok "format names the time" ||
	{ not_ok "format names the time"; cat /tmp/at/format; }
said "an ordinary disk" '^WARN grace +vol: .* below /dev/sda for 1140 s'
sed -n 's/.*`\(echo [A-Z0]* > [^`]*\)`.*/\1/p' /tmp/at/out | sed s/SECONDS/1/ >/tmp/at/advice
sh -e /tmp/at/advice && ok "the advised commands work" || { not_ok "the advised commands fail"; cat /tmp/at/advice; }
said "after the advice" '^WARN grace +vol: .* below /dev/sda for 156 s'

echo "0 131072 multipath 1 queue_if_no_path 0 1 1 round-robin 0 1 1 8:0 1000" |
	dmsetup create mp --uuid mpath-test && dmsetup mknodes mp
conf /dev/mapper/mp
said "multipath that queues" '^FAIL grace +vol: .* below /dev/mapper/mp indefinitely'
said "and what ends it" 'dmsetup message mp 0 fail_if_no_path'

# The slot of such a node declares an unlimited time, which a change of the area would have to wait for.
ringfence format --cluster vm --nodes 1 --volume vol --profile san --yes /dev/ram0 >/tmp/at/format 2>&1
{ cat /tmp/at/conf && echo 'area = /dev/ram0'; } >/tmp/at/queue.conf
ringfenced --config /tmp/at/queue.conf --socket /tmp/at/sock >/tmp/at/log 2>&1 &
daemon=$!
refuses_change() {
	! ringfence change --dry-run --history 32 /dev/ram0 >/tmp/at/out 2>&1 && grep -q 'Node 1 .* indefinitely' /tmp/at/out
}
until_true 1500 refuses_change && ok "a change is refused" || { not_ok "a change is refused"; tail /tmp/at/out /tmp/at/log; }
kill -TERM $daemon
wait $daemon
ringfence detach --config /tmp/at/queue.conf vol >/dev/null

dmsetup message mp 0 fail_if_no_path
said "one path that fails" '^WARN grace +vol: .* below /dev/mapper/mp for 156 s'
dmsetup remove mp
