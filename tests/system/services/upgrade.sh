#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 900
# The packages of the latest release set up PostgreSQL, which then commits rows all the time. The hosts
# are upgraded one by one, and the database must not notice. Moves and failovers must work between the
# releases, and after the conversion of the service. No acknowledged row may be lost.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/database.sh"
. "$(dirname "$0")/../deb/units.sh"
# shellcheck source=tests/e2e/upgrade/mixed.sh
. "$LAB_ROOT/tests/e2e/upgrade/mixed.sh"

hosts_install() {
	if [ -z "${NEXT-}" ]; then
		units_packages
		mkdir "$LAB/release"
		cp "$old"/build/deb/*.deb "$LAB/release/"
	fi
	expect_exit 0 units_install release
}

setup="ringfence setup service pg --mkfs ext4 --mount $DB_DIRECTORY --address $DB_ADDRESS/24 --unit postgresql"

db_setup() {
	expect_exit 0 on "$OTHER" sh -c "$setup --replace-local"
	expect_exit 0 on "$HOST" sh -c "$setup --copy"
}

runs_next_version() {
	on "$1" ringfence --json status | json_true ".daemon.release == \"$NEXT\""
}

is_converted() {
	on "$1" sh -c 'test -e /etc/ringfence/services/pg.conf && ! test -e /etc/ringfence/services/pg -o -e /etc/ringfence/steps'
}

# install_next N: upgrade the packages of host N, and wait for the conversion.
install_next() {
	on_machine "$1" units_install next && wait_until 60 is_converted "$1"
}

has_stopped() {
	on "$1" sh -c "! test -e /dev/ringfence/$LAB_VOLUME && ! pgrep -x postgres"
}

await_protection() {
	must 90 "the service is protected on host $HOST" on "$HOST" ringfence status --check
}

# unnoticed COMMAND...: check that COMMAND does not affect the database.
unnoticed() {
	local before
	before=$(db_facts)
	expect_exit 0 "$@"
	db_commits_on "$HOST"
	expect "$*: $before before, $(db_facts) now" [ "$(db_facts)" = "$before" ]
}

move() {
	await_protection
	expect_exit 0 on "$HOST" ringfence --json move pg
	expect_output '"clean": *true'
	db_commits_on "$OTHER"
	must 30 "the service stops on the other host" has_stopped "$OTHER"
	say "$SECONDS s: moved to host $HOST"
}

fail_over() {
	await_protection
	host_off "$HOST"
	db_commits_on "$OTHER"
	host_on "$OTHER"
	say "$SECONDS s: failed over to host $HOST"
}

build_old deb
LAB_PLUGIN=$old_plugin db_begin --lease 10s --in-flight 10s --suspect 3s --isolation 6s
db_client

# ---- the new files are unpacked, but the old daemon still runs and must take over with them ----

expect_exit 0 on "$OTHER" sh -c 'dpkg --unpack /mnt/lab/next/ringfence_*.deb'
fail_over
must 90 "the service is protected" on "$OTHER" ringfence status --check
expect_exit 0 on "$HOST" ringfence resign "$LAB_VOLUME"
db_commits_on "$OTHER"

# ---- the standby is upgraded ----

await_protection
unnoticed install_next "$OTHER"
must 30 "the standby runs the new version" runs_next_version "$OTHER"
move
move
fail_over
fail_over

# ---- the leader is upgraded, and keeps the fencer, the mount and the address of the release ----

await_protection
db_unnoticed "the package upgraded" install_next "$HOST"
expect "the leader runs the new version" runs_next_version "$HOST"
# Release 0.4.0 has recorded the IDs only on the host with the data.
expect_exit 0 diff -I '^id = ' <(on 1 ringfence service show pg) <(on 2 ringfence service show pg)
db_unnoticed "a quick watchdog" on "$HOST" bash -ec "$("$LAB_ROOT/tests/system/manual/example" "$LAB_ROOT/man/ringfenced.8.md" watchdog)"
db_unnoticed "the daemon hangs" on "$HOST" systemctl kill --kill-who=main --signal=STOP ringfenced
expect "the watchdog ended it" on "$HOST" journalctl --quiet --unit ringfenced --grep 'Watchdog timeout'
move
fail_over

# ---- the command that created the service still works ----

await_protection
for n in "$OTHER" "$HOST"; do
	unnoticed on "$n" sh -c "$setup"
done
move
fail_over
db_check
say "upgrade: from=$commit acknowledged=$DB_ACKNOWLEDGED missing=$DB_MISSING"
