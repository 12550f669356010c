#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Release 0.2.0 sets up PostgreSQL. A repeated `ringfence setup service` must then update the
# units without affecting the database, and the updated units must stop and move it.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/database.sh"
# shellcheck source=tests/e2e/upgrade/old.sh
. "$LAB_ROOT/tests/e2e/upgrade/old.sh" eb9f9b1f

# The commands use the old program while it exists in /usr/sbin.
hosts_install() {
	hosts_install_tree
	cp "$old/build/bin/ringfence" "$MACHINE/usr/sbin/"
}

setup="ringfence setup service pg --mount $DB_DIRECTORY --unit $DB_UNIT --address $DB_ADDRESS/24"

db_setup() {
	expect_exit 0 on "$OTHER" sh -ec "$setup"
	expect_exit 0 on "$HOST" sh -ec "$setup; systemctl start ringfence-vol0-device
		mkfs.ext4 -q -d $DB_DIRECTORY /dev/ringfence/vol0/1; systemctl start ringfence-pg.target"
}

starts_address_after() {
	on "$HOST" systemctl show -P After ringfence-pg-address | grep -q "ringfence-$1.service"
}

build_old
db_begin
db_client
expect "the units are not those of the old release" starts_address_after pg-mount
must 60 "the service is protected" on "$HOST" /usr/bin/ringfence status --check
expect_exit 0 on "$HOST" /usr/bin/ringfence --json move pg
expect "the old units did not stop cleanly" grep -q '"clean": *true' "$LAB/out"
db_commits_on "$OTHER"
must 30 "it has started" status_says "$HOST" 'service pg: running'
before=$(db_facts)
for n in 1 2; do
	expect_exit 0 on $n sh -ec "rm /usr/sbin/ringfence; $setup"
done
expect "the units were not updated" starts_address_after vol0-device
db_commits_on "$HOST"
expect "$before before, $(db_facts) now" [ "$(db_facts)" = "$before" ]
for n in "$OTHER" "$HOST"; do
	hand_to "$n"
	db_commits_on "$n"
	must 30 "the service stops on the other host" status_says "$OTHER" 'service pg: stopped$'
done
db_check
