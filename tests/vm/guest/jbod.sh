# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR disable=SC2046 # Lists of disk numbers are split.
# Tests a volume of many disks with two daemons: missing disks, and disks that are added or replaced
# while the volume is in use. rf.luns=N on the kernel command line sets the final number of disks.
. ./jbodlib.sh
last=$(sed -n 's/.*rf.luns=\([0-9]*\).*/\1/p' /proc/cmdline)
last=${last:-20}
# The array and both hosts share one emulated CPU, and each fencer polls every disk.
SLOW=$((3 * SLOW))
mkdir -p /run /var/run /var/lib/ringfence /dev/ringfence

# configure HOST N...: write the configuration of a host that lists these disks.
configure() {
	local host=$1 n
	shift
	{
		printf '[cluster]\nname = jbod\nnode-id = %s\n[auth]\nkey-file = /test/key\n' $host
		printf '[network]\nport = 700%s\npeers = 127.0.0.1:700%s\n' $host $((3 - host))
		printf '[volume pool]\narea = /dev/ram0\nfence = reservation\nmissing-devices = 1\n'
		for n in "$@"; do echo "device = /dev/host$host/$n"; done
	} >/tmp/$host.conf
}
# Host 2 must not see the service on host 1. It would close the maps of that service, and wait for its stop.
start_host() {
	setsid unshare -m sh -c '[ $0 = 1 ] || { mount -t tmpfs run /run && mount -t tmpfs links /dev/ringfence; }
		exec ringfenced --config /tmp/$0.conf --socket /tmp/$0.sock' $1 >>/tmp/$1.log 2>&1 &
	echo $! >/tmp/$1.pid
}
tool() { ringfence --socket /tmp/$1.sock $2 >/tmp/out 2>&1; }
leads() { tool $1 "is-leader pool"; }
shows() { tool $1 status; grep -q "$2" /tmp/out; }
# The status shows only the most serious fault, and this one is always present.
is_clean() { shows $1 'pool: array-untested' && ! grep -q 'device-missing\|unsafe-fence' /tmp/out; }
try_write() { rfvm io /dev/host$1/$2 write 0 $1; }
can_write() { [ "$(try_write $1 $2)" = ok ]; }
count_writable() { for n in $(seq $last); do try_write $1 $n; done 2>&1 | grep -c '^ok'; }
# Start, refresh or stop the devices of a service on host 1, without udev.
step() { RINGFENCE_SOCKET=/tmp/1.sock rf-step $1 app volume=pool unit=app >/tmp/out 2>&1; }
start_devices() { step devices-start; }
write_link() { rfvm io /dev/ringfence/pool/$1 write 0 1; }
print_logs() { for host in 1 2; do grep -v '^ringfence-fencer: reservation' /tmp/$host.log | tail -n 60; done; }
# await NAME COMMAND...: wait until the command succeeds, and end the test if it does not.
await() {
	local name=$1 end=$(($(uptime_cs) + 2500 * SLOW))
	shift
	until "$@"; do
		[ "$(uptime_cs)" -lt $end ] && usleep 300000 && continue
		not_ok "$name"
		cat /tmp/out
		print_logs
		exit 1
	done
	ok "$name"
}

add_disks $(seq 2 $last)
ringfence format --cluster jbod --nodes 2 --quorum survivors --volume pool --yes $(timing) --reserve whole /dev/ram0 >/tmp/out 2>&1 ||
	not_ok "format: $(cat /tmp/out)"
for host in 1 2; do configure $host $(seq $((last - 1))); done
start_host 1
await "host 1 leads without the first disk" leads 1
await "status names the missing disk" shows 1 "/dev/host1/1 is missing"
start_devices || not_ok "$(cat /tmp/out)"
is "a service gets links to the other disks" "0 $(seq 2 $((last - 1)) | xargs)" "$? $(cd /dev/ringfence/pool && printf '%s\n' * | sort -n | xargs)"
start_host 2
add_disks 1
await "the fault clears when the disk arrives" is_clean 1
is "only the leader writes to that disk" "ok EBADE" "$(try_write 1 1) $(try_write 2 1)"

ringfence --socket /tmp/1.sock run pool -- sh -c 'echo start >>/tmp/starts; exec sleep 9999' >/dev/null 2>&1 &
service=$!
await "a service runs" test -s /tmp/starts
pull_disk 3
await "a pulled disk is reported" shows 1 "/dev/host1/3 is missing"
add_disks 3
await "a replacement with the same name is fenced" is_clean 1
is "only the leader writes to the replacement" "ok EBADE" "$(try_write 1 3) $(try_write 2 3)"

ln -s /dev/ram1 /dev/host1/ram
ln -s 2 /dev/host1/alias
for bad in "ram:does not support" "alias:same device" "typo:No such file"; do
	configure 1 $(seq $((last - 1))) "${bad%:*}"
	tool 1 "reload --timeout 60"
	is "a reload rejects the device ${bad%:*}" "78 1" "$? $(grep -c "${bad#*:}" /tmp/out)"
done
configure 1 $(seq $last)
tool 1 "reload --timeout 60"
is "an added disk is fenced when the reload returns" "0 ok EBADE" "$? $(try_write 1 $last) $(try_write 2 $last)"
await "the follower reports that the lists differ" shows 2 "$last there"
start_devices 5</dev/ringfence/pool/3
is "a link that is in use is not redirected" "1 1" "$? $(grep -c 'previous disk is in use' /tmp/out)"
start_devices
is "the service gets the late, replaced and added disks" "0 ok ok ok" "$? $(write_link 1) $(write_link 3) $(write_link $last)"
is "the service was not interrupted" start "$(kill $service && cat /tmp/starts)"

# Host 2 takes over with the old list, and cannot reach disk 2.
set_disk_state 2 2 offline
kill -STOP "-$(cat /tmp/1.pid)"
await "host 2 takes over" leads 2
is "the former leader can write only to those two disks" 2 "$(count_writable 1)"
is "the new leader cannot write to the disk that it does not list" EBADE "$(try_write 2 $last)"
set_disk_state 2 2 running
await "the returned disk becomes writable" can_write 2 2
is "the former leader is fenced there by then" EBADE "$(try_write 1 2)"
configure 2 $(seq $last)
# No evidence covers the old key on that disk, so the fencer waits twice for the abort limit of 30 s.
tool 2 "reload --timeout 180" || not_ok "host 2 adds the last disk: $(cat /tmp/out; tail -n 20 /tmp/2.log)"
is "after a reload, the leader has all disks" "$last 0" "$(count_writable 2) $(count_writable 1)"
kill -CONT "-$(cat /tmp/1.pid)"
await "the devices of the service are removed" step devices-stop
await "host 1 follows" eval '! leads 1 && is_clean 1'

pull_disk 4
add_disks 200
for host in 1 2; do
	configure $host 1 2 3 200 $(seq 5 $last)
	await "host $host replaces a dead disk" tool $host "reload --timeout 60"
done
await "the lists agree again" is_clean 1
await "host 2 has kept its epoch" eval 'leads 2 && ! grep -q " epoch=3 " /tmp/1.log /tmp/2.log'
is "only the leader writes to the new disk" "EBADE ok" "$(try_write 1 200) $(try_write 2 200)"

for n in 5 6; do set_disk_state 1 $n offline; done
await "two missing disks are reported" shows 1 "2 of $last devices"
: >/tmp/1.log
kill -STOP "-$(cat /tmp/2.pid)"
await "the takeover fails with two missing disks" grep -q 'way=evict.*device 5 of' /tmp/1.log
leads 1 && not_ok "host 1 leads with two missing disks"
set_disk_state 1 5 running
await "the takeover succeeds with one missing disk" leads 1
is "the former leader can write only to that disk" 1 "$(count_writable 2)"
