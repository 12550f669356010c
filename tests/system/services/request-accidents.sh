#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 500
#
# tests/system/services/request-accidents.sh [STEP...]
#
# Lets stop, start and drain coincide with moves, crashes and each other. Each step begins and ends with
# a protected service.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

DEVICE=/dev/ringfence/$LAB_VOLUME/1

runs_app() {
	on "$1" systemctl -q is-active app
}

count_starts() {
	wc -l <"$LAB/starts"
}

is_shown() {
	hosts_led && status_says 1 "^data $1.* Protected" && status_says 2 "^data $1.* Protected"
}

await_state() {
	wait_until 60 is_shown "$1" || lab_fail "the status lacks '$1': $(cat "$LAB/status")"
}

# expect_stop_lasts: nothing has started the application since the step began. Then start it.
expect_stop_lasts() {
	await_state 'was stopped'
	expect "the application has started: $(cat "$LAB/starts")" [ "$(count_starts)" = "$STARTS" ]
	expect "the application runs" eval '! runs_app 1 && ! runs_app 2'
	expect_exit 0 on "$OTHER" ringfence start data
}

stop_during_move() {
	local stop
	start_held_move "$HOST"
	on "$OTHER" ringfence stop data >"$LAB/stop" 2>&1 &
	stop=$!
	never 3 "the stop has returned while the application still runs" lab_has_exited $stop
	on_leader 'rm /run/hold'
	expect_exit 0 wait $stop
	expect_move_status 0
	expect_stop_lasts
}

power_failure_during_stop() {
	local dead=$HOST stop
	on_leader 'touch /run/hold'
	expect_exit 0 on "$OTHER" ringfence stop data --no-wait
	on "$OTHER" ringfence stop data >"$LAB/stop" 2>&1 &
	stop=$!
	must 30 "the stop begins" on "$HOST" test -e /run/stopping
	host_off "$dead"
	expect_exit 0 wait $stop
	host_on "$dead"
	expect_stop_lasts
}

stop_with_corrupt_filesystem() {
	on_leader "ringfence stop data --unmount; dd if=$DEVICE of=/run/superblock bs=4k count=1
		dd if=/dev/urandom of=$DEVICE bs=4k count=1 conv=fsync"
	expect_exit 1 on "$OTHER" ringfence stop data --timeout 40s
	expect_output 'does not run, but its storage is not ready'
	on_leader "ringfence stop data --unmount; dd if=/run/superblock of=$DEVICE conv=fsync; ringfence stop data"
	expect_stop_lasts
}

drain_while_supervisors_die() {
	local drained=$HOST drain
	on_leader 'ringfence stop data'
	on "$drained" ringfence drain >"$LAB/drain" 2>&1 &
	drain=$!
	expect_exit 0 on 1 systemctl kill --kill-who main --signal KILL ringfence-supervisor
	expect_exit 0 on 2 systemctl kill --kill-who main --signal KILL ringfence-supervisor
	wait $drain || must 30 "the repeated drain succeeds: $(cat "$LAB/drain")" on "$drained" ringfence drain
	expect_exit 0 on "$OTHER" ringfence is-leader "$LAB_VOLUME"
	expect_exit 0 on "$drained" ringfence admit
	expect_stop_lasts
}

# The request that the history lists last must win, whichever host has made it.
opposite_requests() {
	local round last
	for round in 1 2 3 4; do
		on $((round % 2 + 1)) ringfence stop data --timeout 30s >"$LAB/stop" 2>&1 &
		on $((2 - round % 2)) ringfence start data --timeout 30s >"$LAB/start" 2>&1
		wait $!
		! grep 'Timed out' "$LAB/stop" "$LAB/start" || lab_fail "a command has waited for a request that was replaced"
		last=$(on "$HOST" ringfence --json history | jq -r '[.volumes[0].events[] | select(.state == null)][-1].request')
		if [ "$last" = stop ]; then
			await_state 'was stopped'
			expect_exit 3 runs_app "$HOST"
		else
			await_state runs
			expect_exit 0 runs_app "$HOST"
		fi
	done
	expect_exit 0 on "$OTHER" ringfence start data
}

LAB_MIB=64 hosts_begin --heartbeat 300ms --suspect 5s --isolation 10s --lease 10s --in-flight 10s --slot-timeout 10s
LAB_POLL_S=0.2
for n in $OTHER $HOST; do
	on "$n" sh -c 'cat >/lib/systemd/system/app.service' <<-'END'
		[Service]
		ExecStartPre=sh -c 'hostname >>/mnt/lab/starts'
		ExecStart=sleep infinity
		ExecStop=sh -c 'while [ -e /run/hold ]; do touch /run/stopping; sleep 0.1; done; rm -f /run/stopping'
	END
	expect_exit 0 on "$n" ringfence setup service data --mkfs ext4 --mount /srv/data --unit app --local
done
await_state runs
on_leader 'echo kept >/srv/data/file; sync /srv/data/file'
[ $# != 0 ] || set -- stop_during_move stop_with_corrupt_filesystem opposite_requests drain_while_supervisors_die \
	power_failure_during_stop
for step; do
	STARTS=$(count_starts)
	$step
	await_state runs
	on_leader 'grep kept /srv/data/file'
	say "$SECONDS s: $step"
done
