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

# The examples of the page use the old program while it exists in /usr/sbin.
hosts_install() {
	hosts_install_tree
	cp "$old/build/bin/ringfence" "$MACHINE/usr/sbin/"
}

starts_address_after() {
	on "$HOST" systemctl show -P After ringfence-pg-address | grep -q "ringfence-$1.service"
}

build_old
db_begin
db_client
expect "the units are not those of the old release" starts_address_after pg-mount
before=$(db_facts)
setup=$(example_text pg-hosts | sed -n '/^ringfence setup/,/[^\\]$/p')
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
