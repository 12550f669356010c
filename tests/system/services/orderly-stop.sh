#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
#
# tests/system/services/orderly-stop.sh [STEP...]
#
# Ends the leadership of a working host in each possible way. The units must stop in order while they have their
# filesystem and their address, and the data that nothing has synced must reach the next leader. The hosts have no ssh.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

ROUND=0

lab_conf_more() {
	printf '[hooks]\nstop-timeout = 2 s\n[health]\nhandovers-per-hour = 30\n'
}

# The units start in the order db, app, front. The unit "front" is not a part of the generated service.
install_units() {
	on "$1" sh -c 'cat >/usr/bin/record-stop; chmod +x /usr/bin/record-stop' <<-'END'
		#!/bin/sh -e
		while [ "$1" = app ] && [ -e /run/hold ]; do
			touch /run/stopping
			sleep 0.1
		done
		# A unit that stops too early overtakes this one.
		[ "$1" = db ] || sleep 0.2
		ip -oneline address | grep -qF ' 192.0.2.20/'
		echo "$1" >>/srv/data/log
	END
	expect_exit 0 on "$1" sh -ec 'cd /lib/systemd/system
		for unit in db app front; do
			printf "%s\n" [Service] "ExecStart=sleep infinity" "ExecStop=record-stop %N" \
				[Unit] StartLimitIntervalSec=0 >$unit.service
		done
		echo After=db.service >>app.service
		printf "%s\n" "After=app.service ringfence-leader@vol0.target" BindsTo=ringfence-leader@vol0.target >>front.service
		ip route replace default via 192.0.2.100'
}

has_address() {
	on "$1" ip -oneline address | grep -qF ' 192.0.2.20/'
}

lacks_address() {
	! has_address "$1"
}

# begin_round: wait for a standby, and start a log that only a writeback brings to the disk.
begin_round() {
	must 60 "the service runs on host $HOST" status_says "$HOST" 'service data: running'
	must 60 "host $OTHER has stopped" status_says "$OTHER" 'service data: stopped$'
	must 60 "host $OTHER can take over" on "$HOST" ringfence status --check
	# ext4 would write a truncated file back early (auto_da_alloc in ext4(5)).
	on_leader "systemctl start front; rm -f /run/stopping /srv/data/log; echo $((++ROUND)) >/srv/data/log"
}

# expect_log ENTRIES: check the entries that this round has added to the log.
expect_log() {
	must 60 "the service runs on host $HOST" on "$HOST" systemctl is-active app
	expect_exit 0 on "$HOST" cat /srv/data/log
	expect "the log is '$(xargs <"$LAB/out")' instead of '$ROUND $1'" [ "$(xargs <"$LAB/out")" = "$ROUND $1" ]
}

# expect_move [ENTRIES]: check the log on the other host, which becomes HOST.
expect_move() {
	HOST=$OTHER OTHER=$((3 - OTHER))
	expect_log "${1-front app db}"
	expect "the previous leader has kept the address" lacks_address "$OTHER"
}

# start_holder UNIT ARGUMENT...: run a transient unit on the leader, and wait until it is ready.
start_holder() {
	expect_exit 0 on "$HOST" systemd-run --collect -u "$1" -p Type=notify -p NotifyAccess=all "${@:2}" \
		sh -c 'systemd-notify --ready; exec sleep infinity'
}

start_bound_holder() {
	start_holder "$1" -p{BindsTo,After}=ringfence-leader@vol0.target "${@:2}"
}

# expect_move_result STATUS PATTERN
expect_move_result() {
	expect_move_status "$1"
	expect "the move has printed: $(cat "$LAB/move")" grep -q "$2" "$LAB/move"
}

handover() {
	on_leader 'ringfence handover vol0'
	expect_move
}

# A host whose priority is not the highest has a share of no volumes.
rebalance() {
	local conf=/etc/ringfence/ringfence.conf
	on_leader "sed -i '/^.volume vol0/a priority = 50' $conf; ringfence reload; ringfence rebalance"
	expect_move
	expect_exit 0 on "$OTHER" sh -ec "sed -i '/^priority = 50/d' $conf; ringfence reload"
}

# The pause keeps the host from winning the next election.
resignation() {
	on_leader 'ringfence pause; ringfence resign vol0'
	expect_move
	expect_exit 0 on "$OTHER" ringfence resume
}

move_from_standby() {
	expect_exit 0 on "$OTHER" ringfence --json move data
	expect_output '"clean": *true'
	expect_move
}

daemon_stop() {
	on_leader 'systemctl stop ringfenced'
	expect_move
	expect_exit 0 on "$OTHER" systemctl start ringfenced
}

target_stop() {
	on_leader 'systemctl stop ringfence-leader@vol0.target'
	expect "the address has remained" wait_until 10 lacks_address "$HOST"
	on_leader 'systemctl start ringfence-leader@vol0.target'
	expect_log 'front app db'
}

# Without its own limit, the stubborn unit would hold the volume for longer than this test waits.
failed_unit() {
	start_bound_holder stubborn -p TimeoutStopSec=10min env --ignore-signal=TERM
	on_leader 'systemctl stop front; systemctl kill --signal KILL app'
	expect_move 'front db'
	expect_exit 0 on "$OTHER" journalctl -u ringfenced --grep 'unclean-stop.*stubborn.* killed'
}

lan_cable() {
	ip -n "$LAB_TAG-b" link set "p$HOST" down
	expect_move
	ip -n "$LAB_TAG-b" link set "p$OTHER" up
}

# move_busy_filesystem PATTERN: the report of the busy host is late, and must not arrive in the next round.
move_busy_filesystem() {
	on_leader 'ringfence move data'
	expect_output "storage was not clean .*$1"
	expect_move
	must 30 "the leader knows of the mount" status_says "$HOST" 'has not yet stopped data'
}

loop_device() {
	on_leader 'truncate -s 1M /srv/data/image; losetup --find --show /srv/data/image'
	local loop
	loop=$(<"$LAB/out")
	LAB_LOOPS+=("$loop")
	# Only the last close of a block device writes its cache back.
	on_leader "systemd-run -u keeper -p Type=exec -p StandardInput=file:$loop sleep infinity; echo cached >$loop"
	move_busy_filesystem busy
	on_leader 'grep -a cached /srv/data/image'
	expect_exit 0 on "$OTHER" sh -ec "systemctl stop keeper; losetup --detach $loop"
	unset 'LAB_LOOPS[-1]'
}

# Only the other namespace has the filesystem after the unmount, so the unmount writes nothing back.
mount_namespace() {
	start_holder copy unshare --mount
	move_busy_filesystem 'still in use'
	expect_exit 0 on "$OTHER" systemctl stop copy
}

# No dependency shows that this process uses the filesystem.
killed_user() {
	start_holder sitter env -C /srv/data
	on_leader 'ringfence move data'
	expect_output 'storage was not clean .*SIGKILL'
	expect_move
}

# No dependency of this unit names the filesystem of the service.
bind_mount_user() {
	on_leader 'systemctl stop front; systemd-mount --type none --options bind /srv/data /srv/bound'
	start_holder user -p RequiresMountsFor=/srv/bound -p After=app.service -p 'ExecStop=sh -c "echo user >>/srv/bound/log"'
	on_leader 'ringfence move data'
	expect_move 'front user app db'
}

# The unit's timeout exceeds stop-timeout, and systemd records which of them has ended it.
own_stop_timeout() {
	start_bound_holder stubborn -p TimeoutStopSec=4 -p 'ExecStopPost=sh -c "echo $SERVICE_RESULT >/run/result"' \
		env --ignore-signal=TERM
	on_leader 'ringfence move data; grep -x timeout /run/result'
	expect_move
}

# The stop waits for the unit, so the command must not wait for the stop.
resignation_in_unit() {
	start_bound_holder quitter -p TimeoutStopSec=30 -p 'ExecStop=ringfence resign vol0' -p 'ExecStop=touch /run/resigned'
	on_leader 'ringfence pause; systemctl stop quitter; test -e /run/resigned'
	expect_move
	expect_exit 0 on "$OTHER" ringfence resume
}

daemon_restart() {
	start_held_move "$OTHER" --json
	on_leader 'systemctl restart ringfenced; ringfence is-leader vol0; rm /run/hold'
	expect_move_result 0 '"clean": *true'
	expect_move
}

fence_request() {
	start_held_move "$OTHER" --json
	expect "the address was removed before the stop" has_address "$HOST"
	expect_exit 0 on "$OTHER" ringfence fence "$HOST" --wait
	must 10 "the address disappears" lacks_address "$HOST"
	expect "the unit does not hang" [ "$(on "$HOST" systemctl is-active app)" = deactivating ]
	expect_move_result 74 'may be lost'
	must 60 "the other host runs the service" on "$OTHER" systemctl is-active app
}

LAB_MIB=64 hosts_begin --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
for n in "$OTHER" "$HOST"; do
	install_units "$n"
	expect_exit 0 on "$n" ringfence setup service data --mkfs ext4 --mount /srv/data --address 192.0.2.20/24 --unit db --unit app
	expect_exit 0 on "$n" ringfence service set data restarts=0
done
# A host that has given up the volume does not campaign for a while, unless its daemon has been stopped since.
[ $# != 0 ] || set -- daemon_stop resignation handover rebalance move_from_standby target_stop loop_device \
	mount_namespace killed_user bind_mount_user own_stop_timeout daemon_restart resignation_in_unit failed_unit lan_cable fence_request
for step; do
	begin_round
	$step
	say "$SECONDS s: $step"
done
