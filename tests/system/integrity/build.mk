# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the black-box test of data integrity. See ringfence-hacking(7).
#
#   make check-integrity                  Inject each fault once for each fence.
#   make check-integrity QUICK=1          Test only the fence `expiry`, and the supervised services.
#   make check-integrity MINUTES=30       Test each of two groups of fences for half an hour,
#                                         and then a pool for as long.
#   make check-integrity FENCE="gate expiry" SEED=7
#   make check-integrity TREE=../old      Test the programs and module of another built tree.
#   make check-integrity-pool             Test a pool of three hosts with all its faults.
#   make check-integrity-checker          Run the unit tests of the checker.

$(eval $(call rf_program,rf-load,tests/system/integrity/load.c,,))
$(eval $(call rf_program,rf-pool-load,tests/system/integrity/pool_load.c,librf-format,))

# Other fragments give MINUTES a default for their own targets.
integrity_minutes = $(if $(filter file,$(origin MINUTES)),0,$(MINUTES))

.PHONY: check-integrity check-integrity-pool check-integrity-checker
check-integrity: $(B)/bin/rf-load $(B)/bin/rf-pool-load $(if $(TREE),,all $(vm_programs))
	@PYTHONDONTWRITEBYTECODE=1 tests/system/integrity/run --fences '$(or $(FENCE),$(if $(rf_quick),expiry service))' \
		--minutes $(integrity_minutes) --seed $(SEED) --kernel $(lastword $(VM)) $(TREE:%=--tree %)

check-integrity-pool:
	+@$(rf_make) check-integrity FENCE=pool MINUTES=$(or $(filter-out 0,$(integrity_minutes)),10)

check-integrity-checker:
	@PYTHONDONTWRITEBYTECODE=1 tests/lib/run integrity-checker tests/system/integrity/test_checker.py
