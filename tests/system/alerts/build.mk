# SPDX-License-Identifier: GPL-2.0-or-later
# What Prometheus makes of the alert rules, and of the dashboard's queries.

.PHONY: check-alerts check-fault-reporting check-fault-reporting-quick

check-alerts:
	@tests/lib/run alerts tests/system/alerts/alerts.sh

# Each fault against each place that tells of it; the table is in the log.
check-fault-reporting: all
	@tests/lib/run fault-reporting tests/system/alerts/fault-reporting.sh && cat $(B)/logs/fault-reporting/fault-reporting.log

check-fault-reporting-quick: all
	@RF_FAULTS="server_dead disk_fails daemon_dead" tests/lib/run fault-reporting tests/system/alerts/fault-reporting.sh
