#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 500
#
# tests/system/services/restarts.sh [STEP...]
#
# Lets the units of a service fail, hang and stop, and checks when they are restarted, moved or left alone.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/supervised.sh"

has_starts() {
	[ "$(on "$HOST" grep -c start /srv/data/log)" -ge "$1" ]
}

# `ringfence start` resets the count of failures.
crashes() {
	local n
	on_leader 'ringfence restart data; : >/srv/data/log'
	for n in 1 2; do
		on_leader 'systemctl kill --signal KILL app'
		must 30 "the application is restarted" has_starts $n
		await_running
	done
	expect_same_leader
	on_leader 'systemctl kill --signal KILL app'
	expect_move
}

# Queued connections start the unit again at once after each failure, so no poll would see it failed.
broken_standby() {
	local n
	add_unit app.socket '[Socket]' ListenStream=7000 TriggerLimitIntervalSec=0
	define_service 'unit = app, app.socket' 'restarts = 9'
	on_leader 'ringfence restart data; systemctl is-active app.socket'
	await_protection
	on "$OTHER" sh -c 'cat >/run/start' <<-'END'
		bash -c ': </dev/tcp/127.0.0.1/7000'
		sleep 1
		exit 1
	END
	on "$HOST" ringfence move data >"$LAB/move" 2>&1
	expect "the move has printed: $(cat "$LAB/move")" grep -q 'app.service has failed to start' "$LAB/move"
	must 60 "the service returns" is_running
	n=$(on "$OTHER" journalctl -q -u app --grep 'Failed to start' --since -60s | wc -l)
	expect "the standby has tried $n starts" [ "$n" -le 3 ]
	define_service 'unit = app'
	expect_exit 0 on "$OTHER" systemctl restart ringfenced
	on_both 'rm /lib/systemd/system/app.socket'
}

hidden_exits() {
	on_both 'mkdir -p /run/systemd/system/app.service.d
		printf "[Service]\nRestart=always\nRestartSec=0\n" >/run/systemd/system/app.service.d/again.conf
		systemctl daemon-reload'
	on_leader 'echo "systemd-notify --ready; sleep 1; exit 0" >/run/start; systemctl kill --signal KILL app'
	expect_move
	on_both 'rm /run/systemd/system/app.service.d/again.conf; systemctl daemon-reload'
}

stop_application() {
	on_leader 'systemctl stop app'
	must 30 "the status names the stop" service_is '.problem == "unit-stopped" and .service_state == "down"'
}

stop_by_hand() {
	stop_application
	on_leader 'systemctl restart ringfence-supervisor; umount /srv/data'
	never 4 "the unit was started behind the administrator's back" on "$HOST" systemctl is-active app
	expect_exit 0 on "$OTHER" ringfence start data
	expect_log stop start
	stop_application
	on_leader 'systemctl start ringfence-data.target'
	await_running
	on_both 'systemctl restart app'
	await_running
	expect_exit 3 on "$OTHER" systemctl is-active app
	expect_log stop start stop start stop start
	expect_same_leader
}

# install_package PREINST POSTINST: install a package with these commands on both hosts.
install_package() {
	on_both "mkdir -p /run/package/DEBIAN; cd /run/package/DEBIAN; chmod 755 .
		printf '%s\n' 'Package: app' 'Version: 1' 'Architecture: all' 'Maintainer: none' 'Description: test' >control
		printf '#!/bin/sh -e\n%s\n' '$1' >preinst
		printf '#!/bin/sh -e\n%s\n' '$2' >postinst
		chmod 755 preinst postinst
		rm -f /usr/sbin/policy-rc.d
		dpkg-deb --build .. /run/app.deb
		dpkg --install /run/app.deb"
	await_running
	expect_exit 3 on "$OTHER" systemctl is-active app
}

package_upgrades() {
	install_package 'deb-systemd-invoke stop app.service' 'deb-systemd-invoke start app.service; systemctl is-enabled app'
	expect_log stop start
	install_package 'systemctl stop app' 'sleep 2; ! systemctl is-active app'
	expect_log stop start stop start
	expect_same_leader
}

count_jobs() {
	on "$HOST" grep -c job /srv/data/log
}

# The timer is due once, at a time that this step chooses. The other host has never seen it elapse.
timer_job() {
	add_unit dump.service '[Service]' Type=oneshot "ExecStart=sh -c 'systemctl -q is-active app && echo job >>/srv/data/log; exit 1'"
	add_unit dump.timer '[Timer]' "OnCalendar=$(date -u -d '+25 seconds' '+%F %T') UTC" AccuracySec=1ms Persistent=yes
	on_both 'mkdir -p /var/lib/systemd/timers; touch -d yesterday /var/lib/systemd/timers/stamp-dump.timer'
	define_service 'unit = app' 'job = dump.timer'
	must 30 "the timer starts" on "$HOST" systemctl is-active dump.timer
	must 60 "the job runs" on "$HOST" grep -q job /srv/data/log
	expect_undisturbed
	await_protection
	on_leader 'ringfence move data'
	expect_move
	must 30 "the timer starts" on "$HOST" systemctl is-active dump.timer
	never 2 "the job has run again" on "$HOST" journalctl -q -u dump.service --grep Starting
	expect_log job stop start
	expect_exit 3 on "$OTHER" systemctl is-active dump.timer
	define_service 'unit = app'
}

hung_application() {
	define_service 'unit = app' 'check-interval = 200 ms' 'stop-timeout = 1 s' 'check = ! pgrep -x -r T sleep'
	await_protection
	on_leader 'systemctl kill --signal STOP app'
	must 30 "the application is restarted" has_starts 1
	await_running
	expect_same_leader
}

# The first start works for longer than the timeout, and the second one does nothing.
slow_starts() {
	define_service 'unit = app' 'restarts = 0' 'start-timeout = 4 s'
	on "$HOST" sh -c 'cat >/run/start' <<-'END'
		for i in $(seq 40); do
			dd if=/dev/zero of=/srv/data/redo bs=4k count=8 oflag=direct status=none
			sleep 0.25
		done
	END
	on_leader 'ringfence restart data'
	expect_log stop start
	expect_same_leader
	await_protection
	on_leader 'echo "sleep infinity" >/run/start; systemctl restart --no-block app'
	expect_move
	expect_exit 0 on "$OTHER" journalctl -u ringfence-supervisor --grep 'app.service made no progress for 4 s'
	define_service 'unit = app'
}

maintenance_mode() {
	on_leader 'ringfence maintenance on --for 10min --reason test'
	must 30 "the supervisor has received a round of orders" on "$HOST" sh -c 'ringfence maintenance status && sleep 1.5'
	on_leader 'systemctl kill --signal KILL app'
	must 30 "the failure is reported" service_is '.leader_state == "failed"'
	never 3 "the unit was restarted in maintenance mode" has_starts 1
	on_leader 'ringfence maintenance off'
	await_running
	expect_same_leader
}

# pam_systemd moves the daemon of such a script into a session. A scope stands for that session.
escaped_daemon() {
	add_unit vendor.service '[Service]' Type=forking RemainAfterExit=yes GuessMainPID=no \
		"ExecStart=systemd-run -q --scope sh -c 'cd /srv/data; sleep 86400 >/dev/null 2>&1 & echo \$\$! >/run/vendor.pid'" \
		"ExecStop=-sh -c 'kill \$\$(cat /run/vendor.pid); echo vendor >>/srv/data/log'"
	define_service 'unit = app, vendor'
	must 30 "the unit starts" on "$HOST" systemctl is-active vendor
	never 5 "the daemon was taken for dead" on "$HOST" grep -q vendor /srv/data/log
	on_leader 'kill $(cat /run/vendor.pid)'
	must 30 "the daemon is restarted" has_starts 1
	await_protection
	on_leader 'ringfence --json move data'
	expect_output '"clean": *true'
	expect_move
	define_service 'unit = app'
}

[ $# != 0 ] || set -- stop_by_hand package_upgrades maintenance_mode hung_application timer_job escaped_daemon crashes \
	hidden_exits slow_starts broken_standby
run_steps "$@"
