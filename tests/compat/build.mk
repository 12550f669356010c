# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that this build is compatible with the stored releases. See README.md.

.PHONY: check-compat
check-compat: test-programs
	@CC='$(CC) $(SANFLAGS)' tests/lib/run compat tests/compat/released-interfaces tests/compat/detects-regressions
