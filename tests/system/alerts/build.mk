# SPDX-License-Identifier: GPL-2.0-or-later
# Tests of the alert rules and the dashboard queries with Prometheus.

.PHONY: check-alerts check-fault-reporting

check-alerts:
	@RF_LIMIT_FACTOR=4 tests/lib/run alerts tests/system/alerts/alerts.sh

# Checks that every output reports each fault, and prints the table of delays from the log.
check-fault-reporting: test-programs
	@$(if $(rf_quick),RF_FAULTS="server_dead disk_fails daemon_dead") \
		tests/lib/run fault-reporting tests/system/alerts/fault-reporting.sh
	@cat $(B)/logs/fault-reporting/fault-reporting.log
