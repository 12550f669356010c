#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 300
# Sets up PostgreSQL with Debian's unit and the commands of ringfence-services(7). The test
# restarts the daemons, fences the leader while the database hangs during its stop, cuts the
# power, and reboots each host. No acknowledged row may be lost.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/database.sh"

rests() {
	must 30 "the service has stopped on host $1" status_says "$1" 'service pg: stopped$'
	expect_exit 1 on "$1" findmnt "$DB_DIRECTORY"
	expect_exit 1 on "$1" pidof nbdfuse
	# The configuration test of a standby runs postgres on a temporary directory.
	expect_exit 1 on "$1" sh -c 'ps -C postgres -o unit:80= | grep -v ringfence-supervisor.service | grep [.]'
	no_address "$1"
}

no_address() {
	expect "host $1 still has the address" [ -z "$(on "$1" ip address show to "$DB_ADDRESS")" ]
}

# The database does not end, a process sits in the directory, another has a copy of the mount.
hung_stop() {
	local old=$HOST pid
	pid=$(db_pid)
	expect_exit 0 on "$old" systemd-run -u sitter -p Type=exec env -C "$DB_DIRECTORY" sleep infinity
	expect_exit 0 on "$old" systemd-run -u copy -p Type=notify -p NotifyAccess=all \
		unshare --mount sh -c 'systemd-notify --ready; exec sleep infinity'
	on "$old" kill -STOP "$pid"
	must 30 "a handover begins" on "$old" ringfence handover "$LAB_VOLUME" --timeout 0
	must 30 "status names the database" status_says "$old" "stopping: $DB_UNIT: .*process $pid"
	expect_exit 0 on "$OTHER" ringfence fence "$old" --wait
	db_commits_on "$OTHER"
	no_address "$old"
	expect_exit 0 on "$old" systemctl restart ringfenced
	must 5 "status names the database" status_says "$old" "stopping: $DB_UNIT: .*process $pid"
	# A start that replaces the stop job must not end the stop.
	on "$old" systemctl start --no-block "$DB_UNIT"
	on "$old" kill -CONT "$pid"
	must 40 "status names the mount" status_says "$old" 'stopping: .*namespace of [0-9]+ \(sleep\)'
	expect_exit 0 on "$old" systemctl is-failed sitter
	expect_exit 0 on "$old" systemctl stop copy
	rests "$old"
}

db_begin --heartbeat 200ms --suspect 1500ms --isolation 2s --lease 2s
db_client 5000
must 10 "status says that it runs" status_says "$HOST" 'service pg: running'
expect_exit 0 on "$OTHER" systemctl start "$DB_UNIT"
rests "$OTHER"
say "$SECONDS s: host $HOST commits"

db_unnoticed "the daemon restarted" on "$HOST" systemctl restart ringfenced
db_unnoticed "the daemon killed" on "$HOST" systemctl kill --kill-whom=main --signal=KILL ringfenced

hung_stop
say "$SECONDS s: a hung stop"

host_off "$HOST"
db_commits_on "$OTHER"
host_on "$OTHER"
rests "$OTHER"
say "$SECONDS s: a power failure"

for _ in 1 2; do
	must 30 "it has started" status_says "$HOST" 'service pg: running'
	on "$OTHER" sh -c 'truncate -s 0 /var/log/postgresql/*.log'
	host_reboot "$HOST"
	db_commits_on "$OTHER"
	expect_exit 0 on "$HOST" grep -r 'database system was shut down at' /var/log/postgresql
	rests "$OTHER"
	say "$SECONDS s: a reboot of host $OTHER, with a clean stop of the database"
done
db_check
say "database: acknowledged=$DB_ACKNOWLEDGED missing=$DB_MISSING"
