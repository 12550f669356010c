#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
#
# Checks stop, start and restart with real supervisors. A database that is stopped for a restore must
# never start, whatever happens to the hosts, while another service of its volume keeps failing over.
LAB_NAME=services-stopped
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$LAB_ROOT/tests/lib/service-hosts.sh"

DB=(setup service db --mkfs ext4 --mount /srv/db --address 192.0.2.20/24 --unit db --local)

# as USER N ARGUMENT...: run ringfence on host N as sudo would.
as() {
	on "$2" env "SUDO_USER=$1" ringfence "${@:3}"
}

count_starts() {
	grep -c "^$1 " "$LAB/starts"
}

runs_web() {
	for HOST in "$@"; do
		OTHER=$((3 - HOST))
		on "$HOST" systemctl -q is-active web && return
	done
	return 1
}

is_ready() {
	local n
	runs_web 1 2 || return
	for n in 1 2; do
		status_says $n "^$1.* Protected: machine$OTHER can take over" || return
	done
}

# expect_stopped: wait until both hosts are ready and show the stop. Nothing may have started db.
expect_stopped() {
	wait_until 60 is_ready 'db was stopped by ann .*restore' || lab_fail "the status is wrong: $(cat "$LAB/status")"
	expect_exit 0 on "$OTHER" ringfence status --check
	expect "db has started: $(cat "$LAB/starts")" [ "$(count_starts db)" = "$STARTS" ]
	expect_exit 3 on "$HOST" systemctl is-active db
}

history_is() {
	on "$HOST" ringfence --json history >"$LAB/history"
	json_true ".volumes[0] | $1" "$LAB/history" >/dev/null
}

expect_history() {
	wait_until 10 history_is "$1" || lab_fail "the history lacks $1: $(on "$HOST" ringfence history)"
}

LAB_MIB=64 hosts_begin
LAB_POLL_S=0.2
: >"$LAB/starts"
for n in $OTHER $HOST; do
	for unit in db web; do
		printf '[Service]\nExecStartPre=sh -ec "[ ! -f /run/broken ]; echo %s %s >>/mnt/lab/starts"\nExecStart=sleep infinity\n' $unit "$n" |
			on "$n" sh -c "cat >/lib/systemd/system/$unit.service"
	done
	expect_exit 0 on "$n" ringfence "${DB[@]}"
	expect_exit 0 on "$n" ringfence setup service web --unit web --local
done
expect_exit 0 on "$HOST" ringfence start web
wait_until 60 is_ready 'db runs' || lab_fail "db does not run: $(cat "$LAB/status")"

say "A restart from the standby restarts one service, on the same host."
STARTS=$(count_starts db) web_starts=$(count_starts web)
expect_exit 0 as bob "$OTHER" restart db
expect_output "^db runs on machine$HOST\.$"
expect "db has started once" [ "$(count_starts db)" = $((++STARTS)) ]
expect_history '.events[-1] | .service == "db" and .state == "running" and .user == "bob" and .outage_ms != null'
expect_exit 0 as bob "$OTHER" --json start db
expect "the start of a running service changes nothing" json_true '.changed == false' "$LAB/out"

say "A stop leaves the filesystem to the restore, and removes the address."
expect_exit 0 as ann "$OTHER" stop db --reason restore
expect_exit 3 on "$HOST" systemctl is-active db
on_leader 'mountpoint /srv/db; echo restored >/srv/db/file; sync; ! ip address | grep 192.0.2.20'
expect_stopped
expect "web was left alone" [ "$(count_starts web)" = "$web_starts" ]

say "Neither a playbook nor a restart of a program starts it."
expect_exit 0 as eve "$HOST" --json stop db
expect "a repeated stop changes nothing" json_true '.changed == false' "$LAB/out"
expect_exit 1 as eve "$OTHER" restart db
for n in 1 2; do
	expect_exit 0 on $n ringfence "${DB[@]}"
	expect_exit 0 on $n systemctl restart db ringfenced ringfence-supervisor
done
expect_stopped

say "It stays stopped through a move, a power failure, an outage of the LAN and reboots."
expect_exit 0 as bob "$OTHER" move db
expect_stopped
expect_history '.leaderships[-1].user == "bob"'
expect_exit 0 on "$HOST" grep restored /srv/db/file
dead=$HOST
host_off "$dead"
must 60 "web fails over" runs_web "$OTHER"
host_on "$dead"
expect_stopped
expect_history '[.events[] | select(.service == "web" and .state == "running")][-1] | .user == null and .outage_ms > 0'
cut=$HOST
ip -n "$LAB_TAG-b" link set "p$cut" down
must 60 "web leaves the host without a LAN" runs_web "$OTHER"
ip -n "$LAB_TAG-b" link set "p$cut" up
expect_stopped
host_reboot "$HOST"
expect_stopped
host_off 1
host_off 2
host_on 1
host_on 2
expect_stopped

say "The filesystem can be unmounted too, even from a shell that is in it."
expect_exit 0 on "$HOST" env -C /srv/db SUDO_USER=ann ringfence stop db --unmount
expect_exit 32 on "$HOST" mountpoint /srv/db
expect_stopped

say "A start that fails says why, and a later one succeeds."
for n in 1 2; do
	on $n touch /run/broken
done
expect_exit 1 as bob "$OTHER" start db
expect_output 'db failed to start on machine.*db.service'
for n in 1 2; do
	on $n rm /run/broken
done
expect_exit 0 as bob 1 start db
runs_web 1 2
on_leader 'systemctl is-active db; grep restored /srv/db/file'
expect_history '[.events[] | select(.service == "db")] | any(.state == "failed") and (.[-1] | .state == "running" and .outage_ms > 0)'

say "The name of the volume stands for all of its services."
expect_exit 0 as ann "$OTHER" stop "$LAB_VOLUME"
expect_exit 3 on "$HOST" systemctl is-active db web
expect_exit 0 as ann "$OTHER" start "$LAB_VOLUME"
on_leader 'systemctl is-active db; systemctl is-active web'
on "$HOST" ringfence history
