# SPDX-License-Identifier: GPL-2.0-or-later
# Scenarios: sentences of the protocol as scripts, in the simulator's world.
#
#   make check-scenario           all of them
#   make check-scenario-mutants   each must fail when the rule that it names is gone

$(eval $(call rf_program,rf-scenario,\
	tests/sim/scenario/commands.c \
	tests/sim/scenario/fence.c \
	tests/sim/scenario/expect.c \
	tests/sim/scenario/pattern.c \
	tests/sim/scenario/record.c \
	tests/sim/scenario/run.c \
	tests/sim/scenario/tokens.c \
	tools/cli/fence/node_stopped.c,librf-sim librf-core librf-format,libsodium))

.PHONY: check-scenario check-scenario-mutants
check-scenario: $(B)/bin/rf-scenario
	@tests/lib/run scenario tests/sim/scenario/scripts.sh

check-scenario-mutants:
	+@$(rf_make) VARIANT=mutant EXTRA_CFLAGS='-DRF_MUTANT=rf_mutant -Itests/sim/core' \
		build/mutant/bin/rf-scenario
	@build/mutant/bin/rf-scenario --kills tests/sim/scenario/*.txt
