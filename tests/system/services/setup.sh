#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 300
# Checks which arguments `ringfence setup` rejects, and which files it writes and removes. The
# test runs the generated units with XFS, two addresses and a program that ignores SIGTERM. A
# host whose cleanup is incomplete must not lead.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

# nouuid: both hosts have one kernel.
app=(service app --mount /srv/app/ --mount-options nouuid --unit app --stop-timeout 300ms
	--address 192.0.2.20/24 --address fd99::20/64)

# setup CODE PATTERN ARGUMENT...
setup() {
	expect_exit "$1" on "$HOST" ringfence setup "${@:3}"
	expect "setup ${*:3} says: $(cat "$LAB/out")" grep -q -- "$2" "$LAB/out"
}

files() {
	on "$HOST" find /etc/ringfence /etc/systemd/system | sort
}

refusals() {
	local value
	setup 64 'service NAME' app
	setup 64 'at least one' service app
	setup 2 letters service ../app --unit app
	setup 105 'is not defined' service app --unit app --volume vol9
	setup 105 not-found service app --unit ap
	setup 2 template service app --unit getty@
	setup 2 'absolute path' service app --mount srv
	setup 2 'absolute path' service app --mount /
	setup 2 letters service app --mount '/srv/%n *'
	setup 2 'same device' service app --mount /a --mount /b
	setup 2 'would hide' service app --vg data --mount a:/a/b --mount b:/a
	setup 2 'add --vg' service app --mount lv:/a
	setup 2 prefix service app --address 192.0.2.20
	for value in /. /etc /dev/ //run /usr/. /var/run /proc/x; do
		setup 2 'hide system files' service app --mount $value
	done
	setup 2 'would hide the mount' service app --vg data --mount a:/srv/a/b --mount b:/srv//./a
	setup 2 colon service app --mount /srv/a:b
	setup 2 "without '..'" service app --mount /srv/../a
	setup 0 ' /srv/..data$' service app --dry-run --mount /srv//..data/
	setup 2 'not begin with a dot' service .a --unit app
	for value in ringfenced multipathd.service ringfence-app-mount2; do
		setup 2 'depends on this unit' service app --unit $value
	done
	for value in 192.0.2.20/{+24,024,33,255.255.255.0} 192.0.2.020/24 fd99::20/129; do
		setup 2 'Invalid address' service app --address "$value"
	done
	for value in 192.0.2.{0,255}/24 127.0.0.2/8 224.0.0.1/24 ff02::1/64 ::/64 ::ffff:192.0.2.20/120; do
		setup 2 'unused host address' service app --address "$value"
	done
	setup 2 'add --interface' service app --address 192.0.2.20/32
	setup 2 zone service app --address fe80::20%eth0/64
	setup 2 Repeat service app --address 192.0.2.20/24,192.0.2.21/24
	setup 2 twice service app --address fd99::20/64 --address fd99:0::20/48
	setup 2 stop-timeout service app --unit app --stop-timeout 1,5s
	on "$HOST" mv /usr/bin/nbdfuse /usr/bin/nbdfuse.absent
	setup 78 'program nbd-client' service app --mount /a
	on "$HOST" mv /usr/bin/nbdfuse.absent /usr/bin/nbdfuse
	setup 2 'Invalid value' service app --unit app --failover often
	setup 69 'does not reply' service app --address 192.0.2.20/24 --gateway 192.0.2.99
	setup 107 'dedicated address' service app --address "192.0.2.$HOST/24"
	setup 1 'running outside' service app --unit systemd-journald
	setup 105 'does not exist' --remove app
	setup 0 '^ExecStart=.* "a%%n$$b\\x22\\x0ac"$' service app --dry-run --mount /a --mount-options $'a%n$b"\nc'
	on "$HOST" sh -ec "sed 's/^fence.*/fence = expiry/; /^nbd-uri/d' /etc/ringfence/ringfence.conf >/tmp/c"
	setup 78 'holds the quorum area' service app --mount /a --config /tmp/c
	expect "refusals and a dry run wrote something" [ "$(files)" = "$before" ]
}

# The units follow the running daemon, not the configuration from which they were generated. This
# includes a unit of the previous release, which names a server itself.
outdated() {
	local unit=/etc/systemd/system/ringfence-vol0-device.service
	on "$HOST" sed -i 's,^device.*,device = /dev/mapper/none,' /tmp/c
	setup 0 'corrupt the filesystem' service app --mount /a --config /tmp/c
	opens_nbd_device
	# The rehearsal reports a script and a unit of a release before 0.4.0.
	on "$HOST" sed -i.new 's,rehearse,other,' /etc/ringfence/steps/filesystem
	must 30 "the old script is reported" status_says "$HOST" 'before 0.4.0 has generated the step filesystem. Repeat'
	on "$HOST" mv /etc/ringfence/steps/filesystem{.new,}
	on "$HOST" sed -i 's,device start vol0 .*,device nbd vol0 1 nbd://10.98.0.10:1/ /tmp/c,' $unit
	expect_exit 0 on "$HOST" systemctl daemon-reload
	must 30 "the old unit is reported" status_says "$HOST" 'before 0.4.0 has generated the step device. Repeat'
	expect_exit 1 on "$HOST" systemctl start ringfence-vol0-device
	expect_exit 1 on "$HOST" pidof nbdfuse
	expect_exit 0 on "$HOST" systemctl reset-failed ringfence-vol0-device
	setup 0 '^remove' --remove app --force
}

opens_nbd_device() {
	expect_exit 0 on "$HOST" systemctl start ringfence-vol0-device
	expect_exit 0 on "$HOST" pidof nbdfuse
	expect_exit 0 on "$HOST" systemctl stop ringfence-vol0-device
}

# has_state N UNIT STATE
has_state() {
	[ "$(on "$1" systemctl is-active "$2")" = "$3" ]
}

# systemd checks the conditions of a unit at each start, even if the container cannot load modules.
has_tried_to_load_xfs() {
	[ "$(on "$1" systemctl show -P ConditionTimestampMonotonic modprobe@xfs.service)" -gt 0 ]
}

first_start() {
	local delay=/run/systemd/system/ringfence-app-address.service.d/delay.conf
	# The setup must succeed on a host that cannot load the filesystem modules in advance.
	expect_exit 0 on "$HOST" systemctl mask --runtime modprobe@.service
	expect_exit 1 on "$HOST" systemctl start modprobe@xfs.service
	expect_exit 1 has_tried_to_load_xfs "$OTHER"
	expect_exit 0 on 1 ringfence setup "${app[@]}"
	expect_exit 0 on 2 ringfence setup "${app[@]}"
	must 10 "the standby has tried to load the module of XFS" has_tried_to_load_xfs "$OTHER"
	expect_exit 0 on "$OTHER" systemctl show -P Wants multi-user.target
	expect "the next boot does not load the module of XFS" grep -q modprobe@xfs.service "$LAB/out"
	expect_exit 0 on "$OTHER" systemctl list-units --all
	expect "the standby has not loaded the units" grep -q ringfence-app-mount "$LAB/out"
	# The address starts in parallel with the mount. The lock delays its stop after the mount has failed.
	on "$HOST" sh -ec "mkdir ${delay%/*}; printf '[Service]\nExecStopPost=flock /run/delay true\n' >$delay"
	expect_exit 0 on "$HOST" systemctl daemon-reload
	expect_exit 0 on "$HOST" systemd-run -u delay -p Type=notify -p NotifyAccess=all \
		flock /run/delay sh -c 'systemd-notify --ready; exec sleep infinity'
	expect_exit 1 on "$HOST" systemctl start ringfence-app.target
	must 10 "the address stops" has_state "$HOST" ringfence-app-address deactivating
	expect "status says what is missing" status_says "$HOST" 'app: failed: .*mount.service: No filesystem'
	expect_exit 0 on "$HOST" sh -ec "systemctl stop delay; rm -r ${delay%/*}; systemctl daemon-reload"
	must 10 "the address has stopped" has_state "$HOST" ringfence-app-address inactive
	expect "an address is left" [ -z "$(on "$HOST" ip -o address | grep -E ' (192.0.2.20|fd99::20)/')" ]
	expect "the application has started" [ "$(on "$HOST" systemctl show -P InactiveExitTimestampMonotonic app)" = 0 ]
	must 30 "the daemon reports the fault" status_says "$HOST" 'mount.service is not running'
	expect_exit 0 on "$HOST" sh -ec 'mkfs.xfs -q /dev/ringfence/vol0/1; systemctl start ringfence-app.target
		echo kept | dd of=/srv/app/kept conv=fsync'
}

runs_on() {
	must 30 "it runs on host $1" status_says "$1" 'service app: running'
	expect_exit 0 on "$1" grep kept /srv/app/kept
}

# The client sends nothing, so only an announcement can change what it knows.
announced() {
	local mac
	mac=$(on "$1" cat /sys/class/net/eth0/address)
	[ "$(on_client ip neighbour | grep -cE "^(192.0.2.20|fd99::20) .* $mac ")" = 2 ]
}

moves() {
	local address
	for address in 192.0.2.20 fd99::20; do
		on_client ip neighbour replace $address lladdr 02:00:00:00:00:01 nud stale dev br0
	done
	expect_exit 0 on "$HOST" systemd-run -u sitter -p Type=exec env -C /srv/app sleep infinity
	expect_exit 0 on "$HOST" systemd-run -u copy -p Type=notify -p NotifyAccess=all \
		unshare --mount sh -c 'systemd-notify --ready; exec sleep infinity'
	hand_to "$OTHER"
	runs_on "$OTHER"
	must 10 "both addresses are announced" announced "$OTHER"
	must 20 "the program is killed, the mount hangs" status_says "$HOST" 'stopping: .*mount.service.*namespace'
	must 30 "the leader knows of the mount" status_says "$OTHER" 'has not stopped the services'
	expect_exit 75 on "$OTHER" ringfence handover "$LAB_VOLUME" --timeout 0
	# The host must not take the volume even when it has no leader.
	expect_exit 0 on "$OTHER" systemctl stop ringfenced
	must 30 "that host refuses to lead" on "$HOST" sh -c 'journalctl -u ringfenced | grep "have not stopped on this host"'
	expect_exit 0 on "$OTHER" systemctl start ringfenced
	runs_on "$OTHER"
	expect_exit 0 on "$HOST" systemctl stop copy
	must 20 "it has cleaned up" status_says "$HOST" 'service app: stopped$'
	must 10 "a host leads" hosts_led
}

# A failover would race with the manual restart of the devices.
server_restarts() {
	setup 0 '^keep' "${app[@]}" --failover network
	lab_stop_process "$LAB_TARGET"
	lab_target
	expect_exit 0 on "$HOST" systemctl restart ringfence-vol0-device
	runs_on "$HOST"
	expect_exit 0 on "$HOST" dd if=/dev/zero of=/srv/app/again count=1 conv=fsync
}

# The wait for an orderly stop checks its condition once a second, and only the signal ends it sooner.
# Here its pause never ends.
await_is_signalled() {
	expect_exit 0 on "$HOST" sh -ec 'mkdir /run/slow; printf "#!/bin/sh\nexec /bin/sleep infinity\n" >/run/slow/sleep
		chmod +x /run/slow/sleep'
	expect_exit 0 on "$HOST" systemd-run -u waiter -E PATH=/run/slow:/usr/bin:/usr/sbin /etc/ringfence/steps/device await vol0 300
	must 10 "the wait begins" on "$HOST" pgrep -xf '/bin/sleep infinity'
	expect_exit 0 on "$HOST" systemctl stop ringfence-vol0-device
	must 10 "the wait ends" has_state "$HOST" waiter inactive
	expect_exit 0 on "$HOST" systemctl start ringfence-app.target
}

# insist_at_shutdown N: run a stop step that succeeds after N pauses, as if the host were shutting down.
insist_at_shutdown() {
	on "$HOST" sh -c '. /etc/ringfence/steps/common
		systemctl() { echo stopping; }
		in_time() { false; }
		sleep() { pauses=$((pauses + 1)); }
		is_done() { [ $pauses -ge "$1" ]; }
		pauses=0
		insist is_done "$0"' "$1"
}

slow_unmount_at_shutdown() {
	expect_exit 0 insist_at_shutdown 10
	expect_exit 1 insist_at_shutdown 11
}

# The start of the devices alone must make the server refuse the write of an earlier client.
undelivered_write() {
	expect_exit 0 on "$HOST" systemctl stop ringfence-vol0-device
	expect_exit 0 on "$HOST" python3 -c 'import errno, socket, struct, subprocess
name = subprocess.check_output(["ringfence", "nbd-name", "vol0"]).strip()
stream = socket.create_connection(("10.98.0.10", 10809)).makefile("rwb")
stream.write(struct.pack(">I8sII", 3, b"IHAVEOPT", 1, len(name)) + name)
stream.flush()
assert len(stream.read(28)) == 28
subprocess.check_call(["systemctl", "start", "ringfence-vol0-device"])
stream.write(struct.pack(">IHHQQI", 0x25609513, 0, 1, 1, 0, 512) + bytes(512))
stream.flush()
assert struct.unpack(">IIQ", stream.read(16))[1] == errno.ESHUTDOWN'
	expect_exit 0 on "$HOST" systemctl start ringfence-app.target
	runs_on "$HOST"
}

# doctor reports the scripts of another release until the setup is repeated.
scripts_of_another_release() {
	on "$HOST" python3 -c 'import re
path = "/etc/ringfence/steps/device"
body, trailer = re.fullmatch(rb"(?s)(.*)(\n# By .*Checksum )\w+\n", open(path, "rb").read()).groups()
body += b"# another release\n"
crc = 0xffffffff
for byte in body:
    crc ^= byte
    for _ in range(8):
        crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
open(path, "wb").write(body + trailer + b"%08x\n" % (crc ^ 0xffffffff))' || lab_fail "the script was not changed"
	expect "doctor reports the script" grep -q '^WARN services' <(on "$HOST" ringfence doctor)
	setup 0 '' "${app[@]}"
	expect "the setup has ended the warning" eval '! on "$HOST" ringfence doctor | grep -q "^WARN services"'
}

removal() {
	setup 0 '^keep' "${app[@]}"
	expect "a missing gateway is reported" grep -q 'no default gateway' "$LAB/out"
	setup 0 'gateway 192.0.2.100' "${app[@]}" --failover all --gateway 192.0.2.100
	setup 1 'is active' "${app[@]}" --interface eth0
	setup 1 'is active' --remove app
	setup 107 'app already uses this address' service second --address 192.0.2.20/25
	setup 107 'app already uses this device' service second --mount /srv/second
	setup 107 'could hide the other' service second --mount /srv/app/below
	setup 1 'also belongs to service app' service second --unit app
	setup 0 '^keep .*vol0-device' service second --address 198.51.100.1/32 --interface eth1
	expect_exit 0 on "$HOST" systemctl start ringfence-second.target
	expect_exit 0 on "$HOST" systemctl stop ringfence-app.target
	on "$HOST" sed -i '1i # mine' /etc/systemd/system/ringfence-app-mount.service
	setup 107 edited "${app[@]}"
	setup 107 edited --remove app
	setup 0 'app.service no longer depends' service app --remove --force
	expect_exit 1 on "$HOST" systemctl start app
	expect_exit 0 on "$HOST" sh -ec 'cd /etc/systemd/system; rm app.service.d/after-ringfence.conf; rmdir app.service.d'
	expect "the other service runs on" status_says "$HOST" 'service second: running'
	expect_exit 0 on "$HOST" systemctl stop ringfence-second.target
	setup 0 '^remove .*vol0-device' --remove second
	expect "files are left: $(diff <(files) - <<<"$before")" [ "$(files)" = "$before" ]
	expect_exit 1 on "$HOST" pidof nbdfuse
}

lab_needs mkfs.xfs ndptool dmsetup
hosts_begin --heartbeat 200ms --suspect 1500ms --isolation 2s --lease 2s
for n in 1 2; do
	on $n sh -c 'cat >/lib/systemd/system/app.service' <<-'END'
		[Service]
		WorkingDirectory=/srv/app
		ExecStart=sh -c 'trap "" TERM; while sleep 0.1; do date | dd of=busy conv=fsync status=none; done'
	END
done
before=$(files)
for step in refusals outdated first_start moves server_restarts await_is_signalled slow_unmount_at_shutdown \
	undelivered_write scripts_of_another_release removal; do
	$step
	say "$SECONDS s: $step"
done
