# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture sets up PostgreSQL on the hosts of service-hosts.sh with the commands of
# ringfence-services(7), and provides a client that commits rows. Source it after lab.sh.
#
#   db_begin [FORMAT-OPTION...]        Start the database on HOST. DB_QUICK=1 applies the
#                                      page's settings for a faster start.
#   db_client [TIMEOUT_MS [PAUSE_MS]]  Start the client. Call this only once.
#   db_commits_on N                    Wait for a new row from host N, and set HOST to N.
#   db_pid                             Print the process ID of the server on HOST.
#   db_sessions_lost                   Print how often the client had to reconnect.
#   db_unnoticed DESCRIPTION COMMAND...
#                                      Check that COMMAND replaces the daemon on HOST without
#                                      affecting the database.
#   db_check                           Stop the client. Fail if an acknowledged row is missing.
. "$LAB_ROOT/tests/lib/service-hosts.sh"

DB_ADDRESS=192.0.2.20
DB_DIRECTORY=/var/lib/postgresql
DB_VERSION=$(printf '%s\n' /usr/lib/postgresql/*/bin/postgres | cut -d / -f 5 | sort -n | tail -n 1)
# shellcheck disable=SC2034 # for the scripts
DB_UNIT=postgresql@$DB_VERSION-main.service
DB_BIN=/usr/lib/postgresql/$DB_VERSION/bin
# shellcheck disable=SC2034 # for example_text
EXAMPLE_EDIT="s/\b15\b/$DB_VERSION/g"

db_sql() {
	on_client "$DB_BIN/psql" -XAtq "host=$DB_ADDRESS port=5432 user=postgres tcp_user_timeout=5000 keepalives_idle=2 dbname=postgres connect_timeout=5" -c "$1"
}

# Replace any databases copied from this system with the default cluster of a fresh
# installation. The name of the host is set outside of the files that must match.
db_fresh() {
	expect_exit 0 on "$1" sh -ec "rm -rf /etc/postgresql/* /var/lib/postgresql/*
		pg_createcluster $DB_VERSION main -o ssl=off -o 'listen_addresses=*' -- --no-sync
		echo \"cluster_name = '$1'\" >/etc/postgresql-host.conf
		echo \"include '/etc/postgresql-host.conf'\" >>/etc/postgresql/$DB_VERSION/main/postgresql.conf
		systemctl daemon-reload
		echo 'host all postgres 192.0.2.100/32 trust' >>/etc/postgresql/$DB_VERSION/main/pg_hba.conf"
}

# The configuration lists no hosts, so each host runs the command. The hosts share a kernel, which
# cannot mount an XFS filesystem while a hung host still has it.
db_setup() {
	EXAMPLE_EDIT='s/xfs/ext4/; s/--copy/--replace-local/' example "$OTHER" postgresql
	EXAMPLE_EDIT='s/xfs/ext4/' example "$HOST" postgresql
}

db_begin() {
	local n
	lab_needs "$DB_BIN/postgres" pg_createcluster
	hosts_begin "$@"
	for n in 1 2; do
		db_fresh $n
		[ -z "${DB_QUICK-}" ] || example $n pg-quick
	done
	must 30 "a host leads" hosts_led
	db_setup
	expect_exit 0 db_sql 'create table rows (number bigint primary key)'
}

db_client() {
	ip netns exec "$LAB_TAG-b" "$LAB_ROOT/tests/lib/commit-rows" $DB_ADDRESS "${1:-2000}" "${2:-10}" >"$LAB/rows" &
	DB_CLIENT=$!
	LAB_PIDS+=("$DB_CLIENT")
	db_commits_on "$HOST"
}

# db_row_since N UNIX_US: succeed if host N committed the last row after that time.
db_row_since() {
	local word host at
	read -r word _ host at < <(tail -n 1 "$LAB/rows")
	[ "$word $host" = "row $1" ] && [ "$at" -gt "$2" ]
}

db_commits_on() {
	must 40 "host $1 commits rows" db_row_since "$1" "${EPOCHREALTIME//[!0-9]/}"
	# shellcheck disable=SC2034 # for the scripts
	HOST=$1 OTHER=$((3 - $1))
}

db_pid() {
	on "$HOST" head -n 1 "$DB_DIRECTORY/$DB_VERSION/main/postmaster.pid"
}

db_sessions_lost() {
	grep -c ^lost "$LAB/rows"
}

db_facts() {
	say "server $(db_pid), $(db_sessions_lost) sessions lost," \
		"epoch $(on "$HOST" ringfence --json status | jq '.volumes[0].epoch')"
}

# db_daemon_after PID: print the process ID of the daemon on HOST. Succeed if it differs from
# PID and the daemon leads.
db_daemon_after() {
	on "$HOST" ringfence --json status | jq -en "input | .daemon.pid | select(. != $1)" &&
		on "$HOST" ringfence -q is-leader "$LAB_VOLUME"
}

db_unnoticed() {
	local before daemon
	before=$(db_facts) daemon=$(db_daemon_after 0)
	expect_exit 0 "${@:2}"
	must 20 "$1: a new daemon leads" db_daemon_after "$daemon"
	db_commits_on "$HOST"
	expect "$1: $before before, $(db_facts) now" [ "$(db_facts)" = "$before" ]
	say "$1: still $before"
}

# Set DB_ACKNOWLEDGED to the number of rows acknowledged so far, and DB_MISSING to the number of
# those that the database lacks.
db_count() {
	awk '$1 == "row" && NF == 4 { print $2 }' "$LAB/rows" | sort >"$LAB/acknowledged"
	expect_exit 0 db_sql 'select number from rows'
	DB_ACKNOWLEDGED=$(wc -l <"$LAB/acknowledged")
	DB_MISSING=$(sort "$LAB/out" | comm -13 - "$LAB/acknowledged" | wc -l)
}

db_check() {
	lab_stop_process "$DB_CLIENT"
	db_count
	expect "no row was acknowledged" [ "$DB_ACKNOWLEDGED" -gt 0 ]
	expect "$DB_MISSING of $DB_ACKNOWLEDGED acknowledged rows are missing" [ "$DB_MISSING" = 0 ]
}
