# SPDX-License-Identifier: GPL-2.0-or-later
# What Prometheus makes of the alert rules, and of the dashboard's queries.

.PHONY: check-alerts check-told check-told-quick

check-alerts:
	@tests/lib/run alerts tests/system/alerts/alerts.sh

# Each fault against each place that tells of it; the table is in the log.
check-told: all
	@tests/lib/run told tests/system/alerts/told.sh && cat $(B)/logs/told/told.log

check-told-quick: all
	@RF_TOLD="server_dead disk_fails daemon_dead" tests/lib/run told tests/system/alerts/told.sh
