# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Tests layers below a gate that can delay a write without a time limit: a driver without
# timeouts, a delaying device-mapper target and a cgroup limit.
. ./lib.sh
load_module
modprobe dm-flakey
modprobe loop
mkdir -p /run /var/run /tmp/un
/bin/ip link set lo up
ringfence keygen /tmp/un/key 2>/dev/null
ringfence format --cluster vm --nodes 1 --volume vol --profile san --yes /dev/ram0 >/tmp/un/out 2>&1 ||
	{ not_ok "format"; cat /tmp/un/out; }
CGROUP=/sys/fs/cgroup
grep -q cgroup2 /proc/mounts || mount -t cgroup2 none $CGROUP
echo +io >$CGROUP/cgroup.subtree_control
mkdir $CGROUP/service

configure() { # DEVICE [SETTING]
	node_conf vm 1 127.0.0.9 /tmp/un/key >/tmp/un/conf <<-END
		[volume vol]
		device = $1
		area = /dev/ram0
		fence = gate
		$2
	END
}
start_daemon() {
	configure "$@"
	ringfenced --config /tmp/un/conf --socket /tmp/un/sock >/tmp/un/log 2>&1 &
	daemon=$!
}
stop_daemon() {
	kill -TERM $daemon
	wait $daemon
	ringfence detach --config /tmp/un/conf vol >/dev/null
}
leads() { timeout $((2 * SLOW)) ringfence --socket /tmp/un/sock is-leader vol >/dev/null 2>&1; }
status_has() { timeout $((2 * SLOW)) ringfence --socket /tmp/un/sock status 2>&1 | grep -q "$1"; }
await() { # NAME COMMAND...
	local name=$1
	shift
	until_true 30000 "$@" && ok "$name" || { not_ok "$name"; tail /tmp/un/log; }
}
doctor_reports() { # NAME PATTERN
	ringfence doctor --config /tmp/un/conf >/tmp/un/out 2>&1
	grep -Eq "$2" /tmp/un/out && ok "$1" || { not_ok "$1"; grep -A1 grace /tmp/un/out; }
}
write_as_service() { # DEVICE
	(
		echo 0 >$CGROUP/service/cgroup.procs
		exec dd if=/dev/zero of="$1" bs=1M count=1 oflag=direct 2>/dev/null
	)
}

# ---- a driver without timeouts ----
losetup /dev/loop0 /dev/ram1
start_daemon /dev/loop0
await "loop: the fault names the device" grep -q 'unsafe-fence.*loop0 has no known I/O timeout.*fence = target' /tmp/un/log
await "loop: the node does not campaign" status_has 'the fence is unsafe\|does not campaign'
is "loop: the gate was never opened" "closed 0" "$(field state) $(field epoch)"
doctor_reports "loop: doctor fails" '^FAIL grace +vol: .*loop0 has no known I/O timeout'
stop_daemon
start_daemon /dev/loop0 "gate-flight = warn"
await "loop: the node leads with gate-flight = warn" leads
is "loop: without a fault" 0 "$(grep -c unsafe-fence /tmp/un/log)"
stop_daemon
losetup -d /dev/loop0

# ---- a target that queues, behind one that does not ----
printf '0 2048 linear /dev/ram1 0\n2048 2048 linear /dev/ram1 2048\n4096 8192 delay /dev/ram1 4096 1\n' |
	dmsetup create slow && dmsetup mknodes slow
configure /dev/mapper/slow
doctor_reports "dm-delay: doctor fails" '^FAIL grace +vol: .*slow \(dm-delay\)'
dmsetup remove slow

# ---- a cgroup limit that is set while the node leads; 1 MiB would take 64 s ----
start_daemon /dev/ram1 "gate-module = ringfence"
await "module: the node leads" leads
await "module: the gate is open" state_is open
echo "1:1 wbps=16384" >$CGROUP/service/io.max
begin=$(uptime_cs)
write_as_service $DEV
within "module: the limit does not delay an admitted write (1/100 s)" 0 2000 $(($(uptime_cs) - begin))
write_as_service /dev/ram1 &
direct=$!
doctor_reports "module: doctor reports that the limit is bypassed" '^WARN grace +vol: The cgroup I/O limit for ram1 in .*/service/io.max does not apply'
kill -0 $direct && ok "the limit does delay a write to the device itself" || not_ok "the limit has no effect"
echo "1:1 wbps=max" >$CGROUP/service/io.max
wait $direct
stop_daemon

start_daemon /dev/ram1 "gate-module = flakey"
await "stock gate: the node leads" leads
echo "1:1 wbps=4096" >$CGROUP/service/io.max
await "stock gate: the limit is a fault" grep -q 'unsafe-fence.*a cgroup throttles writes to ram1' /tmp/un/log
leads && ok "stock gate: the node still leads" || not_ok "stock gate: the node has stopped leading"
await "stock gate: the status shows that it serves" status_has '^vol .* on .*NOT protected'
doctor_reports "stock gate: doctor names the file" 'I/O limit is set in /sys/fs/cgroup/service/io.max'
echo "1:1 wbps=max" >$CGROUP/service/io.max
is_cleared() { status_has '^vol: host gate (dm-flakey)' && ! status_has 'throttles\|indefinitely'; }
await "stock gate: the fault clears with the limit" is_cleared
stop_daemon
rmdir $CGROUP/service
unload_module
