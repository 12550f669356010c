#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 240
# Runs two hosts, each with its own systemd, the packages, and an application unit that is bound
# to the leader's target as ringfenced(8) describes. With each host as the leader in turn, the
# test starts the application manually, upgrades it, isolates a target, crashes the application
# and the daemon, upgrades ringfence, and reboots. After each step one host must run the
# application, and both must never run it at once.
# See tests/CASES 17.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use container
. "$(dirname "$0")/units.sh"

# ---- two hosts ----

# A packaged service, as packages enable them. The hosts have one kernel, and so a lock on a
# file: who does not get it runs beside the other.
app_unit() {
	cat <<-'END'
		[Service]
		Restart=on-failure
		ExecStart=/bin/sh -c 'exec 9>>/mnt/lab/app.lock; flock -n 9 || hostname >>/mnt/lab/app.twice; exec sleep infinity'
		[Install]
		WantedBy=multi-user.target
	END
}
host_begins() {
	machine_root
	machine_boot "$LAB_TAG-n$MACHINE_N"
	[ -n "${MACHINE_DEVICES[*]}" ] || machine_device "$LAB_AREA"
	expect_exit 0 units_install
	machine_configure
	printf '[restart]\ncrash-window = 0\n' | in_machine sh -c 'cat >/etc/ringfence/conf.d/crashes.conf'
	app_unit | in_machine sh -c 'cat >/lib/systemd/system/app.service'
	units_bound | in_machine sh -c 'cd /etc/systemd/system && mkdir app.service.d && cat >app.service.d/leader.conf'
	printf '[Unit]\nAllowIsolate=yes\nWants=ringfenced.service\n' |
		in_machine sh -c 'cat >/etc/systemd/system/quiet.target'
	expect_exit 0 in_machine systemctl enable app.service
	expect_exit 0 in_machine systemctl enable --now ringfenced.service
}

# ---- who runs it ----

app_pid() {
	property app.service MainPID
}
runs_here() {
	leads_here && unit_is app.service active
}
rests_here() {
	! leads_here && [[ $(in_machine systemctl is-active app.service) =~ ^(inactive|failed)$ ]]
}
# HOST runs the application and leads, OTHER does neither.
one_runs() {
	for HOST in 1 2; do
		OTHER=$((3 - HOST))
		on_machine "$HOST" runs_here && on_machine "$OTHER" rests_here && return
	done
	return 1
}
settled() {
	must 30 "$1: one host runs the application" one_runs
	expect "$1: it holds the lock" eval "! flock -n '$LAB/app.lock' true"
	[ ! -e "$LAB/app.twice" ] || lab_fail "$1: a second one ran on $(cat "$LAB/app.twice")"
	say "$1: host $HOST runs it"
}
# stays WORDS COMMAND...: neither the leadership moves nor what is bound to it.
stays() {
	local words=$1 was=$HOST pid
	pid=$(on_machine "$HOST" app_pid)
	shift
	"$@"
	settled "$words"
	expect "$words: the same host" [ "$HOST" = "$was" ]
	expect "$words: the same process" [ "$(on_machine "$HOST" app_pid)" = "$pid" ]
}
# ends WORDS COMMAND...: the process that runs now does not outlast it; then one runs again.
ends() {
	local words=$1 was=$HOST pid
	pid=$(on_machine "$HOST" app_pid)
	shift
	"$@"
	must 20 "$words: the application ends" on_machine "$was" eval "[ \"\$(app_pid)\" != $pid ]"
	settled "$words"
}

# ---- what happens to them ----

on_host() {
	on_machine "$HOST" in_machine "$@"
}
on_other() {
	on_machine "$OTHER" in_machine "$@"
}
nothing_failed() {
	[ -z "$(in_machine systemctl list-units --failed --plain --no-legend 'ringfence*' 'app*')" ]
}
crash() {
	on_machine "$1" in_machine systemctl kill --kill-whom=main --signal=KILL "$2"
}
# daemon_crashes HOST: until it is there again.
daemon_crashes() {
	local n
	n=$(on_machine "$1" property ringfenced.service NRestarts)
	crash "$1" ringfenced.service
	must 15 "started again on host $1" on_machine "$1" eval "[ \$(property ringfenced.service NRestarts) -gt $n ]"
	must 20 "active again on host $1" on_machine "$1" unit_is ringfenced.service active
}
power_fails() {
	local down=$HOST
	on_machine "$down" machine_power_off
	must 20 "the other host runs it meanwhile" on_machine "$OTHER" runs_here
	on_machine "$down" machine_power_on "$LAB_TAG-n$down"
}
runs_on() {
	one_runs && [ "$HOST" = "$1" ]
}
# 75: the other node cannot be handed to yet.
handed() {
	runs_on "$1" || { on_host ringfence handover "$LAB_VOLUME" --to "$1" && runs_on "$1"; }
}
moves_to() {
	must 30 "host $1 leads and runs it" handed "$1"
}

# ---- the tour ----

# Not as fast as it can: a host that builds packages beside this must not look dead.
lab_begin 2 --quorum survivors --heartbeat 200ms --suspect 1500ms --isolation 2s --lease 2s
units_packages
lab_target
for host in 1 2; do
	on_machine $host host_begins
done
settled "begun"
for host in 1 2; do
	moves_to $host
	stays "started by hand on the standby" expect_exit 1 on_other systemctl start app.service
	must 5 "which is no failure of that host" on_machine "$OTHER" nothing_failed
	stays "its package is upgraded on the standby" expect_exit 1 on_other deb-systemd-invoke restart app.service
	stays "a target isolated on the standby" expect_exit 0 on_other systemctl isolate quiet.target
	stays "the daemon of the standby crashes" daemon_crashes "$OTHER"
	stays "started by hand where it runs" expect_exit 0 on_host systemctl start app.service
	stays "a target isolated where it runs" expect_exit 0 on_host systemctl isolate quiet.target
	ends "its package is upgraded where it runs" expect_exit 0 on_host deb-systemd-invoke restart app.service
	ends "it crashes" crash $host app.service
	expect "a crash moves nothing" [ "$HOST" = $host ]
	stays "the daemon crashes" daemon_crashes $host
	stays "ringfence is upgraded" expect_exit 0 on_machine $host units_install next
	expect "the new version" [ "$(on_machine $host in_machine ringfenced --version)" = "ringfenced $NEXT" ]
done
moves_to 1
ends "the power fails" power_fails
moves_to 2
ends "the host is rebooted" on_machine 2 machine_reboot "$LAB_TAG-n2"
say "hosts: by hand, isolated, upgraded, crashed, without power, rebooted: always one"
