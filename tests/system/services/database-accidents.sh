#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 300
# Stops PostgreSQL in unusual ways while a client commits rows. The server runs behind Debian's umbrella unit, so the
# file of the service does not name it. Each stop must be clean, and no acknowledged row may be lost.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/database.sh"

start_after_unmount() {
	on_leader "systemctl stop postgresql $DB_UNIT; umount $DB_DIRECTORY"
	must 30 "the guard closes" on "$HOST" test ! -e /run/ringfence-services/pg/ready
	on_leader "systemctl restart ringfence-supervisor"
	never 3 "the filesystem was mounted behind the administrator's back" on "$HOST" mountpoint $DB_DIRECTORY
	on_leader 'systemctl start postgresql'
}

stop_of_target() {
	on_leader "systemctl stop ringfence-pg.target; mountpoint $DB_DIRECTORY && exit 1; systemctl start ringfence-pg.target"
}

removal_without_supervisor() {
	on_leader 'systemctl stop ringfence-supervisor; mv /etc/ringfence/services/pg.conf /run; rm /var/lib/ringfence/services/pg.conf
		systemctl start ringfence-supervisor'
	must 60 "the service is removed" on "$HOST" test ! -e /run/ringfence-services/pg
	expect_exit 1 on "$HOST" findmnt $DB_DIRECTORY
	on_leader 'mv /run/pg.conf /etc/ringfence/services'
}

db_begin
db_client 5000
for step in start_after_unmount stop_of_target removal_without_supervisor; do
	must 60 "the target is active" on "$HOST" systemctl is-active ringfence-pg.target
	on_leader 'truncate -s 0 /var/log/postgresql/*.log'
	$step
	must 60 "the database starts after a clean stop" on "$HOST" grep -r 'database system was shut down at' /var/log/postgresql
	db_commits_on "$HOST"
	say "$SECONDS s: $step"
done
db_check
