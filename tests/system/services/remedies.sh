#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 900
#
# tests/system/services/remedies.sh [STEP...]
#
# Causes each fault of a service, requires the same verdict on both hosts, and applies the remedy
# as that verdict prints it. Each step begins and ends with a protected service.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

FILE=/etc/ringfence/services/data.conf

names=([1]=a [2]=b)

lab_conf_more() {
	printf '[cluster]\nhosts = a, b\n'
}

# The application runs /run/start before it is ready. It fails its check while /run/hung exists.
install_application() {
	on "$1" sh -c 'cat >/lib/systemd/system/app.service; echo 1 >/etc/app.conf; systemctl daemon-reload' <<-'END'
		[Unit]
		StartLimitIntervalSec=0
		[Service]
		Type=notify
		NotifyAccess=all
		ExecStart=sh -ec 'rm -f /run/hung; [ ! -e /run/start ] || . /run/start; systemd-notify --ready; exec sleep infinity'
	END
}

has_verdict() {
	on "$1" ringfence status --check >"$LAB/check" 2>&1
	grep -Eq -- "$2" "$LAB/check"
}

# await_verdict PATTERN: wait until both hosts print it, and keep the standby's line in $LAB/check.
await_verdict() {
	local host
	for host in "$HOST" "$OTHER"; do
		wait_until 60 has_verdict "$host" "$1" || lab_fail "host $host does not print '$1': $(cat "$LAB/check")"
	done
}

await_protection() {
	await_verdict "^OK: data runs on machine$HOST\. Protected"
}

# run_remedy HOST [INDEX]: run a command of the verdict, by default the first, as it is printed.
run_remedy() {
	local command
	command=$(grep -Eo '[Rr]un `[^`]+`|or `[^`]+`' "$LAB/check" | sed -n "${2:-1}p" | cut -d'`' -f2)
	[ -n "$command" ] || lab_fail "the verdict has no command: $(cat "$LAB/check")"
	expect_exit 0 on "$1" sh -c "$command"
}

# The supervisor would repair these faults by itself, which maintenance mode prevents.
# cure_in_maintenance SCRIPT PATTERN [REPAIR]
cure_in_maintenance() {
	on_leader 'ringfence maintenance on --for 1h --reason test'
	await_verdict 'maintenance mode disables failover'
	on_leader "$1"
	await_verdict "^CRITICAL: data is DOWN\. NOT protected: data $2 on machine$HOST\."
	on_leader "${3:-true}"
	run_remedy "$OTHER"
	await_verdict "^CRITICAL: data runs on machine$HOST\. NOT protected: maintenance mode"
	run_remedy "$OTHER"
}

unit_stopped() {
	on_leader 'systemctl stop app'
	await_verdict "^CRITICAL: data is DOWN\. NOT protected: data was stopped outside ringfence on machine$HOST"
	run_remedy "$OTHER"
	await_protection
	on_leader 'systemctl stop app'
	await_verdict 'was stopped outside ringfence'
	run_remedy "$OTHER" 2
	await_verdict '^OK: data was stopped by root'
	on_leader 'ringfence start data'
}

exited() {
	cure_in_maintenance 'systemctl kill -s KILL app' 'has exited'
}

check_failed() {
	cure_in_maintenance 'touch /run/hung' 'fails its check'
}

part_lost() {
	cure_in_maintenance 'umount -l /srv/data' 'has lost a device, mount or address'
}

start_failed() {
	cure_in_maintenance 'echo "exit 1" >/run/start; ! ringfence restart data' 'failed to start' 'rm /run/start'
}

timed_out() {
	cure_in_maintenance 'echo "sleep 1000" >/run/start; ! ringfence restart data' 'has timed out' 'rm /run/start'
}

supervisor_silent() {
	on_leader 'ringfence maintenance on --for 1h --reason test; systemctl stop ringfence-supervisor'
	expect_exit 0 on "$OTHER" systemctl stop ringfence-supervisor
	await_verdict "data is not supervised on machine$HOST\. .* on machine$HOST\."
	run_remedy "$HOST"
	on_leader 'ringfence maintenance off'
	await_verdict "machine$OTHER has no working supervisor for data\. .* on machine$OTHER\."
	run_remedy "$OTHER"
}

invalid_file() {
	expect_exit 0 on "$OTHER" sed -i '2i adress = 192.0.2.21/24' $FILE
	await_verdict "NOT protected: machine$OTHER has an invalid file for data\. $FILE:2: .*Correct that file on machine$OTHER"
	expect_exit 0 on "$OTHER" sh -c "cp $FILE ${FILE/data/new}; sed -i 2d $FILE"
	expect "a file that was never valid is not shown" status_says "$OTHER" '^service new: not in use: .*new.conf:[12]'
	expect_exit 0 on "$OTHER" rm "${FILE/data/new}"
}

config_test() {
	expect_exit 0 on "$OTHER" touch /etc/app.typo
	await_verdict "NOT protected: machine$OTHER fails the configuration test of data\. .*Correct the configuration on machine$OTHER"
	expect_exit 0 on "$OTHER" rm /etc/app.typo
}

other_files() {
	expect_exit 0 on "$OTHER" sh -c 'echo 2 >/etc/app.conf'
	await_verdict "NOT protected: machine$OTHER has a different configuration of data\. /etc/app.conf differs .*Copy the correct version"
	on "$HOST" cat /etc/app.conf | on "$OTHER" sh -c 'cat >/etc/app.conf'
}

other_definition() {
	expect_exit 0 on "$OTHER" sh -c "echo 'restarts = 5' >>$FILE"
	await_verdict "NOT protected: machine$OTHER has a different definition of data\."
	run_remedy "$HOST"
}

no_service() {
	expect_exit 0 on "$OTHER" rm $FILE /var/lib/ringfence/services/data.conf
	await_verdict "NOT protected: machine$OTHER lacks a service .* run \`ringfence service apply\` with its file"
	on_leader "ringfence service apply $FILE"
}

volume_full() {
	on_leader '! cat /dev/zero >/srv/data/large 2>/dev/null; sync -f /srv/data; ! cat /dev/zero >>/srv/data/large 2>/dev/null'
	await_verdict "NOT protected: machine$HOST has a full filesystem .*Delete files"
	on_leader 'rm /srv/data/large; sync -f /srv/data'
}

# No rehearsal finds this mistake.
failed_move() {
	expect_exit 0 on "$OTHER" sh -c 'echo "exit 1" >/run/start'
	expect_exit 1 on "$HOST" ringfence move data
	expect_output "data did not start on ${names[OTHER]}, and now runs on ${names[HOST]}\. .*app\.service"
	await_verdict "^CRITICAL: data runs on machine$HOST\. NOT protected: machine$OTHER failed to start a service"
	expect_exit 0 on "$OTHER" rm /run/start
	run_remedy "$OTHER"
}

LAB_MIB=64 hosts_begin --heartbeat 300ms --suspect 5s --isolation 10s --lease 10s --in-flight 10s --slot-timeout 10s
for n in 1 2; do
	install_application $n
	hosts_serve_commands $n "${names[n]}"
done
on_leader 'ringfence setup service data --mkfs ext4 --mount /srv/data --unit app --check-command "test ! -e /run/hung" --yes
	ringfence service set data start-timeout=10s same-files=/etc/app.conf "config-test=test ! -e /etc/app.typo"'
[ $# != 0 ] || set -- unit_stopped exited check_failed part_lost start_failed timed_out supervisor_silent invalid_file \
	config_test other_files other_definition no_service volume_full failed_move
await_protection
for step; do
	$step
	await_protection
	say "$SECONDS s: $step"
done
