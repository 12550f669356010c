#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 240
# The package is upgraded on the leader while PostgreSQL commits: the same server, session and epoch.
. "$(dirname "$0")/../lib/database.sh"
. "$(dirname "$0")/../deb/units.sh"

hosts_install() {
	[ -n "${NEXT-}" ] || units_packages
	expect_exit 0 units_install
}

db_begin --heartbeat 200ms --suspect 1500ms --isolation 2s --lease 2s
db_client
db_unnoticed "the package upgraded" on_machine "$HOST" units_install next
expect "the new version runs" [ "$(on "$HOST" ringfence --json status | jq -r .daemon.release)" = "$NEXT" ]
hand_to "$OTHER"
db_commits_on "$OTHER"
must 30 "the new daemon stops what the old one started" status_says "$OTHER" 'service pg: stopped$'
db_check
say "upgrade: acknowledged=$DB_ACKNOWLEDGED missing=$DB_MISSING"
