#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
#
# tests/system/services/storage-accidents.sh [STEP...]
#
# Unmounts, hides and replaces the directories of a service. No unit may write to a place that the next leader lacks.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/supervised.sh"

# expect_no_local_files N: look below the mount, through a bind mount of the root filesystem alone.
expect_no_local_files() {
	expect_exit 0 on "$1" unshare --mount sh -ec 'mount --bind / /mnt; ls -A /mnt/srv/data'
	expect "the local directory contains: $(cat "$LAB/out")" [ ! -s "$LAB/out" ]
}

has_started() {
	on "$HOST" grep -q start /srv/data/log
}

start_after_unmount() {
	on_leader 'systemctl stop app'
	must 30 "the status names the stop" service_is '.problem == "unit-stopped"'
	on_leader 'umount /srv/data; systemctl start app'
	must 30 "the application starts on the volume" has_started
	expect_no_local_files "$HOST"
	expect_log stop start
	expect_same_leader
}

# The condition of the guard cannot distinguish this mount from the volume.
start_on_local_filesystem() {
	on_leader 'systemctl stop app'
	must 30 "the status names the stop" service_is '.problem == "unit-stopped"'
	on_leader 'umount /srv/data; mkdir /run/local; mount --bind /run/local /srv/data'
	must 30 "the guard closes" on "$HOST" test ! -e /run/ringfence-services/data/ready
	on_leader 'systemctl start app'
	must 30 "the application starts on the volume" has_started
	on_leader 'ringfence stop --unmount data; umount /srv/data; rmdir /run/local; ringfence start data'
	expect_log stop start stop start
}

restart_in_maintenance() {
	on_leader 'ringfence maintenance on --for 10min --reason test; systemctl stop app; umount /srv/data; systemctl restart app'
	expect_no_local_files "$HOST"
	on_leader 'ringfence maintenance off; ringfence start data'
	expect_no_local_files "$HOST"
	expect_log stop start
}

hidden_by_parent() {
	on_leader 'mount -t tmpfs cover /srv; mkdir /srv/data'
	must 30 "the application is stopped" on "$HOST" sh -c '! systemctl is-active app'
	expect_exit 0 on "$HOST" journalctl -u ringfence-supervisor --grep '/srv/data.*hides it|/srv/data is hidden'
	on_leader 'umount /srv'
	must 30 "the application starts on the volume" has_started
}

# A restore commonly renames the damaged directory. The bind mount follows the old one.
replaced_bind_source() {
	define_service 'unit = app' 'bind = tables:/var/lib/tables'
	must 30 "the directory is bound" on "$HOST" mountpoint /var/lib/tables
	await_protection
	on_leader 'ringfence stop data; mv /srv/data/tables /srv/data/damaged; mkdir /srv/data/tables
		touch /srv/data/tables/restored; ringfence start data; test -e /var/lib/tables/restored'
	expect_same_leader
	define_service 'unit = app'
	must 30 "the bind mount is removed" on "$HOST" sh -c '! mountpoint /var/lib/tables'
}

has_alarm() {
	service_is '.leader_state == "failed" and (.detail | test("storage is not ready"))' && ! on "$HOST" ringfence status --check
}

lacks_alarm() {
	! has_alarm
}

stopped_service_fails_to_mount() {
	on_leader 'ringfence stop data'
	expect_exit 0 on "$OTHER" sh -ec 'mount -t tmpfs -o ro cover /srv'
	on_leader "ringfence handover vol0 --to $OTHER"
	HOST=$OTHER OTHER=$((3 - OTHER))
	must 30 "the failed mount raises an alarm" has_alarm
	never 5 "the alarm has ended during a retry" lacks_alarm
	expect_exit 1 on "$HOST" journalctl -q -u ringfence-supervisor --since -4s --grep '^data: stopp'
	on_leader 'umount /srv'
	must 60 "the alarm ends" service_is '.leader_state == "stopped"'
	on_leader 'mountpoint /srv/data; ringfence start data'
	expect_log stop start
}

reverted_guard() {
	expect_exit 0 on "$OTHER" systemctl revert app
	must 30 "the guard is restored" on "$OTHER" sh -c 'systemctl show -P DropInPaths app | grep ringfence-data'
	expect_exit 0 on "$OTHER" systemctl enable --now app
	host_reboot "$OTHER"
	expect_no_local_files "$OTHER"
	expect_undisturbed
}

restart_during_move() {
	on_leader 'rm -f /run/stopping; echo "touch /run/stopping; while [ -e /run/hold ]; do sleep 0.1; done" >/run/stop'
	start_held_move "$OTHER"
	on "$HOST" systemctl restart --no-block app
	on_leader 'systemctl daemon-reexec; rm /run/hold'
	expect_move_status 0
	expect_move
	expect_log stop start
	expect_no_local_files "$OTHER"
}

killed_workers() {
	on_leader 'ringfence stop --unmount data; kill -STOP $(pidof nbdfuse); ringfence start data --no-wait'
	must 30 "the mount blocks" on "$HOST" pgrep -x -r D ringfence-mount
	on_leader 'kill -KILL $(pgrep -x "ringfence-(mount|ip|dev|watch)"); kill -CONT $(pidof nbdfuse)'
	await_running
	expect_log stop start
	expect_no_local_files "$HOST"
}

masked_unit() {
	on_leader 'systemctl mask --runtime app; systemctl kill --signal KILL app'
	expect_move
	expect_log start
	expect_exit 0 on "$OTHER" sh -ec 'systemctl unmask --runtime app; ringfence resume; systemctl restart ringfenced'
}

[ $# != 0 ] || set -- start_after_unmount start_on_local_filesystem restart_in_maintenance hidden_by_parent replaced_bind_source \
	stopped_service_fails_to_mount restart_during_move killed_workers reverted_guard masked_unit
run_steps "$@"
