# SPDX-License-Identifier: GPL-2.0-or-later
# Checks the guarantees of a pool under pairs and triples of faults and operations. See ringfence-hacking(7).
#
#   make check-pool-pairs                  Run all pairs.
#   make check-pool-pairs TRIPLES=500      Also run this many triples, which SEED draws.
#   make check-pool-pairs PAIRS='change+daemon-crash fence+*' SEED=7
#   make check-pool-pairs TREE=../old      Test the programs and the library of another built tree.
#   make check-pool-pairs QUICK=1          Run each event in only one pair, or in about PAIRS_EACH pairs.

# The client uses the shared library, so that the test can substitute that of another tree.
$(B)/bin/rf-pair-client: $(B)/obj/tests/system/pairs/client.o $(B)/lib/libringfence.so.$(VERSION)
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(CC) $(RF_CFLAGS) $(CFLAGS) $(RF_LDFLAGS) $(LDFLAGS) -o $@ $^ -luring
-include $(B)/obj/tests/system/pairs/client.d

pairs_programs = $(RF_ARRAY_LIBRARIES) $(B)/lib/rf-clockshift.so \
	$(addprefix $(B)/bin/,rf-pair-client $(if $(TREE),,ringfence ringfenced ringfence-fencer))
pairs_run = PYTHONDONTWRITEBYTECODE=1 tests/system/pairs/run --seed $(SEED) $(TREE:%=--tree %)

.PHONY: check-pool-pairs
check-pool-pairs: $(pairs_programs)
	@$(pairs_run) $(if $(rf_quick),--sample $(or $(PAIRS_EACH),1)) $(TRIPLES:%=--triples %) $(PAIRS:%='%')
