#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
#
# tests/system/services/stop-accidents.sh [STEP...]
#
# Ends the leadership of a group of two volumes while something else goes wrong. The service of the
# first volume also writes to the second one, on which none of its units depends.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

ROUND=0

lab_conf_more() {
	printf '%s\n' 'group = db' '[volume wal]' "area = $LAB_AREA" 'fence = target' \
		"nbd-uri = $(lab_print_target_uri)" 'group = db'
}

hosts_add_disks() {
	lab_disk wal 32
	LAB_TARGET_PARAMS=volume=wal:$LAB_DEV
}

install_units() {
	on "$1" sh -c 'cat >/usr/bin/record-stop; chmod +x /usr/bin/record-stop' <<-'END'
		#!/bin/sh -e
		touch /run/stopping "/run/stopping-$1"
		while [ -e /run/hold ] || [ -e "/run/hold-$1" ]; do sleep 0.1; done
		ip -oneline address | grep -qF ' 192.0.2.20/'
		echo "$1" >>/srv/wal/log
	END
	expect_exit 0 on "$1" sh -ec 'printf "%s\n" [Service] "ExecStart=sleep infinity" "ExecStop=record-stop app" \
		>/lib/systemd/system/app.service
		ip route replace default via 192.0.2.100
		ringfence setup service data --volume vol0 --mkfs ext4 --mount /srv/data --address 192.0.2.20/24 --unit app
		ringfence setup service log --volume wal --mkfs ext4 --mount /srv/wal'
}

await_standby() {
	must 60 "host $OTHER can take over" on "$HOST" ringfence status --check
}

begin_round() {
	await_standby
	on_leader "rm -f /run/stopping* /srv/wal/log; echo $((++ROUND)) >/srv/wal/log"
}

# expect_log ENTRIES: check the entries that this round has added to the log, in any order.
expect_log() {
	must 60 "the service runs on host $HOST" on "$HOST" systemctl is-active app
	must 60 "the log is mounted on host $HOST" on "$HOST" sort /srv/wal/log -o /run/sorted
	on_leader 'cat /run/sorted'
	expect "the log is '$(xargs <"$LAB/out")' instead of '$ROUND $1'" [ "$(xargs <"$LAB/out")" = "$ROUND $1" ]
}

expect_move() {
	HOST=$OTHER OTHER=$((3 - OTHER))
	expect_log "$1"
}

has_state() {
	[ "$(on "$HOST" systemctl is-active "$1")" = "$2" ]
}

lacks_storage() {
	! on "$HOST" sh -c 'mountpoint -q /srv/data && mountpoint -q /srv/wal && ringfence -q is-leader wal'
}

# release_stop NAME: let a held stop continue, once the storage has had the time to stop too early.
release_stop() {
	must 60 "the stop of $1 begins" on "$HOST" test -e "/run/stopping-$1"
	never 2 "the storage has not waited for $1" lacks_storage
	on_leader "rm /run/hold-$1"
}

# The unit "own" depends only on the leadership, and "client" only on the daemon. The unit "below" is ordered
# before a generated unit. The script must find both volumes and the address.
shutdown() {
	on "$HOST" sh -c 'mkdir -p /etc/ringfence/hooks.d/vol0; cd /etc/ringfence/hooks.d/vol0; cat >save; chmod +x save' <<-'END'
		#!/bin/sh
		# ringfence-events: pre-demote
		record-stop "hook-$RINGFENCE_REASON"
		mountpoint -q /srv/data || echo unmounted >>/srv/wal/log
	END
	on_leader 'bound="-p BindsTo=ringfence-leader@vol0.target -p After=ringfence-leader@vol0.target"
		systemd-run -u own $bound -p "ExecStop=record-stop own" sleep infinity
		systemd-run -u client -p After=ringfenced.service -p "ExecStop=record-stop client" ringfence run vol0 sleep infinity
		systemd-run -u below $bound -p Before=ringfence-log-mount.service sleep infinity
		touch /run/hold-app /run/hold-own /run/hold-client /run/hold-hook-shutdown'
	on "$HOST" systemctl reboot 2>/dev/null
	release_stop app
	release_stop own
	must 30 "the unit has stopped" has_state own inactive
	release_stop client
	release_stop hook-shutdown
	must 120 "host $HOST goes down" lab_has_exited "${MACHINE_PID[$HOST]}"
	host_off "$HOST"
	expect_move 'app client hook-shutdown own'
	host_on "$OTHER"
	expect_exit 0 on "$OTHER" rm /etc/ringfence/hooks.d/vol0/save
}

# No dependency of this unit leads to the leadership, and systemd sees the mount only after the stop has begun.
mount_user() {
	on_leader 'grep -v " /srv/wal " /proc/1/mountinfo >/run/mountinfo; mount --bind /run/mountinfo /proc/1/mountinfo'
	must 30 "systemd has forgotten the mount" on "$HOST" sh -c '[ "$(systemctl show -P LoadState srv-wal.mount)" = not-found ]'
	on_leader 'systemd-run -u user -p RequiresMountsFor=/srv/wal -p "ExecStop=record-stop user" sleep infinity
		systemctl show -P After user | grep -v srv-wal.mount
		ringfence --json move data &
		until [ -e /run/ringfence-hold-wal ]; do kill -0 $!; sleep 0.01; done
		sleep 0.2 # A stop that did not wait for the mount unit has listed its units by now.
		umount --lazy /proc/1/mountinfo
		wait $!'
	expect_output '"clean": *true'
	expect_move 'app user'
}

# A frozen filesystem would outlive its container.
thaw() {
	on "$1" sh -c 'mountpoint -q /srv/wal && fsfreeze --unfreeze /srv/wal' 2>/dev/null
}

# The service writes to the frozen filesystem when it stops.
frozen_filesystem() {
	lab_on_exit thaw "$HOST"
	on_leader 'fsfreeze --freeze /srv/wal; ringfence --json move data'
	expect_output '"clean": *true'
	expect_move app
}

# The daemon takes no part in this stop. Without a thaw, the filesystem would outlive its mount.
frozen_unmount() {
	lab_on_exit thaw "$HOST"
	on_leader 'fsfreeze --freeze /srv/wal; systemctl stop --no-block ringfence-log.target'
	must 30 "the filesystem is released" status_says "$HOST" 'service log: stopped'
	expect_exit 1 on "$HOST" findmnt /srv/wal
	on_leader 'systemctl start ringfence-log.target; echo restarted >>/srv/wal/log'
	expect_log restarted
}

# The unmount is retried throughout the second writeback, because a loop device keeps writing.
slow_writeback() {
	on_leader 'truncate -s 4M /srv/data/image
		loop=$(losetup --find --show /srv/data/image)
		systemd-run -u writer -p Type=exec -p StandardInput=file:$loop \
			sh -c "while head -c 4M /dev/urandom >$loop; do sleep 0.3; done"
		losetup --detach $loop
		tc qdisc add dev eth1 root tbf rate 16mbit burst 64k latency 400ms
		ringfence move data
		tc qdisc delete dev eth1 root
		systemctl stop writer || :'
	expect_output 'storage was not clean .*busy'
	expect_move app
}

# The short-lived children of a guard have its name too.
LIST_GUARDS='pgrep -x -r RSD -P "$(pgrep -ox ringfence-fork)" ringfence-cache'

has_guards() {
	[ "$(on "$HOST" sh -c "$LIST_GUARDS" | wc -l)" = "$1" ]
}

# A new guard completes the stop at once.
killed_guard() {
	start_held_move "$HOST"
	must 30 "each volume has a guard" has_guards 2
	on_leader "pids=\$($LIST_GUARDS)"'; kill -KILL $pids; for pid in $pids; do while [ -e /proc/$pid ]; do sleep 0.1; done; done'
	must 10 "the guards are replaced" has_guards 2
	on_leader 'rm /run/hold'
	expect_move_status 0
	expect_move app
}

# The command asks for the result only after its host has been elected again.
paused_standby() {
	start_held_move "$HOST"
	expect_exit 0 on "$OTHER" ringfence pause
	on_leader 'kill -STOP $(cat /run/move.pid); rm /run/stopping /run/hold'
	must 60 "the leader runs the service again" status_says "$HOST" '^data runs on'
	on_leader 'kill -CONT $(cat /run/move.pid)'
	expect_move_status 75
	expect_log app
	expect_exit 0 on "$OTHER" ringfence resume
}

lab_needs tc fsfreeze
LAB_MIB=64 hosts_begin --volume wal --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
install_units "$OTHER"
install_units "$HOST"
[ $# != 0 ] || set -- paused_standby mount_user killed_guard frozen_filesystem frozen_unmount slow_writeback shutdown
for step; do
	begin_round
	$step
	say "$SECONDS s: $step"
done
