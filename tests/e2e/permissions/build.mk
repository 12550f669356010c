# SPDX-License-Identifier: GPL-2.0-or-later
# Verifies the permission table of ringfence-security(7) by running commands as each kind of
# user.

.PHONY: check-permissions

check-permissions: test-programs
	@tests/lint/permissions
	@tests/lib/run permissions tests/e2e/permissions/security-table.sh
