# SPDX-License-Identifier: GPL-2.0-or-later
# Who may do what, tried as each of them: the table of ringfence-security(7).

.PHONY: check-permissions

check-permissions: all
	@tests/lint/permissions
	@tests/lib/run permissions tests/e2e/permissions/security-table.sh
