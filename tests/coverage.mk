# SPDX-License-Identifier: GPL-2.0-or-later
# Measures with gcov which lines and branches of the whole product the unit tests, the scenarios and
# the simulators of the core and of the reservation driver reach. tests/coverage-thresholds has the
# least percentages for each part.
#
#   make coverage                  Build in build/coverage, run the tests and print a table.
#   make coverage COVERAGE_SEEDS=1..2000
#
# build/coverage/files has the figures of each file. build/coverage/never lists the lines and branches
# that no test has reached, as "FILE:LINE: source".

COVERAGE_SEEDS ?= 1..300

ifeq ($(VARIANT),coverage)
# The product is not optimized, so that each branch corresponds to a branch in the source.
$(B)/obj/daemon/%.o $(B)/obj/fence/%.o $(B)/obj/tools/%.o: CFLAGS += --coverage -O0 -g0 -U_FORTIFY_SOURCE -Wno-error
$(B)/obj/tests/%.o: CFLAGS += -O1 -g0 -Wno-error
LDFLAGS += --coverage

# A simulator writes its counters only if it runs a single job. 70 volumes do not fit into one heartbeat message.
.PHONY: coverage-run
coverage-run: all $(UNIT_TESTS:%=$(B)/tests/%) $(addprefix $(B)/bin/,rf-sim rf-scenario rf-sim-reservation)
	@find $(B)/obj -name '*.gcda' -delete
	@RF_SIDE_BY_SIDE=2 RF_LIMIT_FACTOR=4 tests/lib/run coverage $(filter $(B)/tests/%,$^) tests/sim/scenario/scripts.sh
	@$(B)/bin/rf-sim --jobs 1 --seeds $(COVERAGE_SEEDS)
	@$(B)/bin/rf-sim --jobs 1 --seeds 1..2 --volumes 70
	@for kind in '' --pool; do $(B)/bin/rf-sim-reservation --jobs 1 --seeds $(COVERAGE_SEEDS) $$kind || exit; done
	@$(call rf_record,thresholds,^total ) tests/lib/coverage $(B)
endif

.PHONY: coverage
coverage:
	+@$(rf_make) VARIANT=coverage CC=gcc SAN= coverage-run
