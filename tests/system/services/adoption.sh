#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Takes over an application that already runs on both hosts, behind an umbrella unit and a socket.
# Checks the refusals, an interrupted copy, and how a move stops the application. SLOW=1 adds the
# cases that must outlast a timeout of the product.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

data=(setup service data --mkfs ext4 --mount /srv/data --unit suite --yes)

lab_conf_more() {
	printf '[cluster]\nhosts = machine1, machine2\n'
}

# run N CODE PATTERN ARGUMENT...: run ringfence on host N, and check its exit code and output.
run() {
	expect_exit "$2" on "$1" ringfence "${@:4}"
	expect "${*:4} printed: $(cat "$LAB/out")" grep -q -- "$3" "$LAB/out"
}

install_app() {
	hosts_serve_commands "$1" "machine$1"
	expect_exit 0 on "$1" sh -ec "useradd --system --gid daemon --uid 70$1 app"'
		cd /lib/systemd/system
		printf "%s\n" [Unit] Wants=app.service [Service] Type=oneshot RemainAfterExit=yes ExecStart=/bin/true \
			[Install] WantedBy=multi-user.target >suite.service
		printf "%s\n" [Unit] PartOf=suite.service StartLimitIntervalSec=0 [Service] "ExecStart=sleep infinity" \
			"ExecStop=flock /run/delay sh -c \"echo >>/srv/data/stops\"" TimeoutStopSec=900 SendSIGKILL=no >app.service
		printf "%s\n" [Socket] ListenStream=/run/app.sock [Install] WantedBy=sockets.target >app.socket
		install -d -o app -m 750 /srv/data'
}

# The ACL gives the user 4711 read access. Its format is in include/uapi/linux/posix_acl_xattr.h.
create_data() {
	expect_exit 0 on "$HOST" python3 -c 'import os, struct
os.chdir("/srv/data")
with open("file", "w") as f:
    f.write("kept")
    f.truncate(1 << 30)
os.link("file", ".link")
os.setxattr("file", "trusted.note", b"x")
acl = [(1, 6, -1), (2, 4, 4711), (4, 0, -1), (16, 4, -1), (32, 0, -1)]
os.setxattr("file", "system.posix_acl_access", struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *e) for e in acl))'
}

describe_data() { # [SUBDIRECTORY]
	on "$HOST" env "files=${1-.}" sh -ec 'cd /srv/data; stat -c "%U %a" .; cd $files; stat -c "%U %a %h %s %Y" file; head -c 4 .link
		python3 -c "import os; print([os.getxattr(\"file\", n) for n in (\"trusted.note\", \"system.posix_acl_access\")])"'
}

# start_holder UNIT COMMAND...: run COMMAND on HOST with a program that waits until UNIT is stopped.
start_holder() {
	expect_exit 0 on "$HOST" systemd-run --collect -u "$1" -p Type=notify -p NotifyAccess=all "${@:2}" \
		sh -c 'systemd-notify --ready; exec sleep infinity'
}

has_state() {
	[ "$(on "$HOST" systemctl is-active "$1")" = "$2" ]
}

runs_on() {
	HOST=$1 OTHER=$((3 - $1))
	must 60 "the application runs on host $1" has_state app active
	must 60 "the service is protected" on "$HOST" ringfence status --check
	expect_exit 0 on "$HOST" systemctl is-active app.socket
	expect_exit 3 on "$OTHER" systemctl is-active app app.socket
	expect "the data differs: $(describe_data)" [ "$(describe_data)" = "$original" ]
}

refusals() {
	local n
	run "$HOST" 107 'Add --copy' "${data[@]}"
	run "$HOST" 2 'Add --unit app.service' setup service data --unit app.socket
	run "$HOST" 2 'Not a directory' setup service data --mount /srv/data/file
	run "$HOST" 2 'empty or missing' setup service data --mkfs ext4 --mount /srv/typo --copy --unit app
	on "$OTHER" sh -c 'mkdir -p /srv/data; touch /srv/data/unused'
	run "$OTHER" 107 'much more data' "${data[@]}" --copy
	run "$HOST" 107 'Another machine replies' "${data[@]}" --copy --address 192.0.2.100/24
	run "$HOST" 78 'No network interface' "${data[@]}" --copy --address 198.51.100.1/24
	run "$HOST" 78 "user app has the ID 70$OTHER" "${data[@]}" --copy
	# Follow the advice, without a search of the whole system.
	expect_exit 0 on "$OTHER" sh -ec "$(grep usermod "$LAB/out" | cut -d '`' -f 2 | sed 's,/ /run /var,/srv,')"
	for n in --check --dry-run; do
		run "$HOST" 0 '^  "changed": *true' "${data[@]}" --copy --json $n
	done
	on "$HOST" ln -s /var/log /srv/data/wal
	run "$HOST" 107 'wal leads to /var/log' "${data[@]}" --copy --check --force
	run "$HOST" 0 . "${data[@]}" --copy --check --copy-links
	on "$HOST" rm /srv/data/wal
	on "$HOST" fallocate -l 90M /srv/data/big
	run "$HOST" 107 'Use a larger device' "${data[@]}" --copy
	on "$HOST" rm /srv/data/big
	start_holder logger -p StandardOutput=file:/srv/data/log
	run "$HOST" 107 'add --unit logger.service' "${data[@]}" --copy
	expect_exit 0 on "$HOST" systemctl stop logger
	must 10 "the devices are closed" on "$HOST" test ! -e /dev/ringfence/vol0
	for n in 1 2; do
		expect_exit 0 on $n sh -ec 'systemctl is-active app; systemctl is-enabled suite; test ! -e /srv/data/stops
			! find /etc/systemd/system /etc/ringfence/services | grep "ringfence-data\|after-ringfence\|data.conf"'
	done
}

# A unit that a member starts moves too if any of its settings names the mount point. The member is no
# umbrella, because its second command does the work.
related_units() {
	expect_exit 0 on "$HOST" sh -ec 'cd /run/systemd/system
		printf "%s\n" [Unit] "Wants=argument.service variable.service other.service" [Service] Type=oneshot \
			"ExecStart=/bin/echo begin" "ExecStart=/bin/sleep 1" >main.service
		printf "%s\n" [Service] "ExecStart=/bin/ls --directory /srv/data/log" >argument.service
		printf "%s\n" [Service] ExecStart=/bin/ls Environment=DATA=/srv/data >variable.service
		printf "%s\n" [Service] "ExecStart=/bin/ls /srv/database /old/srv/data" >other.service
		systemctl daemon-reload'
	run "$HOST" 0 'also starts other.service, which does not move' setup service data --mount /srv/data --unit main --local --dry-run
	expect_output 'starts argument.service, so argument.service runs only on the leader'
	expect_output 'starts variable.service, so variable.service runs only on the leader'
	expect_output 'ringfence watches:'
	expect_output 'that /srv/data stays mounted and usable'
	# Like `compose up -d`, this unit leaves nothing to watch.
	expect_exit 0 on "$HOST" sh -ec 'cd /run/systemd/system
		printf "%s\n" [Service] Type=oneshot RemainAfterExit=yes "ExecStart=/bin/echo begin" >detached.service
		systemctl daemon-reload'
	run "$HOST" 64 'leaves no process to watch. Add --check-port' setup service data --mount /srv/data --unit detached --local --dry-run
}

# The leadership moves during the copy. No host may then serve the filesystem.
interrupted_copy() {
	local setup
	on "$HOST" sh -c 'cat >/usr/sbin/cp; chmod +x /usr/sbin/cp' <<-'END'
		#!/bin/sh
		touch "$4/partial" && sync -f "$4" && flock /run/copy true && exec /bin/cp "$@"
	END
	start_holder copy flock /run/copy
	on "$HOST" ringfence "${data[@]}" --copy >"$LAB/setup" 2>&1 &
	setup=$!
	must 60 "the copy shows its progress" grep -q 'Copied .* MiB' "$LAB/setup"
	expect_exit 0 on "$HOST" sh -ec 'systemctl start app; ! systemctl is-active app'
	run "$OTHER" 0 'must be stopped' "${data[@]}" --replace-local --local
	hand_to "$OTHER"
	expect_exit 0 on "$HOST" sh -ec 'rm /usr/sbin/cp; systemctl stop copy'
	expect_exit 74 wait $setup
	run "$OTHER" 107 "interrupted copy from node $HOST" "${data[@]}" --copy
	must 30 "the status explains the outage" status_says "$OTHER" 'copy .* is incomplete'
	expect_exit 1 on "$OTHER" findmnt /srv/data
	# The local files are still the only data, so a removal returns to them.
	run "$HOST" 0 '^remove' setup --remove data --local --restart
	expect_exit 0 on "$HOST" sh -ec 'systemctl start app; test -e /srv/data/file'
	run "$HOST" 0 . "${data[@]}" --replace-local --local --no-start
	run "$HOST" 0 'doctor --test-failover' "${data[@]}" --copy
	# The start has failed on the other host, which counts as a standby again after a success.
	run "$HOST" 0 'runs on' move data --to "$OTHER"
	must 60 "the service is protected" on "$OTHER" ringfence status --check
	run "$HOST" 0 'runs on' move data
	runs_on "$HOST"
	expect_exit 1 on "$HOST" test -e /srv/data/partial
	expect_exit 0 on "$HOST" systemctl is-enabled suite app.socket
	expect_exit 0 on "$OTHER" grep -x "id = user:app:70$HOST" /etc/ringfence/services/data.conf
}

repetition() {
	local n
	for n in 1 2; do
		run $n 0 '^  "changed": *false' "${data[@]}" --copy --json --check
	done
	expect_exit 0 on "$HOST" sh -ec 'touch /srv/data/newer; systemctl stop ringfence-vol0-device'
	expect "the original has changed" [ "$(describe_data ringfence-outdated)" = "$original" ]
	expect "an original is in its place" [ "$(on "$HOST" ls -A /srv/data)" = ringfence-outdated ]
	must 10 "the daemon knows of the stop" status_says "$HOST" 'stopped with systemctl'
	run "$HOST" 0 'stays stopped' "${data[@]}" --copy
	expect_exit 3 on "$HOST" systemctl is-active app
	run "$HOST" 0 'runs on' start data
	runs_on "$HOST"
	expect_exit 0 on "$HOST" test -e /srv/data/newer
}

print_units() {
	on "$1" sh -c 'cat /etc/ringfence/services/data.conf /etc/systemd/system/*.d/ringfence-data.conf'
}

broken_socket() {
	local setting file=/etc/systemd/system/app.socket.d/override.conf
	for setting in SocketGroup=missing ExecStartPre=/opt/missing; do
		expect_exit 0 on "$OTHER" sh -c "printf '[Socket]\n$setting\n' >$file; systemctl daemon-reload"
		must 30 "the standby reports $setting" status_says "$OTHER" "app.socket: .*${setting#*=}"
	done
	expect_exit 0 on "$OTHER" sh -c "rm $file; systemctl daemon-reload"
	runs_on "$HOST"
}

rejoin() {
	on 1 sed -i /^node-id/d /etc/ringfence/ringfence.conf
	on 2 sed -i /^node-id/d /etc/ringfence/ringfence.conf
	run "$OTHER" 0 '^remove' setup --remove data --local
	expect_exit 0 on "$OTHER" ringfence join "machine$HOST"
	expect_exit 0 diff <(print_units 1) <(print_units 2)
	runs_on "$HOST"
}

# The unit "late" extends the time between the stop of the service and the handover.
clean_move() {
	local move stops
	stops=$(on "$HOST" grep -c '' /srv/data/stops)
	expect "the stop timeout was replaced" [ "$(on "$HOST" systemctl show -P TimeoutStopUSec app)" = 15min ]
	start_holder delay flock /run/delay
	start_holder delay2 flock /run/delay2
	start_holder late -p{BindsTo,After}=ringfence-leader@vol0.target -p 'ExecStop=flock /run/delay2 true'
	on "$OTHER" ringfence --json move data >"$LAB/move" 2>&1 &
	move=$!
	must 30 "the stop begins" has_state app deactivating
	expect_exit 0 on "$HOST" python3 -c 'import socket; socket.socket(socket.AF_UNIX).connect("/run/app.sock")'
	expect_exit 0 on "$HOST" sh -c '! systemctl start --no-block app'
	[ -z "${SLOW-}" ] || must 90 "the move outlasts all fixed timeouts" grep -q '(6. s so far' "$LAB/move"
	expect_exit 0 on "$HOST" systemctl stop delay
	must 30 "the service has stopped" has_state late deactivating
	expect_exit 0 on "$HOST" sh -c 'systemctl start app && ! systemctl is-active app && systemctl start --no-block ringfence-is-leader@vol0'
	expect_exit 0 on "$HOST" systemctl stop delay2
	expect_exit 0 wait $move
	must 10 "the late start was refused" on "$HOST" journalctl -u ringfence-is-leader@vol0 --grep assert
	expect "the move printed: $(cat "$LAB/move")" grep -q '"clean": *true' "$LAB/move"
	runs_on "$OTHER"
	expect "the stop did not complete once" [ "$(on "$HOST" grep -c '' /srv/data/stops)" = $((stops + 1)) ]
}

# After a fence request, the next leader does not wait for a unit with a long stop timeout, and that unit is killed.
hung_takeover() {
	local old=$HOST
	start_holder delay flock /run/delay
	expect_exit 0 on "$OTHER" ringfence fence "$old" --wait
	must 25 "the other host starts the application" on "$OTHER" systemctl is-active app
	expect "the unit did not hang" has_state app deactivating
	expect_exit 0 on "$old" systemctl restart ringfenced
	must 60 "the unit is killed" status_says "$old" 'service data: stopped$'
	expect_exit 0 on "$old" systemctl stop delay
	runs_on "$OTHER"
}

busy_filesystem() {
	start_holder copy unshare --mount
	run "$HOST" 0 'was not clean .*still in use' move data
	# A host reports this only after STOPPING_ROUNDS, so runs_on could otherwise pass before the report.
	must 30 "the leader knows of the mount" status_says "$OTHER" 'has not.* stopped'
	expect_exit 0 on "$HOST" systemctl stop copy
	runs_on "$OTHER"
}

move_timeout() {
	start_holder delay flock /run/delay
	run "$HOST" 124 'Timed out .* app.service.*The move continues' move data --timeout 1s
	expect "the stop was cancelled" has_state app deactivating
	expect_exit 0 on "$HOST" systemctl stop delay
	runs_on "$OTHER"
}

unclean_move() {
	run "$HOST" 0 'runs there' "${data[@]}" --stop-timeout 500ms
	start_holder delay flock /run/delay
	start_holder sitter env -C /srv/data
	run "$OTHER" 0 '"clean": *false' --quiet --json move data
	expect "the kills were not reported" grep -q 'not clean .*stop timeout.* not clean .*SIGKILL' "$LAB/out"
	expect_exit 0 on "$HOST" systemctl stop delay
	runs_on "$OTHER"
}

crash_behind_umbrella() {
	run "$HOST" 0 'runs there' setup service data --set restarts=0
	on "$HOST" systemctl kill -s KILL app
	runs_on "$OTHER"
}

removal() {
	local n
	run "$HOST" 107 'add --drop-mount' setup service data --mount '' --restart --force
	run "$HOST" 0 'app.service starts only while its data is mounted' setup --remove data --restart
	for n in 1 2; do
		expect_exit 1 on $n systemctl start app
		expect_output 'assert'
		expect_exit 0 on $n sh -ec 'mount -t tmpfs data /srv/data; systemctl start app; systemctl stop app'
	done
	run "$HOST" 107 'already contains data, which --copy never overwrites' "${data[@]}" --copy
}

LAB_MIB=64 hosts_begin --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
HOST=$OTHER OTHER=$((3 - HOST)) # The host with the data does not lead.
install_app 1
install_app 2
expect_exit 0 on "$HOST" systemctl enable --now app.socket suite
expect_exit 0 on "$OTHER" systemctl enable --now suite
create_data
original=$(describe_data) || lab_fail "the data is unreadable"
for step in related_units refusals interrupted_copy repetition broken_socket rejoin clean_move ${SLOW:+hung_takeover busy_filesystem} move_timeout \
	unclean_move crash_behind_umbrella removal; do
	$step
	say "$SECONDS s: $step"
done
