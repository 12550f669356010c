# SPDX-License-Identifier: GPL-2.0-or-later
# Releases side by side in one cluster. FROM= an earlier one than the first.

.PHONY: check-upgrade
check-upgrade: all
	@tests/e2e/upgrade/rolling $(FROM)
