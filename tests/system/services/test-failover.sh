#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Runs `ringfence doctor --test-failover` on two hosts, and interrupts it in each phase.
# tests/system/manual/guide.sh covers a third host, and `make demo-san` covers reservations.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

names=('' a b)
command=(ringfence doctor --test-failover)

lab_conf_more() {
	printf '[cluster]\nhosts = a, b\n'
}

printed() {
	expect "the output lacks '$1': $(cat "$LAB/out")" grep -q -- "$1" "$LAB/out"
}

prepare_host() {
	on "$1" sh -c 'rm -f /usr/bin/ssh; cat >/usr/bin/ssh; chmod +x /usr/bin/ssh' <"$(dirname "$0")/remote-shell"
	expect_exit 0 on "$1" systemd-run -u shell -p Restart=always \
		-p "ExecStopPost=rm /mnt/lab/shell-${names[$1]}" ssh --serve "${names[$1]}"
	on "$1" sh -c 'cat >/lib/systemd/system/app.service' <<-'END'
		[Service]
		ExecStartPre=test ! -e /run/broken
		ExecStart=sh -c 'test -e /run/local-data || cd /srv/data; exec python3 -m http.server -b $$(cat /run/listen || echo 0.0.0.0) 8080'
		ExecStop=sh -c 'touch /run/stopping; while [ -e /run/hold ]; do sleep 0.1; done; rm /run/stopping'
	END
}

daemon_pid() {
	on "$1" systemctl show -P MainPID ringfenced
}

is_hanging() {
	on "$HOST" grep -q '^State:.T' "/proc/$(daemon_pid "$HOST")/status"
}

is_idle() {
	[ -z "$(on "$1" systemctl list-units --no-legend 'ringfence-failover-*' 'ringfence-operation-*')" ]
}

# Write a line that only a clean stop brings to the disk.
write_unsynced() {
	LINE=$RANDOM
	expect_exit 0 on "$HOST" sh -c "echo $LINE >>/srv/data/lines"
}

# recovers PATTERN: wait until the service is protected on a host with such a number, and has its data.
recovers() {
	local n
	for n in 1 2; do
		must 90 "the test has ended on host $n" is_idle $n
	done
	for n in 1 2; do
		must 30 "host $n accepts commands" on $n ssh "${names[n]}" true
		must 60 "host $n reports protection" status_says $n "^data runs on machine$1\. Protected"
	done
	hosts_led
	expect_exit 0 on "$HOST" grep -x "$LINE" /srv/data/lines
	write_unsynced
}

start_test() {
	expect_exit 0 on "$OTHER" systemd-run --collect -u caller "${command[@]}" --yes
}

kill_units() {
	expect_exit 0 on "$1" systemctl kill -s KILL "${@:2}"
}

refusals() {
	must 30 "host 2 accepts commands" on 1 ssh b true
	must 30 "the standby has joined" status_says "$HOST" '\. Protected'
	expect_exit 107 on "$HOST" "${command[@]}" --yes
	printed 'has no service'
	expect_exit 0 on "$HOST" ringfence setup service data --mkfs ext4 --mount /srv/data --address 192.0.2.20/24 --unit app
	write_unsynced
	expect_exit 0 on "$OTHER" ringfence pause
	must 30 "the leader sees the pause" status_says "$HOST" 'is paused'
	expect_exit 75 on "$HOST" "${command[@]}" --yes
	expect_exit 0 on "$OTHER" ringfence resume
	recovers "$HOST"
	expect_exit 64 on "$HOST" "${command[@]}" </dev/null
	printed 'Expected outage: 3\.'
	expect_exit 105 on "$HOST" "${command[@]}" --service other --yes
	expect_exit 64 on "$HOST" ringfence doctor --service data
	expect_exit 0 on "$HOST" ringfence stop data
	expect_exit 75 on "$OTHER" "${command[@]}" --service data --yes
	expect_exit 0 on "$HOST" ringfence start data
	recovers "$HOST"
	expect_exit 0 on "$HOST" sh -ec 'mkdir /run/export; mount --bind /srv/data /run/export'
	expect_exit 107 on "$OTHER" "${command[@]}" --yes
	printed '/run/export is a bind mount of /srv/data'
	printed 'Nothing was stopped'
	expect_exit 0 on "$HOST" umount /run/export
}

local_data() {
	on "$OTHER" touch /run/local-data
	expect_exit 1 on "$HOST" "${command[@]}" --yes
	printed 'app.service runs on .* It may serve local data'
	on "$OTHER" rm /run/local-data
	recovers "$HOST"
}

# The server runs on the standby, but no client can reach it there.
closed_port() {
	on "$OTHER" sh -c 'echo 127.0.0.1 >/run/listen'
	expect_exit 1 on "$HOST" "${command[@]}" --service data --yes
	printed 'Service data: .*8080'
	on "$OTHER" rm /run/listen
	recovers "$HOST"
}

success() {
	local n start=$EPOCHSECONDS
	expect "the status invents a run" status_says "$HOST" "^standby machine$OTHER: .* no record"
	expect_exit 0 on "$HOST" sh -c "${command[*]} --yes --json >/run/report"
	printed "Service data on ${names[OTHER]} replies at 192.0.2.20"
	on "$HOST" cat /run/report
	expect_exit 0 on "$HOST" ringfence history
	printed 'failover.test'
	expect_exit 0 on "$HOST" jq -en 'input | .result == "passed" and ([.hosts[].rounds[]] | length == 1 and (.[0] |
		.volumes[0].excluded_by == "aborted" and .volumes[0].suspect_us > 2900000 and
		.start_ms > 0 and .outage_ms > .takeover_ms))' /run/report
	expect "the service is not back" status_says "$HOST" "^data runs on machine$HOST"
	recovers "$HOST"
	for n in 1 2; do
		must 10 "host $n shows the run" status_says $n "^standby machine$OTHER: last seen running data at"
		expect_exit 0 on $n sh -c "ringfence --json status | jq -en 'input | .standbys[0].last_run_unix_ms > ${start}000'"
	done
}

killed_command() {
	start_test
	must 30 "the leader hangs" is_hanging
	kill_units "$OTHER" caller
	recovers "$HOST"
}

killed_during_stop() {
	on "$HOST" touch /run/hold
	start_test
	must 30 "the service stops" on "$HOST" test -e /run/stopping
	must 5 "the status shows a planned stop" status_says "$HOST" '^data is stopping on .*, as planned'
	expect_exit 0 on "$HOST" systemctl daemon-reload
	kill_units "$OTHER" 'ringfence-operation-*'
	kill_units "$HOST" ringfence-failover-test
	must 30 "the recovery requests a start" status_says "$HOST" '^data is restarting on'
	on "$HOST" rm /run/hold
	recovers "$HOST"
}

killed_during_hang() {
	start_test
	must 30 "the leader hangs" is_hanging
	kill_units "$OTHER" 'ringfence-operation-*'
	kill_units "$HOST" ringfence-failover-test
	recovers '[12]'
}

lost_ssh() {
	start_test
	must 30 "the leader hangs" is_hanging
	kill_units "$HOST" shell
	recovers '[12]'
}

# The leader hangs for longer than WatchdogSec=, and systemd must not kill it.
no_takeover() {
	local pid
	pid=$(daemon_pid "$HOST")
	on "$HOST" touch /run/hold
	start_test
	must 30 "the service stops" on "$HOST" test -e /run/stopping
	expect_exit 0 on "$OTHER" ringfence pause
	on "$HOST" rm /run/hold
	must 90 "the test fails" on "$OTHER" sh -c 'journalctl | grep "No standby took over"'
	expect_exit 0 on "$OTHER" ringfence resume
	recovers "$HOST"
	expect "the daemon was restarted" test "$pid" = "$(daemon_pid "$HOST")"
}

broken_standby() {
	on "$OTHER" touch /run/broken
	expect_exit 1 on "$HOST" "${command[@]}" --yes
	cat "$LAB/out"
	printed "to ${names[OTHER]}: failed"
	expect_exit 0 on "$HOST" sh -c "systemctl is-active app && grep -x $LINE /srv/data/lines"
}

hosts_begin --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
prepare_host 1
prepare_host 2
for step in refusals success local_data closed_port killed_command killed_during_stop killed_during_hang lost_ssh no_takeover broken_standby; do
	$step
	say "$SECONDS s: $step"
done
