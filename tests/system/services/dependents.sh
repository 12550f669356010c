#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
#
# tests/system/services/dependents.sh [STEP...]
#
# Checks that the storage waits for units that leave a service, and for units that are bound to the generated ones.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/supervised.sh"

# The unit keeps no file open, so only its last entry shows whether the unmount has waited.
SLOW_STOP='ExecStop=sh -c "sleep 2; echo slow >>/srv/data/log"'

add_slow_member() {
	add_unit slow.service '[Service]' 'ExecStart=sleep infinity' "$SLOW_STOP"
	define_service 'unit = app, slow'
	must 30 "the unit starts" on "$HOST" systemctl is-active slow
	await_protection
}

# bind_user UNIT SETTING
bind_user() {
	on_leader "systemd-run --collect -u user -p BindsTo=$1 -p After=$1 -p '$2' sleep infinity"
}

# expect_entries ENTRY...: compare the log without regard to its order.
expect_entries() {
	on_leader 'sort /srv/data/log -o /srv/data/log'
	expect_log "$@"
}

second_names() {
	must 30 "both units are active" on "$HOST" sh -ec 'systemctl is-active ringfence-vol0-cutoff; systemctl is-active ringfence-data-announce'
	expect_exit 3 on "$OTHER" systemctl is-active ringfence-vol0-cutoff ringfence-data-announce
	on_leader 'systemctl stop ringfence-data-announce'
	must 30 "the address is removed" lacks_address "$HOST"
	on_leader 'ringfence start data'
	must 30 "the unit is active again" on "$HOST" systemctl is-active ringfence-data-announce
	expect_log stop start
}

stop_of_target() {
	on_leader 'echo "sleep 1" >/run/stop
		for round in 1 2; do
			systemctl stop ringfence-data.target
			mountpoint -q /srv/data && exit 1
			systemctl start ringfence-data.target
			systemctl is-active app
		done'
	expect_log stop start stop start
	bind_user ringfence-data.target "$SLOW_STOP"
	on_leader 'systemctl stop ringfence-data.target; mountpoint -q /srv/data && exit 1; systemctl start ringfence-data.target'
	expect_log stop start stop start slow stop start
}

unmount_with_user_of_target() {
	bind_user ringfence-data.target "$SLOW_STOP"
	on_leader 'ringfence stop --unmount data; ringfence start data'
	expect_log stop slow start
}

hung_user_of_mount() {
	on_leader 'systemd-run --collect -u user -p BindsTo=ringfence-data-mount.service -p After=ringfence-data-mount.service \
		-p "ExecStop=sh -c \"while ringfence -q is-leader vol0 && [ ! -e /run/end ]; do sleep 0.5; done\"" -p TimeoutStopSec=infinity sleep infinity
		mount -o remount,ro /srv/data'
	must 60 "the service counts as failed" on "$HOST" journalctl -q -u ringfence-supervisor --grep 'failed: A unit that is bound'
	on_leader 'touch /run/end'
	must 60 "the service runs again" eval 'hosts_led && is_running'
	on_both 'rm -f /run/end; ringfence resume'
}

unit_leaves_during_move() {
	add_slow_member
	define_service 'unit = app'
	on_leader 'ringfence move data'
	expect_move
	expect_entries slow start stop
}

unit_leaves_without_supervisor() {
	add_slow_member
	on_leader 'systemctl stop ringfence-supervisor'
	on_both "sed -i 's/app, slow/app/' $FILE"
	on_leader 'systemctl start ringfence-supervisor'
	must 30 "the unit stops" on "$HOST" grep -q slow /srv/data/log
	must 30 "the unit is forgotten" on "$HOST" sh -c '! grep slow /run/ringfence-services/data/units'
	expect_undisturbed
}

# remove_unsupervised COMMAND: delete the service as `setup --remove` does, and run a command before the supervisor starts.
remove_unsupervised() {
	add_slow_member
	on_leader "systemctl stop ringfence-supervisor; rm $FILE /var/lib/ringfence/services/data.conf; $1; systemctl start ringfence-supervisor"
	must 30 "the storage is removed" on "$HOST" sh -c '! mountpoint /srv/data && [ ! -e /dev/ringfence/vol0 ]'
	expect "the address has remained" lacks_address "$HOST"
	expect_exit 3 on "$HOST" systemctl is-active app slow
	must 30 "the service is forgotten" on "$HOST" test ! -e /run/ringfence-services/data
	must 30 "the generated units stop" on "$HOST" sh -c '! systemctl is-active "ringfence-data*" "ringfence-vol0-*"'
	define_service 'unit = app'
	await_running
	expect_entries slow start stop
}

removal_without_supervisor() {
	remove_unsupervised :
}

# Another release cannot read the saved state.
removal_during_upgrade() {
	remove_unsupervised 'rm /run/ringfence-services/data/state'
}

isolated_target() {
	on_both 'systemctl isolate multi-user.target'
	await_protection
	expect_undisturbed
}

[ $# != 0 ] || set -- second_names stop_of_target unmount_with_user_of_target unit_leaves_during_move unit_leaves_without_supervisor \
	removal_without_supervisor removal_during_upgrade isolated_target hung_user_of_mount
run_steps "$@"
