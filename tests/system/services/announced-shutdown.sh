#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
#
# tests/system/services/announced-shutdown.sh [STEP...]
#
# Shuts hosts down through systemd-logind, which the other tests mask. The service must move during
# the delay that logind grants, before systemd stops anything.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/supervised.sh"

has_lock() {
	on "$1" systemd-inhibit --list --no-legend | grep -q '^ringfence .* shutdown .* delay$'
}

lacks_lock() {
	! has_lock "$1"
}

# The delay exceeds each wait of this test, so only the supervisor can end it.
start_logind() {
	local n
	on_both 'printf "[Login]\nInhibitDelayMaxSec=1h\n" >/etc/systemd/logind.conf
		systemctl unmask systemd-logind; systemctl restart systemd-logind ringfence-supervisor'
	for n in 1 2; do
		must 30 "host $n has an inhibitor lock" has_lock $n
	done
	await_protection
}

# delay_shutdown HOST: take a second lock, which lasts until end_delay.
delay_shutdown() {
	expect_exit 0 on "$1" systemd-run --collect -u delay -p Type=notify -p NotifyAccess=all \
		systemd-inhibit --what shutdown --mode delay sh -c 'systemd-notify --ready; exec sleep infinity'
}

end_delay() {
	on "$1" systemctl stop --no-block delay 2>/dev/null
}

await_power_off() {
	must 120 "host $1 goes down" lab_has_exited "${MACHINE_PID[$1]}"
	host_off "$1"
}

moves_before_the_shutdown() {
	start_logind
	delay_shutdown "$HOST"
	on_leader 'systemctl reboot'
	expect_move
	expect_log stop start
	must 30 "the supervisor releases its lock" lacks_lock "$OTHER"
	expect_exit 0 on "$OTHER" journalctl -q -u ringfenced --grep "epoch=$EPOCH .*cause=shutdown"
	end_delay "$OTHER"
	await_power_off "$OTHER"
	host_on "$OTHER"
}

# The leader has no successor, so its service runs until systemd stops it.
both_shut_down() {
	start_logind
	delay_shutdown 1
	delay_shutdown 2
	expect_exit 0 on "$OTHER" systemctl reboot
	must 30 "the standby is paused" service_is '.protected | not'
	must 30 "the standby releases its lock" lacks_lock "$OTHER"
	must 30 "the leader knows the pause" on "$HOST" sh -c 'ringfence nodes | grep -q paused'
	on_leader 'systemctl reboot'
	must 30 "the leader releases its lock" lacks_lock "$HOST"
	expect_undisturbed
	end_delay 1
	end_delay 2
	await_power_off 1
	await_power_off 2
	host_on "$HOST"
	await_running
	expect_log stop start
	host_on "$OTHER"
}

# Maintenance mode lets no other host take over, so an early stop would only lengthen the outage.
shutdown_in_maintenance() {
	start_logind
	delay_shutdown "$HOST"
	on_leader 'ringfence maintenance on --for 10min --reason test'
	must 30 "the mode is in force" service_is '.protection_cause == "maintenance"'
	on_leader 'systemctl reboot'
	must 30 "the leader releases its lock" lacks_lock "$HOST"
	expect_undisturbed
	on_leader 'systemctl restart systemd-logind; systemctl stop delay; ringfence maintenance off'
}

# systemd refuses the job, and logind then withdraws its announcement.
shutdown_fails() {
	start_logind
	delay_shutdown "$HOST"
	on_leader 'systemctl reboot; systemctl mask --runtime reboot.target'
	expect_move
	end_delay "$OTHER"
	must 30 "host $OTHER has an inhibitor lock again" has_lock "$OTHER"
	await_protection
	expect_log stop start
	expect_exit 0 on "$OTHER" systemctl unmask --runtime reboot.target
}

is_paused() {
	on "$1" ringfence nodes | grep -q paused
}

# The pause must last as long as the announcement, which a restart of logind drops without a signal.
restarts_during_announcement() {
	start_logind
	delay_shutdown "$HOST"
	on_leader 'systemctl reboot'
	expect_move
	expect_exit 0 on "$OTHER" systemctl restart ringfenced
	must 30 "the new daemon is paused" is_paused "$OTHER"
	expect_exit 0 on "$OTHER" systemctl restart ringfence-supervisor
	never 2 "the new supervisor has ended the pause" on "$OTHER" sh -c '! ringfence nodes | grep -q paused'
	expect_exit 0 on "$OTHER" sh -ec 'systemctl stop ringfence-supervisor; systemctl restart systemd-logind
		systemctl stop delay; systemctl start ringfence-supervisor'
	await_protection
	expect_log stop start
}

logind_forgets_the_shutdown() {
	start_logind
	delay_shutdown "$HOST"
	on_leader 'systemctl reboot'
	expect_move
	expect_exit 0 on "$OTHER" sh -ec 'systemctl restart systemd-logind; systemctl stop delay'
	must 30 "host $OTHER has an inhibitor lock again" has_lock "$OTHER"
	await_protection
}

# The stop outlasts the delay, and the shutdown must wait for it as for any other unit.
slow_stop() {
	start_logind
	on_leader 'printf "[Login]\nInhibitDelayMaxSec=1s\n" >/etc/systemd/logind.conf; systemctl restart systemd-logind
		touch /run/hold; echo "while [ -e /run/hold ]; do sleep 0.1; done" >/run/stop; systemctl reboot'
	must 30 "the shutdown begins" on "$HOST" sh -c 'systemctl list-jobs | grep -q shutdown.target'
	never 2 "the filesystem has not waited for the unit" on "$HOST" sh -c '! mountpoint -q /srv/data'
	on "$HOST" rm /run/hold
	await_power_off "$HOST"
	expect_move
	expect_log stop start
	host_on "$OTHER"
}

[ $# != 0 ] || set -- moves_before_the_shutdown both_shut_down shutdown_fails restarts_during_announcement \
	logind_forgets_the_shutdown shutdown_in_maintenance slow_stop
run_steps "$@"
