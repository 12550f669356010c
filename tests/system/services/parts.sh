#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Removes the addresses, the filesystem and the device of a running service. Each loss must be
# reported, and must be repaired or cause a failover.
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

restored_addresses() {
	on_leader 'systemctl kill ringfence-app-announce'
	on_client ip neighbour replace 192.0.2.20 lladdr 02:00:00:00:00:01 nud stale dev br0
	on_client ip neighbour replace fd99::20 lladdr 02:00:00:00:00:01 nud stale dev br0
	on_leader 'ip address delete 192.0.2.20/24 dev eth0; ip address delete fd99::20/64 dev eth0'
	must 30 "both addresses are restored" has_addresses 2
	must 30 "both addresses are announced" is_announced
	expect_exit 0 on "$OTHER" env VOLUME=vol0 /etc/ringfence/steps/address restore 192.0.2.20/24
	HOST=$OTHER expect "a standby has restored an address" has_addresses 0
}

neighbouring_address() {
	on_leader 'export INTERFACE=eth1 PATH=$PATH:/etc/ringfence/steps
		echo 0 | tee /proc/sys/net/ipv4/conf/*/promote_secondaries
		address start 198.51.100.20/24 198.51.100.21/24
		address stop 198.51.100.20/24
		ip address delete 198.51.100.21/24 dev eth1'
}

# is_reported COMMAND PATTERN: cause a fault, and repair it with the command in the status.
is_reported() {
	on_leader "$1"
	must 30 "status reports the result of $1" status_says "$HOST" "service app: failed.*$2"
	on_leader "$(grep -o 'systemctl restart [^`]*' "$LAB/status" | tail -n 1)"
	must 60 "the service runs again" status_says "$HOST" 'service app: running'
}

reported_faults() {
	is_reported 'mount -o remount,ro /srv/app' read-only
	is_reported 'xfs_io -x -c shutdown /srv/app' 'I/O errors'
	is_reported 'echo test >/sys/fs/ext4/$(basename $(realpath /dev/ringfence/vol0/1))/trigger_fs_error' '(read-only|I/O errors)'
	is_reported 'rm /dev/ringfence/vol0/1' 'is missing'
	is_reported 'sync -f /srv/app; kill -KILL $(pidof nbdfuse)' nbdfuse
}

stalled_storage() {
	on_leader 'kill -STOP $(pidof nbdfuse); systemd-run -p Type=exec dd if=/dev/zero of=/srv/app/x count=1 conv=fsync'
	must 30 "stalled storage is not a fault" status_says "$HOST" 'service app: running'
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

# fails_over COMMAND PATTERN: cause a fault, check the verdict, and then allow the failover.
fails_over() {
	await_protection
	on_leader "$1"
	must 30 "the standby reports the result of $1" is_unprotected
	on_leader "${app[*]} --failover unit"
	HOST=$OTHER OTHER=$((3 - OTHER))
	must 60 "the service fails over" status_says "$HOST" 'service app: running'
	expect_exit 0 on "$OTHER" sh -c "journalctl -u ringfenced | grep 'cause=unhealthy.*$2'"
	HOST=$OTHER expect "the previous leader has kept an address" has_addresses 0
}

failovers() {
	fails_over 'umount --lazy /srv/app' 'is not mounted'
	fails_over 'ip address flush dev eth0 to 192.0.2.0/24' '192.0.2.20 of service app is missing'
}

lab_needs xfs_io ndptool
hosts_begin --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
expect_exit 0 on "$OTHER" "${app[@]}" --failover none
expect_exit 0 on "$HOST" "${app[@]}" --failover none --mkfs ext4
for step in restored_addresses neighbouring_address reported_faults stalled_storage private_export_name server_restart failovers; do
	$step
	say "$SECONDS s: $step"
done
