# SPDX-License-Identifier: GPL-2.0-or-later
# Assigns each test suite to the entry point that runs it. The fragment in the directory of a
# suite defines its target. `make lint` fails if a check-* target is missing from these lists.
#
# SUITES="a b" makes an entry point run only those suites, for example to repeat the failed ones.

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

# `make check-fast` runs the suites that need no daemon.
FAST_SUITES := check-unit check-scenario check-sim-short check-integrity-checker

# `make check` takes at most 10 minutes on two cores, and needs no cluster manager, database or
# VM.
CHECK_SUITES := $(FAST_SUITES) check-compat check-e2e check-permissions check-install lint

# `make check-system` uses real packages, service managers and VMs. These suites mostly wait, so
# the long simulations run at the same time.
SYSTEM_SUITES := check-fuzz check-no-io-uring check-agents check-alerts check-fault-reporting-quick check-deb \
	check-services check-admin-quick check-manual check-vm-quick check-pool-quick check-arrays-quick check-integrity \
	check-pool-pairs-quick check-scenario-mutants check-sim check-sim-daemon check-sim-reservation check-model

# `make check-long` runs all remaining suites.
LONG_SUITES := check-admin check-change check-upgrade check-fault-reporting demo-db demo-san check-rpm check-firewall \
	check-container check-services-upgrade check-services-stock check-services-examples check-services-vm \
	check-services-zfs check-vm check-san check-multi-lun check-stale-writes check-nvme check-oldest-kernel \
	demo-pool check-pool-packages check-incus check-integrity-pool check-pool-pairs check-arrays \
	check-vm-debug check-debian-stable torture torture-e2e torture-operations soak \
	check-mutants check-mutants-e2e check-cross-arch coverage check-model-change check-model-full

# Each of these targets runs a part of another suite.
PARTIAL_SUITES := check-san-quick check-vm-secure-boot

# These suites do not depend on the clock. They use the processor time that the others leave.
IDLE_SUITES := lint check-scenario-mutants check-sim check-sim-daemon check-sim-reservation check-model \
	check-mutants check-cross-arch coverage check-model-change check-model-full

# $(call rf_run_suites,LIST) runs the suites in LIST, or those in SUITES if that is set.
rf_run_suites = $(rf_with_make) RF_IDLE_SUITES='$(IDLE_SUITES)' tests/lib/run-suites $(or $(SUITES),$(1))

.PHONY: check check-fast check-system check-long list-suites

# Everything is built first, because compiling would disturb the suites that depend on the clock.
# A test that does not build fails in its own suite.
check check-fast: rf_prebuild = tests
check-system check-long: rf_prebuild = tests $(CHECK_BUILDS)
check-fast: rf_suites = $(FAST_SUITES)
check: rf_suites = $(CHECK_SUITES)
check-system: rf_suites = $(SYSTEM_SUITES)
check-long: rf_suites = $(LONG_SUITES)

# MINUTES is the duration of each torture and soak test. The command line can override it.
check-long: export MINUTES = 2

check check-fast check-system check-long:
	+@$(rf_make) all
	+@$(rf_make) -k $(rf_prebuild) || :
	$(call rf_run_suites,$(rf_suites))

list-suites:
	@printf '%s: %s\n' check '$(CHECK_SUITES)' check-system '$(SYSTEM_SUITES)' \
		check-long '$(LONG_SUITES)' partial '$(PARTIAL_SUITES)'
