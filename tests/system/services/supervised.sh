# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture provides the service "data" for the tests of the supervisor. Source it after lab.sh, and end with
# `run_steps STEP...`. Each step begins and ends with a protected service on HOST.
. "$LAB_ROOT/tests/system/services/server-options.sh"
. "$LAB_ROOT/tests/lib/service-hosts.sh"

FILE=/etc/ringfence/services/data.conf

lab_conf_more() {
	printf '[health]\nhandovers-per-hour = 30\n'
}

on_both() {
	expect_exit 0 on "$OTHER" sh -ec "$1"
	on_leader "$1"
}

# add_unit NAME LINE...: install a unit on both hosts.
add_unit() {
	local n
	for n in 1 2; do
		printf '%s\n' "${@:2}" | on $n sh -c "cat >/lib/systemd/system/$1; systemctl daemon-reload"
	done
}

# define_service LINE...: replace the keys that follow the storage and the address, as an editor would.
define_service() {
	local n
	for n in "$OTHER" "$HOST"; do
		printf '%s\n' '[service data]' 'volume = vol0' 'mount = /srv/data' 'address = 192.0.2.20/24' "$@" |
			on "$n" sh -c "mkdir -p ${FILE%/*}; cat >/etc/ringfence/draft; mv /etc/ringfence/draft $FILE"
	done
	# This request has no effect, but is answered only when the files have been read.
	on_both '/usr/libexec/ringfence/ringfence-supervisor down mounts no-such-service'
}

# service_is FILTER: test the status of the service, as HOST reports it.
service_is() {
	on "$HOST" ringfence --json status >"$LAB/status" 2>&1
	json_true ".services[] | select(.service == \"data\") | $1" "$LAB/status"
}

is_running() {
	service_is '.state == "running" and .leader_state == "running"'
}

await_running() {
	must 60 "the service runs on host $HOST" is_running
}

await_protection() {
	await_running
	must 60 "host $OTHER can take over" service_is .protected
	must 60 "the target is active" on "$HOST" systemctl -q is-active ringfence-data.target
}

expect_move() {
	HOST=$OTHER OTHER=$((3 - OTHER))
	await_running
}

has_address() {
	on "$1" ip -oneline address | grep -qF " ${2-192.0.2.20}/"
}

lacks_address() {
	! has_address "$@"
}

print_epoch() {
	on "$HOST" ringfence --json leader vol0 | jq .epoch
}

# Prints what changes with any restart or move.
print_identity() {
	say "epoch $(print_epoch), invocation $(on "$HOST" systemctl show -P InvocationID app)," \
		"mount $(on "$HOST" findmnt -no ID /srv/data), address $(has_address "$HOST" && say present)"
}

expect_undisturbed() {
	expect "the service was disturbed: $IDENTITY before, $(print_identity) now" [ "$(print_identity)" = "$IDENTITY" ]
}

expect_same_leader() {
	expect "the service has moved" [ "$(print_epoch)" = "$EPOCH" ]
}

# expect_log ENTRY...: check what the units have logged on the volume during this step.
expect_log() {
	on_leader 'cat /srv/data/log'
	expect "the log is '$(xargs <"$LAB/out")' instead of '$*'" [ "$(xargs <"$LAB/out")" = "$*" ]
}

# The application runs /run/start before it is ready, and /run/stop before it exits.
run_steps() {
	local step
	LAB_MIB=64 hosts_begin --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
	add_unit app.service '[Unit]' StartLimitIntervalSec=0 '[Service]' Type=notify NotifyAccess=all \
		"ExecStart=sh -ec 'echo start >>/srv/data/log; [ ! -e /run/start ] || . /run/start; systemd-notify --ready; exec sleep infinity'" \
		"ExecStop=sh -c '[ ! -e /run/stop ] || . /run/stop; echo stop >>/srv/data/log'" '[Install]' WantedBy=multi-user.target
	on_both 'ip route replace default via 192.0.2.100
		ringfence setup service data --mkfs ext4 --mount /srv/data --address 192.0.2.20/24 --unit app'
	for step; do
		await_protection
		on_leader 'rm -f /srv/data/log; touch /srv/data/log'
		IDENTITY=$(print_identity) EPOCH=$(print_epoch)
		$step
		on_both 'rm -f /run/start /run/stop'
		say "$SECONDS s: $step"
	done
	await_protection
}
