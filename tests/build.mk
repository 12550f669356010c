# SPDX-License-Identifier: GPL-2.0-or-later
# Defines the entry points, which run the suites that tests/suites assigns to them. The fragment in
# the directory of a suite defines its target. See README.md.

# QUICK=1 selects the short form of a suite. A suite without a short form ignores it.
ifneq ($(filter-out 0 1,$(QUICK)),)
$(error QUICK=$(QUICK) is invalid. Use QUICK=1 or QUICK=0)
endif
rf_quick := $(filter 1,$(QUICK))
# $(call rf_record,NAME,REGEX) prefixes a command that writes no results itself. See tests/lib/record.
rf_record = tests/lib/record $(1) '$(2)'
# $(call rf_simulate,NAME,PROGRAM,SEEDS) runs that many seeds of a simulator, or 5 % of them in the short form.
rf_simulate = $(call rf_record,$(1),: seeds=[1-9].* violations=0) $(B)/bin/$(2) \
	--seeds 1..$$(($(3) / $(if $(rf_quick),20,1))) --jobs 2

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

.PHONY: check check-release list-suites

# A skipped test does not qualify a release. check-integrity injects faults for MINUTES into each group of fences.
check-release: RF_STRICT = 1
check-release: export MINUTES = 2
check-release: export PAIRS_EACH = 8
check-release: export PAIRS_DRAW = 16

# Everything is built first, because compiling would disturb the suites that depend on the clock.
# A test that does not build fails in its own suite.
check check-release:
	+@$(rf_make) all
	+@$(rf_make) -k tests $(if $(filter ci release,$(call rf_selection,$@)),$(CHECK_BUILDS)) || :
	$(rf_with_make) tests/lib/run-suites $(if $(rf_quick),--quick) $(if $(RF_STRICT),--strict) \
		$(if $(filter release,$(call rf_selection,$@)),--report) $(call rf_selection,$@)

list-suites:
	@tests/lib/run-suites --list
