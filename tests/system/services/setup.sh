#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 300
# Checks which arguments `ringfence setup` rejects, and how it writes, changes and removes a service. The
# test runs the service with XFS, two addresses and a program that ignores SIGTERM. A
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
	setup 2 'set `vg`' service app --mount lv:/a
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
	setup 2 'set `interface`' service app --address 192.0.2.20/32
	setup 2 zone service app --address fe80::20%eth0/64
	setup 0 '^address = 192.0.2.21/24' service app --dry-run --address 192.0.2.20/24,192.0.2.21/24
	setup 2 twice service app --address fd99::20/64 --address fd99:0::20/48
	setup 2 stop-timeout service app --unit app --stop-timeout 1,5s
	on "$HOST" mv /usr/bin/nbdfuse /usr/bin/nbdfuse.absent
	setup 78 'program nbd-client' service app --mount /a
	on "$HOST" mv /usr/bin/nbdfuse.absent /usr/bin/nbdfuse
	setup 2 'Invalid failover' service app --unit app --failover often
	setup 69 'does not reply' service app --address 192.0.2.20/24 --gateway 192.0.2.99
	setup 107 'dedicated address' service app --address "192.0.2.$HOST/24"
	setup 1 'running outside' service app --unit systemd-journald
	setup 105 'does not exist' --remove app
	setup 0 '^mount-options = a%n$b"c$' service app --dry-run --mount /a --mount-options 'a%n$b"c'
	setup 2 'one line' service app --mount /a --mount-options $'a\nunit=c'
	setup 2 'Did you mean "restarts"' service app --unit app --set restart=1
	setup 2 KEY=VALUE service app --unit app --set restarts
	setup 2 'devices 1 to 1' service app --mount 2:/a
	setup 64 'requires --mount' service app --unit app --mkfs xfs
	setup 64 internal service app --step </dev/null
	on "$HOST" sh -ec "sed 's/^fence.*/fence = expiry/; /^nbd-uri/d' /etc/ringfence/ringfence.conf >/tmp/c"
	setup 78 'holds the quorum area' service app --mount /a --config /tmp/c
	expect "refusals and a dry run wrote something" [ "$(files)" = "$before" ]
}

# The devices follow the running daemon, not the configuration that the setup has read.
other_configuration() {
	on "$HOST" sed -i 's,^device.*,device = /dev/mapper/none,' /tmp/c
	setup 0 'corrupt the filesystem' service app --mount /a --config /tmp/c
	expect_exit 0 on "$HOST" systemctl start ringfence-vol0-device
	expect_exit 0 on "$HOST" pidof nbdfuse
	expect_exit 0 on "$HOST" systemctl stop ringfence-vol0-device
	setup 0 '^remove' --remove app
}

# Without `hosts` and --mkfs, the setup starts nothing.
first_start() {
	expect_exit 0 on 1 ringfence setup "${app[@]}"
	expect_exit 0 on 2 ringfence setup "${app[@]}"
	expect_exit 0 on "$OTHER" systemctl list-units --all
	expect "the standby has not loaded the units" grep -q ' app.service' "$LAB/out"
	expect_exit 1 on "$HOST" systemctl start ringfence-app.target
	must 10 "the status says what is missing" status_says "$HOST" 'No filesystem'
	expect "the application has started" [ "$(on "$HOST" systemctl show -P InactiveExitTimestampMonotonic app)" = 0 ]
	expect_exit 0 on "$HOST" sh -ec 'ringfence stop app --unmount; systemctl start ringfence-vol0-device
		mkfs.xfs -q /dev/ringfence/vol0/1; systemctl start ringfence-app.target; echo kept | dd of=/srv/app/kept conv=fsync'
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
	must 20 "the program is killed, the mount hangs" status_says "$HOST" 'not yet stopped app.*mount namespace'
	must 30 "the leader knows of the mount" status_says "$OTHER" 'has not.* stopped'
	expect_exit 75 on "$OTHER" ringfence handover "$LAB_VOLUME" --timeout 0
	# The host must not take the volume even when it has no leader.
	expect_exit 0 on "$OTHER" systemctl stop ringfenced
	must 30 "that host refuses to lead" on "$HOST" sh -c 'journalctl -u ringfenced | grep "cause=leftover"'
	expect_exit 1 on "$HOST" ringfence is-leader "$LAB_VOLUME"
	expect_exit 0 on "$OTHER" systemctl start ringfenced
	runs_on "$OTHER"
	expect_exit 0 on "$HOST" systemctl stop copy
	must 20 "it has cleaned up" status_says "$HOST" 'service app: stopped$'
	must 10 "a host leads" hosts_led
}

# A failover would race with the manual restart of the devices.
server_restarts() {
	setup 0 '^write' "${app[@]}" --failover network
	lab_stop_process "$LAB_TARGET"
	lab_target
	expect_exit 0 on "$HOST" systemctl restart ringfence-vol0-device
	runs_on "$HOST"
	expect_exit 0 on "$HOST" dd if=/dev/zero of=/srv/app/again count=1 conv=fsync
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

main_pid() {
	on "$HOST" systemctl show -P MainPID app
}

has_line() {
	expect_exit 0 on "$HOST" grep -x -- "$1" /etc/ringfence/services/app.conf
}

# A repetition changes only the keys that it names, and prints each change.
changes() {
	local pid
	pid=$(main_pid)
	setup 0 '^keep' "${app[@]}"
	on "$HOST" sed -i '1i # mine' /etc/ringfence/services/app.conf
	setup 0 'no default gateway' service app --failover all
	expect_output 'failover = the default \(was network'
	setup 0 'gateway 192.0.2.100 replies' service app --gateway 192.0.2.100 --set restarts=1
	setup 0 '^keep' service app --unit app --restart
	has_line '# mine'
	has_line 'address = fd99::20/64'
	has_line 'gateway = 192.0.2.100'
	has_line 'restarts = 1'
	setup 0 '(was 192.0.2.20/24, fd99::20/64)' "${app[@]}" --address 192.0.2.21/24
	expect "the new address is missing" grep -q 192.0.2.21/24 <(on "$HOST" ip -o address)
	setup 1 'is active' "${app[@]}"
	setup 1 'is active' service app --interface eth0
	expect "the application was restarted" [ "$(main_pid)" = "$pid" ]
	setup 0 '(was .*192.0.2.21/24)' "${app[@]}" --restart
	setup 0 'restarts = the default (was 1)' "${app[@]}" --reset --dry-run --json
	setup 2 'kernel rejects' service app --mount-options nosuch --restart
	setup 1 'Restoring the previous' service app --unit app --unit broken --restart --failover network
	expect_exit 1 on "$HOST" grep broken /etc/ringfence/services/app.conf
	runs_on "$HOST"
}

# A playbook must not start a service that somebody has stopped.
stopped() {
	expect_exit 0 on "$HOST" ringfence stop app --unmount
	setup 0 'stays stopped' "${app[@]}" --mkfs xfs
	setup 0 '"changed": *false' "${app[@]}" --mkfs xfs --json
	setup 0 'stays stopped' service app --set restarts=
	expect_exit 3 on "$HOST" systemctl is-active app
	expect_exit 1 on "$HOST" findmnt /srv/app
	expect_exit 0 on "$HOST" sh -ec 'ringfence start app; systemctl stop app'
	must 10 "the daemon knows of the stop" status_says "$HOST" 'with systemctl'
	setup 0 'stays stopped' "${app[@]}" --mkfs xfs
	expect_exit 3 on "$HOST" systemctl is-active app
	expect_exit 0 on "$HOST" ringfence start app
	runs_on "$HOST"
}

removal() {
	setup 1 'is active' --remove app
	setup 107 'app already uses this address' service second --address 192.0.2.20/25
	setup 107 'app already uses this device' service second --mount /srv/second
	setup 107 'could hide the other' service second --mount /srv/app/below
	setup 1 'also belongs to service app' service second --unit app
	setup 0 '^write' service second --address 198.51.100.1/32 --interface eth1
	expect_exit 0 on "$HOST" systemctl start ringfence-second.target
	expect_exit 0 on "$HOST" systemctl stop ringfence-app.target
	on "$HOST" sh -c 'echo "adress = x" >>/etc/ringfence/services/app.conf'
	setup 107 'edited, and is invalid' "${app[@]}"
	setup 0 '^write' service app --force
	has_line 'mount-options = nouuid'
	setup 0 'app.service no longer depends' service app --remove
	expect_exit 1 on "$HOST" systemctl start app
	expect_exit 0 on "$HOST" sh -ec 'cd /etc/systemd/system; rm -f *.service.d/after-ringfence.conf; rmdir app.service.d broken.service.d'
	expect "the other service runs on" status_says "$HOST" 'service second: running'
	setup 0 '^remove' --remove second --restart
	expect "files are left: $(diff <(files) - <<<"$before")" [ "$(files)" = "$before" ]
	must 10 "the devices are closed" eval '! on "$HOST" pidof nbdfuse'
}

lab_needs mkfs.xfs dmsetup
hosts_begin --heartbeat 200ms --suspect 1500ms --isolation 2s --lease 2s
for n in 1 2; do
	on $n sh -c 'cat >/lib/systemd/system/app.service' <<-'END'
		[Service]
		WorkingDirectory=/srv/app
		ExecStart=sh -c 'trap "" TERM; while sleep 0.1; do date | dd of=busy conv=fsync status=none; done'
	END
	on $n sh -c 'printf "[Service]\nExecStart=false\n" >/lib/systemd/system/broken.service'
done
before=$(files)
for step in refusals other_configuration first_start moves server_restarts undelivered_write changes stopped removal; do
	$step
	say "$SECONDS s: $step"
done
