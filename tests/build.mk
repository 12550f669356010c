# SPDX-License-Identifier: GPL-2.0-or-later
# Defines the entry points, which run the suites that tests/suites assigns to them. The fragment in
# the directory of a suite defines its target. See README.md.

# SUITE-quick is the part of a long suite that CI runs. Both can share a recipe, which uses these functions.
rf_is_quick = $(filter %-quick,$@)
rf_seeds = --seeds 1..$$(($(1) / $(if $(rf_is_quick),20,1))) --jobs 2

include tests/lint/build.mk
include tests/unit/build.mk
include tests/unit/nbdkit/build.mk
include tests/sim/core/build.mk
include tests/sim/scenario/build.mk
include tests/sim/daemon/build.mk
include tests/sim/reservation/build.mk
include tests/model/build.mk
include tests/fuzz/build.mk
include tests/e2e/build.mk
include tests/e2e/cli.mk
include tests/e2e/change/build.mk
include tests/e2e/permissions/build.mk
include tests/e2e/upgrade/build.mk
include tests/compat/build.mk
include tests/vm/build.mk
include tests/system/agents/build.mk
include tests/system/alerts/build.mk
include tests/system/admin/build.mk
include tests/system/arch/build.mk
include tests/system/deb/build.mk
include tests/system/hosts/build.mk
include tests/system/integrity/build.mk
include tests/system/manual/build.mk
include tests/system/pairs/build.mk
include tests/system/san/build.mk
include tests/system/services/build.mk
include tests/bench/build.mk
include tests/bench/soak/build.mk
include tests/coverage.mk

.PHONY: check check-fast check-system check-long check-release list-suites

# Everything is built first, because compiling would disturb the suites that depend on the clock.
# A test that does not build fails in its own suite.
check check-fast: rf_prebuild = tests
check-system check-long check-release: rf_prebuild = tests $(CHECK_BUILDS)
check-release: rf_options = --resume

# MINUTES is the duration of each torture and soak test. The command line can override it.
check-long check-release: export MINUTES = 2

check check-fast check-system check-long check-release:
	+@$(rf_make) all
	+@$(rf_make) -k $(rf_prebuild) || :
	$(rf_with_make) tests/lib/run-suites $(rf_options) $(if $(RF_STRICT),--strict) $(or $(SUITES),$@)

list-suites:
	@tests/lib/run-suites --list
