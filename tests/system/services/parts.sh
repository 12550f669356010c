#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Removes the addresses, the filesystem and the device of a running service. Each loss must be
# reported, and must be repaired or cause a failover. tests/e2e/service-*.sh test the steps alone.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

app=(ringfence setup service app --mount /srv/app --address 192.0.2.20/24 --address fd99::20/64)

has_addresses() {
	[ "$(on "$HOST" ip -o address | grep -cE ' (192.0.2.20|fd99::20)/')" = "$1" ]
}

await_protection() {
	must 60 "the service runs on host $HOST" status_says "$HOST" 'service app: running'
	must 60 "the standby reports protection" on "$OTHER" ringfence status --check
}

is_announced() {
	[ "$(on_client ip neighbour | grep -c 02:00:00:00:00:01)" = 0 ]
}

# has_lifetime PATTERN
has_lifetime() {
	[ "$(on "$HOST" ip -o address | grep -cE " (192.0.2.20|fd99::20)/.* valid_lft $1")" = 2 ]
}

lacks_an_address() {
	! has_addresses 2
}

forget_neighbours() {
	on_client ip neighbour replace 192.0.2.20 lladdr 02:00:00:00:00:01 nud stale dev br0
	on_client ip neighbour replace fd99::20 lladdr 02:00:00:00:00:01 nud stale dev br0
}

count_mounts() {
	on "$HOST" journalctl -u ringfence-supervisor | grep -c 'app: Mounted'
}

restored_addresses() {
	local mounts
	mounts=$(count_mounts)
	on_leader 'kill -KILL $(pgrep ringfence-addr)
		ip address delete 192.0.2.20/24 dev eth0; ip address delete fd99::20/64 dev eth0'
	forget_neighbours
	must 30 "both addresses are restored" has_addresses 2
	must 30 "both addresses are announced" is_announced
	HOST=$OTHER expect "a standby has restored an address" has_addresses 0
	expect "the filesystem was mounted again" [ "$(count_mounts)" = "$mounts" ]
}

# The lifetime is 4 s.
kept_addresses() {
	await_protection
	must 30 "the addresses have a lifetime" has_lifetime '[0-9]+sec'
	on_leader 'systemctl kill --kill-whom main --signal STOP ringfence-supervisor'
	never 6 "an address has expired while the supervisor hung" lacks_an_address
	on_leader 'systemctl kill --kill-whom main --signal KILL ringfence-supervisor; systemctl restart ringfenced'
	never 6 "an address has expired after the restarts" lacks_an_address
	expect_exit 0 on "$OTHER" systemctl stop ringfenced
	must 30 "the addresses are permanent without a standby" has_lifetime forever
	expect_exit 0 on "$OTHER" systemctl start ringfenced
}

has_logged() {
	on "$HOST" journalctl -u ringfenced --after-cursor "$CURSOR" | grep -Eq -- "$1"
}

is_writable() {
	status_says "$HOST" 'service app: running' &&
		on "$HOST" sh -ec 'mountpoint /srv/app; dd if=/dev/zero of=/srv/app/x count=1 conv=fsync; test -b /dev/ringfence/vol0/1'
}

# is_repaired COMMAND PATTERN: cause a fault, which must be logged and repaired on the same host.
is_repaired() {
	CURSOR=$(on "$HOST" journalctl -n 0 --show-cursor | sed -n 's/^-- cursor: //p')
	on_leader "$1"
	must 30 "the daemon logs the result of $1" has_logged "$2"
	must 60 "the service works again" is_writable
	on_leader 'ringfence start app'
}

repaired_faults() {
	is_repaired 'mount -o remount,ro /srv/app' read-only
	is_repaired 'xfs_io -x -c shutdown /srv/app' 'I/O errors'
	is_repaired 'echo test >/sys/fs/ext4/$(basename $(realpath /dev/ringfence/vol0/1))/trigger_fs_error' '(read-only|I/O errors)'
	is_repaired 'umount --lazy /srv/app' 'is not mounted'
	is_repaired 'rm /dev/ringfence/vol0/1' 'is missing'
	is_repaired 'sync -f /srv/app; kill -KILL $(pidof nbdfuse)' nbdfuse
}

stalled_storage() {
	on_leader 'kill -STOP $(pidof nbdfuse); systemd-run -p Type=exec dd if=/dev/zero of=/srv/app/x count=1 conv=fsync'
	never 3 "stalled storage is taken for a fault" status_says "$HOST" 'service app: [^r]|service app: restarting'
	on_leader 'kill -CONT $(pidof nbdfuse)'
}

private_export_name() {
	on_leader 'ps -eww -o args >/tmp/ps; grep -q nbdfuse /tmp/ps; ! grep -q "rf1[.]data" /tmp/ps'
}

# The filesystem must continue on the same mount, with the data that it has not synced.
server_restart() {
	local before
	before=$(on "$HOST" pidof nbdfuse)
	on_leader 'echo kept >/srv/app/unsynced'
	lab_stop_process "$LAB_TARGET"
	lab_target
	on_leader 'sync -f /srv/app; [ "$(dd if=/srv/app/unsynced iflag=direct status=none)" = kept ]'
	expect "the devices were restarted" [ "$(on "$HOST" pidof nbdfuse)" = "$before" ]
}

is_unprotected() {
	on "$OTHER" ringfence status --check >"$LAB/out" 2>&1
	[ $? = 2 ] && grep -qF 'CRITICAL: app is DOWN. NOT protected: ' "$LAB/out"
}

set_failover() {
	local n
	for n in "$OTHER" "$HOST"; do
		expect_exit 0 on "$n" sed -i "s/^failover = .*/failover = $1/" /etc/ringfence/services/app.conf
	done
}

# fails_over COMMAND PATTERN: cause a fault, check the verdict, and then allow the failover.
fails_over() {
	await_protection
	on_leader "$1"
	must 30 "the standby reports the result of $1" is_unprotected
	set_failover unit
	HOST=$OTHER OTHER=$((3 - OTHER))
	must 60 "the service fails over" status_says "$HOST" 'service app: running'
	expect_exit 0 on "$OTHER" sh -c "journalctl -u ringfenced | grep 'cause=unhealthy.*$2'"
	HOST=$OTHER expect "the previous leader has kept an address" has_addresses 0
}

# The supervisor cannot repair these faults.
failovers() {
	fails_over 'umount --lazy /srv/app; mount -t tmpfs -o ro cover /srv' 'mount point /srv/app'
	expect_exit 0 on "$OTHER" umount /srv
	set_failover none
	fails_over 'ip address flush dev eth0 to 192.0.2.0/24' 'network of 192.0.2.20'
}

hung_daemon() {
	await_protection
	must 30 "the addresses have a lifetime" has_lifetime '[0-9]+sec'
	on_leader 'systemctl service-watchdogs no; systemctl kill --kill-whom main --signal STOP ringfenced ringfence-supervisor'
	must 30 "the kernel removes the addresses" has_addresses 0
	HOST=$OTHER OTHER=$((3 - OTHER))
	must 30 "the other host has the addresses" has_addresses 2
	expect_exit 0 on "$OTHER" systemctl kill --kill-whom main --signal CONT ringfence-supervisor ringfenced
	HOST=$OTHER never 3 "the previous leader has added an address again" has_addresses 2
}

lab_conf_more() {
	printf '[health]\nhandovers-per-hour = 30\n'
}

lab_needs xfs_io
hosts_begin --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
expect_exit 0 on "$OTHER" "${app[@]}" --failover none
expect_exit 0 on "$HOST" "${app[@]}" --failover none --mkfs ext4
[ $# != 0 ] || set -- restored_addresses kept_addresses repaired_faults stalled_storage private_export_name \
	server_restart hung_daemon failovers
for step; do
	$step
	say "$SECONDS s: $step"
done
