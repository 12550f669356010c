#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 500
#
# tests/system/services/supervisor-accidents.sh [STEP...]
#
# Lets a second event coincide with a shutdown, a takeover or a restart of the supervisor.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/supervised.sh"

KILL_SUPERVISOR='systemctl kill --kill-whom=main --signal KILL ringfence-supervisor'

has_started() {
	on "$HOST" grep -q start /srv/data/log
}

crash_unsupervised() {
	on_leader 'systemctl stop ringfence-supervisor; systemctl kill --signal KILL app'
	must 30 "the unit has failed" on "$HOST" systemctl is-failed app
}

# The supervisor sees the failed unit a second before it learns its role.
crash_during_restarts() {
	on_leader 'mkdir -p /run/systemd/system/ringfenced.service.d
		printf "[Service]\nExecStartPre=sleep 1\n" >/run/systemd/system/ringfenced.service.d/slow.conf
		systemctl daemon-reload'
	crash_unsupervised
	on_leader 'systemctl start --no-block ringfence-supervisor; systemctl restart ringfenced
		rm /run/systemd/system/ringfenced.service.d/slow.conf; systemctl daemon-reload'
	must 30 "the application is restarted" has_started
	expect_same_leader
}

# systemd stops the application with an ordinary job, although no administrator has asked for it.
crashed_dependency() {
	add_unit engine.service '[Service]' 'ExecStart=sleep infinity'
	on_both 'mkdir -p /run/systemd/system/app.service.d
		printf "[Unit]\nBindsTo=engine.service\nAfter=engine.service\n" >/run/systemd/system/app.service.d/bound.conf
		systemctl start engine; systemctl daemon-reload'
	on_leader 'ringfence restart data; : >/srv/data/log'
	await_protection
	on_leader 'systemctl kill --signal KILL engine'
	must 30 "the application is restarted" has_started
	expect_same_leader
	on_both 'rm /run/systemd/system/app.service.d/bound.conf; systemctl daemon-reload'
}

maintenance_without_supervisor() {
	crash_unsupervised
	on_leader 'ringfence maintenance on --for 10min --reason test; systemctl start ringfence-supervisor'
	must 30 "the failure is reported" service_is '.leader_state == "failed"'
	never 2 "the unit was restarted in maintenance mode" has_started
	on_leader 'ringfence maintenance off'
	must 30 "the application is restarted" has_started
}

supervisor_returns_during_move() {
	on_leader 'systemctl stop ringfence-supervisor'
	expect_exit 124 on "$HOST" ringfence move data --timeout 4s
	on_leader 'systemctl start ringfence-supervisor'
	expect_move
	expect_log stop start
	expect_exit 1 on "$OTHER" journalctl -q -u ringfenced --grep "unclean-stop.*epoch=$EPOCH "
}

# The worker of the previous supervisor keeps its lock until the devices are cut off.
fence_during_blocked_mount() {
	on_leader 'ringfence stop --unmount data; kill -STOP $(pidof nbdfuse); systemd-run --collect ringfence start data'
	must 30 "the mount blocks" on "$HOST" pgrep -x -r D ringfence-mount
	on_leader "$KILL_SUPERVISOR"
	expect_exit 0 on "$OTHER" ringfence fence "$HOST" --wait
	expect_move
	must 30 "the devices are removed" on "$OTHER" test ! -e /dev/ringfence/vol0
	expect_exit 0 on "$OTHER" sh -ec 'ringfence resume; systemctl restart ringfenced'
}

# The only remaining host has a filesystem of its earlier leadership, and no hook script.
old_filesystem_without_hooks() {
	on_leader 'systemd-run --collect -u copy -p Type=notify -p NotifyAccess=all \
			unshare --mount sh -c "systemd-notify --ready; exec sleep infinity"
		ringfence move data'
	expect_move
	expect_exit 0 on "$OTHER" sh -ec 'mv /etc/ringfence/hooks.d /etc/ringfence/hooks.off; systemctl restart ringfenced; ringfence resume'
	on_leader 'systemctl stop ringfenced'
	must 60 "the leadership is refused" on "$OTHER" journalctl -q -u ringfenced --grep 'cause=leftover'
	expect_exit 1 on "$OTHER" ringfence is-leader vol0
	expect_exit 0 on "$OTHER" sh -ec 'mv /etc/ringfence/hooks.off /etc/ringfence/hooks.d; systemctl stop copy'
	must 30 "the devices are removed" on "$OTHER" test ! -e /dev/ringfence/vol0
	expect_exit 0 on "$OTHER" ringfence resume
	expect_move
	expect_exit 0 on "$OTHER" systemctl start ringfenced
	expect_log stop start stop start
}

power_failure_without_supervisor() {
	expect_exit 0 on "$OTHER" systemctl stop ringfence-supervisor
	on_leader 'echo synced >>/srv/data/log; sync /srv/data/log /srv/data'
	host_off "$HOST"
	must 60 "host $OTHER leads" on "$OTHER" ringfence is-leader vol0
	expect_exit 0 on "$OTHER" systemctl start ringfence-supervisor
	expect_move
	expect_log synced start
	host_on "$OTHER"
}

# reboot_during COMMAND: run a command while the unit delays a shutdown. Only a writeback saves the log.
reboot_during() {
	on_leader 'rm -f /run/stopping; touch /run/hold
		echo "touch /run/stopping; while [ -e /run/hold ]; do sleep 0.1; done" >/run/stop'
	on "$HOST" systemctl reboot 2>/dev/null
	must 60 "the stop begins" on "$HOST" test -e /run/stopping
	never 2 "the filesystem has not waited for the unit" on "$HOST" sh -c '! mountpoint -q /srv/data'
	on "$HOST" sh -c "$1; rm /run/hold"
	must 120 "host $HOST goes down" lab_has_exited "${MACHINE_PID[$HOST]}"
	host_off "$HOST"
	expect_move
	expect_log stop start
	host_on "$OTHER"
}

# With this option, systemd would not order the unmount after the stop of the daemon.
reboot_with_netdev() {
	define_service 'unit = app' 'mount-options = _netdev,noatime'
	must 30 "the filesystem is mounted again" on "$HOST" findmnt -O noatime /srv/data
	await_protection
	on_leader ': >/srv/data/log'
	reboot_during :
}

supervisor_killed_during_reboot() {
	reboot_during "$KILL_SUPERVISOR"
}

# systemd orders the stop of this unit after that of the daemon, which waits for the unit.
reboot_with_early_unit() {
	add_unit early.service '[Unit]' DefaultDependencies=no Before=ringfenced.service '[Service]' 'ExecStart=sleep infinity' \
		"ExecStop=sh -c 'echo early >>/srv/data/log'"
	define_service 'unit = early' 'unit = app'
	must 30 "the early unit runs" on "$HOST" systemctl -q is-active early
	await_protection
	on_leader ': >/srv/data/log'
	on "$HOST" systemctl reboot 2>/dev/null
	must 30 "host $HOST goes down" lab_has_exited "${MACHINE_PID[$HOST]}"
	host_off "$HOST"
	expect_move
	expect_log stop early start
	host_on "$OTHER"
	define_service 'unit = app'
}

# The job loses its guard, but the supervisor must wait for the lock before it can apply the new file.
job_removed_slowly() {
	add_unit dump.service '[Service]' Type=oneshot ExecStart=true
	add_unit dump.timer '[Timer]' OnCalendar=yearly
	define_service 'unit = app' 'job = dump.timer'
	await_protection
	expect_exit 0 on "$OTHER" flock /run/ringfence-services.lock sh -ec "sed -i /^job/d $FILE
		rm -r /etc/systemd/system/dump.*.d; systemctl daemon-reload; sleep 12"
	define_service 'unit = app'
	await_protection
	expect_exit 1 on "$OTHER" journalctl -q -u ringfenced --grep 'rehearsal-fails.*dump'
}

[ $# != 0 ] || set -- crash_during_restarts crashed_dependency maintenance_without_supervisor supervisor_returns_during_move \
	reboot_with_netdev supervisor_killed_during_reboot reboot_with_early_unit power_failure_without_supervisor \
	old_filesystem_without_hooks fence_during_blocked_mount job_removed_slowly
run_steps "$@"
