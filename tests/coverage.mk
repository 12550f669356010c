# SPDX-License-Identifier: GPL-2.0-or-later
# Measures with gcov which lines and branches of the core and the format code the fast tests
# reach.
#
#   make coverage                  Build in build/coverage, run the tests and print a table.
#   make coverage COVERAGE_SEEDS=1..2000
#
# build/coverage/never lists the branches that were never taken, as "FILE:LINE: source".

COVERAGE_SEEDS ?= 1..300
# The suite fails below these percentages of the lines and of the branches.
COVERAGE_THRESHOLDS := 93 87
COVERAGE_TESTS := crc32c geometry timing records record-validation wire claim core core-edge-cases nbd-quorum-write-check

ifeq ($(VARIANT),coverage)
# Only the core and the format code are instrumented. They are not optimized, so that each
# branch corresponds to a branch in the source.
$(B)/obj/daemon/core/%.o $(B)/obj/daemon/lib/format/%.o: CFLAGS += --coverage -O0
LDFLAGS += --coverage

.PHONY: coverage-run
coverage-run: $(patsubst %,$(B)/tests/%,$(COVERAGE_TESTS)) $(B)/bin/rf-sim $(B)/bin/rf-scenario
	@tests/lib/coverage $(B) $(COVERAGE_SEEDS) $(COVERAGE_THRESHOLDS) $(COVERAGE_TESTS)
endif

.PHONY: coverage
coverage:
	+@$(MAKE) --no-print-directory VARIANT=coverage CC=gcc SAN= coverage-run
