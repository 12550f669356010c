#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Interrupts `ringfence setup service` and `ringfence service`, and runs them together with other commands.
# The application must never run on an empty or outdated directory, and a repetition must complete each change.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

copy=(setup service data --mount /srv/data --bind uploads:/var/uploads --unit app --copy)
directory=/etc/ringfence/services

lab_conf_more() {
	printf '[cluster]\nhosts = machine1, machine2\n'
}

# run N CODE PATTERN ARGUMENT...
run() {
	expect_exit "$2" on "$1" ringfence "${@:4}"
	expect_output "$3"
}

# start_held_copy PROGRAM: start the copy on HOST, and return when it waits in that program for the removal of /run/held.
start_held_copy() {
	on "$HOST" sh -c "cat >/usr/sbin/$1; chmod +x /usr/sbin/$1" <<-END
		#!/bin/sh
		rm \$0; touch /run/held
		while [ -e /run/held ]; do sleep 0.1; done
		exec /bin/$1 "\$@"
	END
	on "$HOST" ringfence "${copy[@]}" >"$LAB/copy" 2>&1 &
	COPY=$!
	wait_until 60 on "$HOST" test -e /run/held || lab_fail "the copy has not reached $1: $(cat "$LAB/copy")"
}

# Each start of the application appends the contents of its file to /var/starts.
expect_intact_service() {
	local n
	must 60 "a host leads" hosts_led
	must 60 "the service is protected" on "$HOST" ringfence status --check
	on_leader 'systemctl is-active app; findmnt /srv/data; grep -x newer /srv/data/newer'
	expect_exit 3 on "$OTHER" systemctl is-active app
	expect "the files differ" [ "$(on 1 cat $directory/data.conf)" = "$(on 2 cat $directory/data.conf)" ]
	for n in 1 2; do
		expect_exit 1 on $n grep -vx kept /var/starts
	done
}

# The empty filesystem has no label yet, so only the host knows that the copy is missing.
power_loss_before_copy() {
	start_held_copy du
	host_off "$HOST"
	wait "$COPY"
	must 60 "the other host leads" on "$OTHER" ringfence is-leader "$LAB_VOLUME"
	host_on "$HOST"
	hosts_serve_commands "$HOST" "machine$HOST"
	must 30 "the host with the service leads again" on "$HOST" ringfence is-leader "$LAB_VOLUME"
	must 30 "the status names the copy" status_says "$HOST" 'copy of /srv/data .* is incomplete'
	expect_exit 1 on "$HOST" findmnt /srv/data
	run "$HOST" 107 'copy of /srv/data .* is incomplete' service set data restarts=1 --local
	on_leader 'grep -x kept /srv/data/file'
}

# The repetition must not copy the originals over the data that the service has written since.
standby_lost_during_copy() {
	start_held_copy cp
	mv "$LAB/shell-machine$OTHER" "$LAB/shell-away"
	on_leader 'rm /run/held'
	wait "$COPY" && lab_fail "the command has succeeded without the standby: $(cat "$LAB/copy")"
	expect "the host is not named: $(cat "$LAB/copy")" grep -q "did not complete on machine$OTHER" "$LAB/copy"
	on_leader 'findmnt /srv/data; echo newer >/srv/data/newer; grep -x upload /srv/data/uploads/file'
	mv "$LAB/shell-away" "$LAB/shell-machine$OTHER"
	run "$HOST" 0 'Nothing is copied' "${copy[@]}"
	expect_intact_service
}

dropped_bind() {
	run "$OTHER" 107 'add --drop-mount' setup service data --bind '' --restart
	run "$OTHER" 0 'runs there' setup service data --bind '' --restart --drop-mount
	expect_exit 1 on "$HOST" findmnt /var/uploads
	expect_intact_service
}

read_only_standby() {
	expect_exit 0 on "$OTHER" mount -o bind,ro $directory $directory
	run "$HOST" 74 "did not complete on machine$OTHER" service set data restarts=4
	must 30 "the status reports the difference" status_says "$HOST" 'differ'
	expect_exit 0 on "$OTHER" umount $directory
	run "$HOST" 0 "is installed on machine$OTHER" service set data restarts=4
	expect_intact_service
}

# A command may be refused, but none may succeed and lose its key.
simultaneous_changes() {
	local n pid=() key=('' restarts=5 check-failures=6)
	for n in 1 2; do
		on $n ringfence service set data "${key[n]}" >"$LAB/set$n" 2>&1 &
		pid[n]=$!
	done
	for n in 1 2; do
		wait "${pid[n]}" && pid[n]=
	done
	cat "$LAB"/set[12]
	for n in 1 2; do
		[ -z "${pid[n]}" ] || run $n 0 . service set data "${key[n]}"
	done
	on_leader "grep -x 'restarts *= *5' $directory/data.conf; grep -x 'check-failures *= *6' $directory/data.conf"
	expect_intact_service
}

# The leader gives the volume up while the change waits for the stop of the application.
handover_during_remount() {
	local change
	on_leader 'touch /run/hold'
	on "$OTHER" ringfence service set data mount-options=noatime --restart >"$LAB/change" 2>&1 &
	change=$!
	must 30 "the stop begins" on "$HOST" test -e /run/stopping
	on "$HOST" ringfence handover "$LAB_VOLUME" --to "$OTHER" >"$LAB/handover" 2>&1 &
	must 30 "the handover begins" on "$HOST" test -e "/run/ringfence-hold-$LAB_VOLUME"
	on_leader 'rm /run/hold'
	wait $!
	wait $change || run "$OTHER" 0 . service set data mount-options=noatime --restart
	cat "$LAB/change" "$LAB/handover"
	expect_intact_service
	on_leader 'findmnt -O noatime /srv/data'
}

# The new unit exits at once, so the volume can move before the previous file is restored.
broken_new_unit() {
	local n
	for n in 1 2; do
		on $n sh -c 'printf "[Service]\nExecStart=false\n" >/lib/systemd/system/broken.service'
	done
	run "$OTHER" 1 'Restoring the previous' service set data unit+=broken
	for n in 1 2; do
		expect_exit 1 on $n grep broken $directory/data.conf
	done
	must 60 "the service runs" status_says "$HOST" '^data runs on'
}

LAB_MIB=64 hosts_begin --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
for n in 1 2; do
	hosts_serve_commands $n machine$n
	on $n sh -c 'touch /var/starts; cat >/lib/systemd/system/app.service' <<-'END'
		[Service]
		ExecStartPre=sh -c '{ cat /srv/data/file || echo empty; } >>/var/starts'
		ExecStart=sleep infinity
		ExecStop=sh -c 'touch /run/stopping; while [ -e /run/hold ]; do sleep 0.1; done; rm /run/stopping'
	END
done
on_leader 'ringfence setup service scratch --mkfs ext4 --mount /srv/scratch; ringfence setup --remove scratch --restart
	mkdir /srv/data /var/uploads; echo kept >/srv/data/file; echo upload >/var/uploads/file; systemctl start app'
for step in power_loss_before_copy standby_lost_during_copy dropped_bind read_only_standby simultaneous_changes \
	handover_during_remount broken_new_unit; do
	$step
	say "$SECONDS s: $step"
done
