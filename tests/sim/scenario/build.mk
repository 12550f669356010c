# SPDX-License-Identifier: GPL-2.0-or-later
# A scenario is a script that tests one statement of the protocol in the simulator.
#
#   make check-scenario           Run all scenarios.
#   make check-scenario-mutants   Check that each scenario fails if its rule is disabled.

$(eval $(call rf_program,rf-scenario,\
	tests/sim/scenario/commands.c \
	tests/sim/scenario/fence.c \
	tests/sim/scenario/expect.c \
	tests/sim/scenario/pattern.c \
	tests/sim/scenario/pool.c \
	tests/sim/scenario/record.c \
	tests/sim/scenario/run.c \
	tests/sim/scenario/tokens.c \
	tools/cli/lib/fence/node_stopped.c,librf-sim librf-core librf-format,libsodium))

.PHONY: check-scenario check-scenario-mutants
check-scenario: $(B)/bin/rf-scenario
	@tests/lib/run scenario tests/sim/scenario/scripts.sh

check-scenario-mutants:
	+@$(rf_make) VARIANT=mutant EXTRA_CFLAGS='-DRF_MUTANT=rf_mutant -Itests/sim/core' \
		build/mutant/bin/rf-scenario
	@$(call rf_record,scenario-mutants,^ok - .* kills ) build/mutant/bin/rf-scenario --kills tests/sim/scenario/*.txt
