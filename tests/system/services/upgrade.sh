#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 240
# Upgrades the package on the leader while PostgreSQL commits rows, and then makes the daemon
# hang until systemd restarts it. The database process, the client session and the epoch must
# remain the same.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/database.sh"
. "$(dirname "$0")/../deb/units.sh"

hosts_install() {
	[ -n "${NEXT-}" ] || units_packages
	expect_exit 0 units_install
}

LAB_PROFILE=san db_begin
db_client
db_unnoticed "the package upgraded" on_machine "$HOST" units_install next
expect "the new version runs" [ "$(on "$HOST" ringfence --json status | jq -r .daemon.release)" = "$NEXT" ]
db_unnoticed "a quick watchdog" on "$HOST" bash -ec "$("$LAB_ROOT/tests/system/manual/example" "$LAB_ROOT/man/ringfenced.8.md" watchdog)"
db_unnoticed "the daemon hangs" on "$HOST" systemctl kill --kill-who=main --signal=STOP ringfenced
expect "the watchdog ended it" on "$HOST" journalctl --quiet --unit ringfenced --grep 'Watchdog timeout'
hand_to "$OTHER"
db_commits_on "$OTHER"
must 30 "the new daemon stops what the old one started" status_says "$OTHER" 'service pg: stopped$'
db_check
say "upgrade: acknowledged=$DB_ACKNOWLEDGED missing=$DB_MISSING"
