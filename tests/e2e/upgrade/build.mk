# SPDX-License-Identifier: GPL-2.0-or-later
# Runs two releases in one cluster. FROM=COMMIT selects the earlier one (default: the first
# release).

.PHONY: check-upgrade
check-upgrade: all
	@tests/e2e/upgrade/rolling $(FROM)
