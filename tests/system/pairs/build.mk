# SPDX-License-Identifier: GPL-2.0-or-later
# Checks the guarantees of a pool or a volume under pairs and triples of faults and operations. See ringfence-hacking(7).
#
#   make check-pool-pairs                  Run all pairs.
#   make check-pool-pairs TRIPLES=500      Also run this many triples, which SEED draws.
#   make check-pool-pairs PAIRS='change+daemon-crash fence+*' SEED=7
#   make check-pool-pairs TREE=../old      Test the programs and the library of another built tree.
#   make check-pool-pairs QUICK=1          Run each event in only one pair, or in about PAIRS_EACH pairs.
#
#   make check-volume-pairs                Run all pairs with the library as the user of the volume.
#   make check-volume-pairs USER_KIND='run hooks service' DRAW=200   Run this many pairs with each user.
#   make check-volume-pairs PAIRS='hooks:fs-frozen+* move+run-kill'
#   make check-volume-pairs QUICK=1        Run a few pairs, and PAIRS_DRAW more with each user.
#
# LABS limits the number of pairs that run at a time.

# The programs use the shared library, so that the test can substitute that of another tree.
$(B)/bin/rf-pair-client $(B)/bin/rf-pair-writer: $(B)/bin/rf-pair-%: $(B)/obj/tests/system/pairs/%.o \
		$(B)/lib/libringfence.so.$(VERSION)
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(CC) $(RF_CFLAGS) $(CFLAGS) $(RF_LDFLAGS) $(LDFLAGS) -o $@ $^ -luring
-include $(B)/obj/tests/system/pairs/client.d $(B)/obj/tests/system/pairs/writer.d

pairs_programs = $(RF_ARRAY_LIBRARIES) $(B)/lib/rf-clockshift.so \
	$(addprefix $(B)/bin/,rf-pair-client rf-pair-writer $(if $(TREE),,ringfence ringfenced ringfence-fencer))
pairs_run = PYTHONDONTWRITEBYTECODE=1 tests/system/pairs/run --seed $(SEED) $(TREE:%=--tree %) $(LABS:%=--labs %)

.PHONY: check-pool-pairs
check-pool-pairs: $(pairs_programs)
	@$(pairs_run) $(if $(rf_quick),--sample $(or $(PAIRS_EACH),1)) $(TRIPLES:%=--triples %) $(PAIRS:%='%')

pairs_users = $(or $(USER_KIND),$(if $(rf_quick)$(PAIRS)$(DRAW),library run hooks service,library))
pairs_quick = library:quorum-full+writer-hang run:move+stray-writer hooks:lun-full+move \
	hooks:lun-loss-one+writer-hang hooks:daemon-restart+disk-stall-one service:quorum-full+reload \
	library:daemon-crash+holder-hang run:fencer-kill+helper-hang
pairs_draw = $(or $(DRAW),$(if $(rf_quick),$(PAIRS_DRAW)))

.PHONY: check-volume-pairs
check-volume-pairs: $(pairs_programs) $(B)/lib/rf-loop-map.so $(if $(TREE),,all)
	@$(pairs_run) $(pairs_users:%=--user %) $(pairs_draw:%=--draw %) $(TRIPLES:%=--triples %) \
		$(patsubst %,'%',$(or $(PAIRS),$(if $(rf_quick),$(filter $(addsuffix :%,$(pairs_users)),$(pairs_quick)))))
