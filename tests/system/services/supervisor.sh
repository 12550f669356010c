#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
#
# tests/system/services/supervisor.sh [STEP...]
#
# Kills, suspends and restarts the supervisor, and changes what it supervises. The service must not notice.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/supervised.sh"

print_supervisor() {
	on "$HOST" systemctl show -P MainPID ringfence-supervisor
}

has_new_supervisor() {
	local pid
	pid=$(print_supervisor)
	[ "$pid" != "$1" ] && [ "$pid" != 0 ] && on "$HOST" journalctl -q "_PID=$pid" --grep '^data: '
}

# replace_supervisor COMMAND: run a command that ends the supervisor, and wait for a report of the next one.
replace_supervisor() {
	local old
	old=$(print_supervisor)
	on_leader "$1"
	must 30 "another supervisor reports" has_new_supervisor "$old"
}

signal_supervisor() {
	say "systemctl kill --kill-whom=main --signal $1 ringfence-supervisor"
}

count_changes() {
	on "$HOST" journalctl -q -u ringfenced | grep -c service-change
}

expect_adoption() {
	local changes
	changes=$(count_changes)
	replace_supervisor "$1"
	await_protection
	expect_undisturbed
	expect "$1 has caused an event" [ "$(count_changes)" = "$changes" ]
}

replaced_supervisor() {
	expect_adoption "$(signal_supervisor KILL)"
	expect_adoption "$(signal_supervisor STOP)"
	expect_adoption 'systemctl restart ringfence-supervisor ringfenced'
	# Another release cannot read the saved state.
	expect_adoption 'systemctl stop ringfence-supervisor; rm /run/ringfence-services/data/state; systemctl start ringfence-supervisor'
	expect_adoption 'systemctl stop ringfence-supervisor; rm /run/ringfence-services/data/state; systemctl restart ringfenced'
	expect_log
}

reloaded_systemd() {
	on_leader 'systemctl daemon-reload; systemctl daemon-reexec'
	await_protection
	expect_undisturbed
	on_leader 'systemctl kill --signal KILL app'
	must 30 "the application is restarted" on "$HOST" grep -q start /srv/data/log
}

exit_without_supervisor() {
	on_leader 'systemctl stop ringfence-supervisor; systemctl kill --signal KILL app'
	must 30 "the unit has failed" on "$HOST" systemctl is-failed app
	on_leader 'systemctl start ringfence-supervisor'
	must 30 "the application is restarted" on "$HOST" grep -q start /srv/data/log
	expect_same_leader
}

# Only a writeback brings the log to the other host.
move_without_supervisor() {
	on_leader 'systemctl stop ringfence-supervisor; ringfence --json move data'
	expect_output 'ringfence-supervisor has not completed'
	expect_move
	expect_log stop start
	expect "the previous leader has kept the address" lacks_address "$OTHER"
	expect_exit 0 on "$OTHER" systemctl start ringfence-supervisor
}

killed_during_stop() {
	on_leader 'rm -f /run/stopping; echo "touch /run/stopping; while [ -e /run/hold ]; do sleep 0.1; done" >/run/stop'
	start_held_move "$OTHER" --json
	replace_supervisor "$(signal_supervisor KILL)"
	expect "the address was removed before the stop" has_address "$HOST"
	on_leader 'ringfence is-leader vol0; rm /run/hold'
	expect_move_status 0
	expect "the move has printed: $(cat "$LAB/move")" grep -q '"clean": *true' "$LAB/move"
	expect_move
	expect_log stop start
}

changed_file() {
	add_unit helper.service '[Service]' 'ExecStart=sleep infinity'
	define_service 'address = 192.0.2.21/24' 'unit = app, helper'
	must 30 "the address is added" has_address "$HOST" 192.0.2.21
	must 30 "the unit starts" on "$HOST" systemctl is-active helper
	expect_exit 3 on "$OTHER" sh -c 'systemctl start helper && systemctl is-active helper'
	define_service 'unit = app'
	must 30 "the address is removed" lacks_address "$HOST" 192.0.2.21
	must 30 "the unit stops" on "$HOST" sh -c '! systemctl is-active helper'
	expect_undisturbed
	define_service 'unit = app' 'mount-options = noatime'
	must 30 "the filesystem is mounted again" on "$HOST" findmnt -O noatime /srv/data
	await_running
	expect_log stop start
	expect_same_leader
}

generated_units() {
	expect_exit 1 on "$OTHER" systemctl start ringfence-data-mount
	on_leader 'systemd-run -u user -p BindsTo=ringfence-data-mount.service -p After=ringfence-data-mount.service \
			-p "ExecStop=sh -c \"echo user >>/srv/data/log\"" sleep infinity
		systemctl stop ringfence-data.target
		mountpoint -q /srv/data && exit 1
		systemctl start ringfence-data-mount
		! systemctl is-active app'
	expect "the service is not stopped on purpose" service_is '.wanted == "unmounted"'
	on_leader 'sort /srv/data/log -o /srv/data/log; systemctl start ringfence-data.target; systemctl is-active app'
	expect_log stop user start
	local unit
	for unit in vol0-device data-mount data.target; do
		await_protection
		on_leader ": >/srv/data/log; systemctl reload ringfence-vol0-device; systemctl restart ringfence-$unit"
		await_running
		expect_log stop start
	done
	expect_same_leader
}

# A service that is stopped on purpose shares the devices, and must not keep the broken ones open.
lost_devices() {
	on_both 'printf "%s\n" "[service spare]" "volume = vol0" "address = 192.0.2.30/24" >/etc/ringfence/services/spare.conf'
	must 30 "the second service runs" has_address "$HOST" 192.0.2.30
	on_leader 'ringfence stop spare; rm /dev/ringfence/vol0/1'
	must 30 "the devices are opened again" on "$HOST" test -b /dev/ringfence/vol0/1
	await_running
	expect_log stop start
	expect_same_leader
	expect "the stopped service has started" lacks_address "$HOST" 192.0.2.30
}

[ $# != 0 ] || set -- replaced_supervisor reloaded_systemd exit_without_supervisor killed_during_stop changed_file \
	generated_units move_without_supervisor lost_devices
run_steps "$@"
