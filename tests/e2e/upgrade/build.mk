# SPDX-License-Identifier: GPL-2.0-or-later
# Runs two releases in one cluster. FROM="COMMIT..." selects the earlier ones (default: all releases).

.PHONY: check-upgrade
check-upgrade: test-programs
	@set -e; for commit in $(or $(FROM),84ea05c e8c4210 eb9f9b1f d8f23de2 0bb833ae); do tests/e2e/upgrade/rolling $$commit; done
	@tests/e2e/upgrade/pool
	@tests/e2e/upgrade/pool-renewals
	@tests/e2e/upgrade/server
