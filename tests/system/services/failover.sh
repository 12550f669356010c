#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Installs a service on two hosts with one command, moves it, and checks the default failover
# after a failed unit and after a network failure. An orderly stop must cause no failover.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

names=('' a b)
data=(setup service data --mount /srv/data --address 192.0.2.20/24 --address fd99::20/64 --unit app)

lab_conf_more() {
	printf '[cluster]\nhosts = a, b\n'
}

# run N CODE PATTERN ARGUMENT...: run ringfence on host N, and check its exit code and output.
run() {
	expect_exit "$2" on "$1" ringfence "${@:4}"
	expect "${*:4} printed: $(cat "$LAB/out")" grep -q -- "$3" "$LAB/out"
}

is_protected() {
	on "$1" ringfence --json status | jq -en 'input | .volumes[0].protected'
}

expect_no_outage() {
	run "$1" 0 '^data runs on' status
}

runs_on() {
	HOST=$1 OTHER=$((3 - $1))
	must 60 "the service runs on host $1" status_says "$1" 'service data: running'
	expect_exit 0 on "$1" grep kept /srv/data/kept
}

await_protection() {
	must 60 "the leader reports protection" is_protected "$HOST"
	must 60 "the standby reports protection" is_protected "$OTHER"
}

print_epoch() {
	on "$HOST" ringfence --json leader vol0 | jq .epoch
}

# The program exits with an error after SIGTERM, so `systemctl stop` leaves a failed unit.
install_app() {
	on "$1" sh -c 'cat >/lib/systemd/system/app.service' <<-'END'
		[Service]
		ExecStartPre=test ! -e /run/crash
		ExecStart=sh -c 'trap "exit 143" TERM; trap "exit 0" USR1; sleep infinity & wait'
		ExecStop=sh -c 'touch /run/stopping; while [ -e /run/hold ]; do sleep 0.1; done; echo >>/srv/data/stops'
	END
}

prepare_host() {
	hosts_serve_commands "$1" "${names[$1]}"
	expect_exit 0 on "$1" ip -6 route replace default via fd99::100
}

installation() {
	install_app "$HOST"
	run "$HOST" 105 "^${names[OTHER]}: .*not-found" "${data[@]}"
	install_app "$OTHER"
	run "$HOST" 69 'ssh could not connect' "${data[@]}" --ssh 'sh -c "exit 255"'
	run "$HOST" 2 'Invalid filesystem' "${data[@]}" --mkfs vfat
	expect_exit 1 on "$HOST" test -e /etc/ringfence/services
	run "$HOST" 0 'gateway 192.0.2.100 replies' "${data[@]}" --no-start
	expect_exit 0 on "$HOST" sh -ec 'systemctl start ringfence-vol0-device; echo raw | dd of=/dev/ringfence/vol0/1 conv=fsync'
	run "$OTHER" 107 'unknown format' "${data[@]}" --mkfs ext4
	expect_exit 0 on "$HOST" dd if=/dev/zero of=/dev/ringfence/vol0/1 count=1 conv=fsync
	run "$OTHER" 0 "on ${names[HOST]} and runs there" "${data[@]}" --mkfs ext4
	cat "$LAB/out"
	expect_no_outage "$OTHER"
	on "$HOST" sh -c 'echo kept >/srv/data/kept'
	run "$HOST" 0 '^  "changed": *false' "${data[@]}" --mkfs ext4 --json
	run "$HOST" 107 'already contains ext4' "${data[@]}" --mkfs xfs
}

refused_moves() {
	await_protection
	run "$HOST" 105 'No such host' move data --to c
	run "$OTHER" 0 'already on' move data --to "${names[HOST]}"
	on "$OTHER" mv /etc/ringfence/services/data.conf /tmp/
	expect_exit 0 on "$OTHER" rm /var/lib/ringfence/services/data.conf
	expect_exit 0 on "$OTHER" systemctl restart ringfence-supervisor
	must 30 "the leader learns of the removal" status_says "$HOST" 'lacks a service'
	run "$HOST" 78 'data is not installed\|lacks a service' move data
	on "$OTHER" mv /tmp/data.conf /etc/ringfence/services/
	await_protection
	expect_exit 0 on "$OTHER" ringfence pause
	run "$OTHER" 75 paused move data
	expect_exit 0 on "$OTHER" ringfence resume
	expect_exit 1 on "$HOST" test -e /run/stopping
}

# disturbed_move COMMAND...: run COMMAND while a move stops the service. The stop must continue.
disturbed_move() {
	await_protection
	on "$HOST" sh -c 'rm -f /run/stopping; touch /run/hold'
	: >"$LAB/move"
	on "$HOST" sh -c 'echo $$ >/run/move.pid; exec env --default-signal=INT ringfence move data' >"$LAB/move" 2>&1 &
	wait_until 30 on "$HOST" test -e /run/stopping || lab_fail "the move did not stop the service: $(cat "$LAB/move")"
	local move=$!
	run "$OTHER" 124 'app.service to stop.*The move continues' move data --timeout 2s
	"$@"
	on "$HOST" rm /run/hold
	wait $move
}

pause_standby() {
	expect_exit 0 on "$OTHER" ringfence pause
	must 30 "the leader sees the pause" on "$HOST" sh -c 'ringfence nodes | grep paused'
}

moves() {
	disturbed_move on "$HOST" sh -c 'kill -INT $(cat /run/move.pid)'
	runs_on "$OTHER"
	disturbed_move pause_standby
	expect "the move printed: $(cat "$LAB/move")" grep -q "became the leader instead of ${names[OTHER]}" "$LAB/move"
	runs_on "$HOST"
	expect_exit 0 on "$OTHER" ringfence resume
	await_protection
	run "$HOST" 0 "data runs on ${names[OTHER]}. .* took" move data
	expect_no_outage "$HOST"
	runs_on "$OTHER"
	await_protection
	run "$OTHER" 0 "vol0 runs on ${names[OTHER]}" move vol0 --to "${names[OTHER]}"
	expect_no_outage "$OTHER"
	runs_on "$OTHER"
	expect "a write without fsync was lost" [ "$(on "$HOST" grep -c '' /srv/data/stops)" = 4 ]
}

has_counted() {
	[ "$(on "$HOST" grep -c "$1" /run/checks)" -ge "$2" ]
}

# The administrator's own check fails during the stop, and one failure would be enough.
orderly_stops() {
	local epoch unit
	epoch=$(print_epoch)
	on "$HOST" sh -c 'cat >>/etc/ringfence/ringfence.conf' <<-'END'
		[health]
		leader-command = systemctl is-active app >>/run/checks
		interval = 1 s
		failures = 1
	END
	expect_exit 0 on "$HOST" ringfence reload
	for unit in app ringfence-leader@vol0.target; do
		await_protection
		on "$HOST" truncate -s 0 /run/checks
		must 30 "the check passes" has_counted ^active 1
		expect_exit 0 on "$HOST" systemctl stop $unit
		must 30 "the check fails repeatedly" has_counted 'failed\|inactive' 4
		expect "stopping $unit caused a failover" [ "$(print_epoch)" = "$epoch" ]
		expect_exit 0 on "$HOST" systemctl start $unit
	done
	expect_exit 0 on "$HOST" sh -ec 'sed -i "/^.health/,\$d" /etc/ringfence/ringfence.conf; ringfence reload'
}

# The checks must continue in a leadership that a restarted daemon has resumed.
failed_unit() {
	expect_exit 0 on "$HOST" systemctl restart ringfenced
	await_protection
	local epoch
	epoch=$(print_epoch)
	expect_exit 0 on "$HOST" ringfence service set data failover=network restarts=0
	await_protection
	on "$HOST" systemctl kill --kill-whom=main -s USR1 app
	must 30 "the fault is reported" status_says "$HOST" 'app.service is not running'
	await_protection
	expect "the fault has caused a failover" [ "$(print_epoch)" = "$epoch" ]
	expect_exit 0 on "$HOST" ringfence service set data failover=all
	await_protection
	pause_standby
	on "$HOST" sh -c 'touch /run/crash; systemctl kill -s KILL app'
	must 30 "status names the obstacle" status_says "$HOST" "not handed over .*node $OTHER is paused"
	expect_exit 0 on "$OTHER" ringfence resume
	runs_on "$OTHER"
	on "$OTHER" rm /run/crash
}

# A port that is removed from the bridge keeps its carrier.
network_failure() {
	await_protection
	# The port would otherwise reply for the gateway (arp_ignore in ip-sysctl.rst of the kernel).
	on_client sysctl -qw net.ipv4.conf.all.arp_ignore=1
	on_client ip link set "p$HOST" nomaster
	runs_on "$OTHER"
	expect_exit 0 on "$OTHER" sh -c 'journalctl -u ringfenced | grep "cause=unhealthy.*does not reply on eth0"'
	expect_exit 1 on "$HOST" sh -c 'journalctl -u ringfenced | grep "Node.*snoops IGMP"'
	# The remaining host must take over even though it cannot reach the gateway.
	expect_exit 0 on "$HOST" systemctl stop ringfenced
	runs_on "$OTHER"
}

removal() {
	run "$OTHER" 1 'No host was changed' setup --remove data
	expect_exit 0 on "$HOST" systemctl stop ringfence-data.target
	run "$OTHER" 0 "removed on ${names[HOST]}" setup --remove data
	expect "the removal warns: $(cat "$LAB/out")" eval '! grep -q "Warning\|Nothing was changed" "$LAB/out"'
	expect_exit 0 on "$HOST" sh -c 'ringfence history | grep "data .*start.*removed"'
	run "$HOST" 105 'any host' setup --remove data
}

lab_needs mkfs.xfs
hosts_begin --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
prepare_host 1
prepare_host 2
for step in installation refused_moves moves orderly_stops failed_unit network_failure removal; do
	$step
	say "$SECONDS s: $step"
done
