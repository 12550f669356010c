# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the lab of two Debian hosts and an array. Each program describes its options with --help.

$(eval $(call rf_program,rf-demo-service,tests/system/san/service.c,,))
$(eval $(call rf_program,rf-demo-probe,tests/system/san/probe.c,libringfence,))
$(eval $(call rf_program,rf-demo-pool,tests/system/san/pool_load.c,,))

.PHONY: demo-san demo-pool check-pool-quick check-pool-packages check-incus check-arrays check-arrays-quick bench-outage \
	check-ansible-san check-selinux

demo-san:
	+@$(rf_make) test-programs
	+@$(rf_make) deb
	@tests/system/san/demo-san $(STEPS)

bench-outage:
	+@$(rf_make) test-programs
	+@$(rf_make) deb
	@tests/system/san/bench-outage $(STEPS)

demo-pool:
	+@$(rf_make) test-programs
	+@$(rf_make) $(if $(PACKAGES),deb-next,deb)
	@tests/system/san/demo-pool $(STEPS)

check-pool-packages: deb-next test-programs
	@PACKAGES=1 tests/system/san/demo-pool $(STEPS)

check-incus check-ansible-san check-selinux:
	+@$(rf_make) test-programs
	+@$(rf_make) deb
	@tests/system/san/$@ $(STEPS)

# Each array is also a suite, so that an interrupted release check repeats only one of them.
RF_ARRAY_SUITES := $(addprefix check-arrays-,lio lio-alua tgt istgt nvmet fc)
.PHONY: $(RF_ARRAY_SUITES)
$(RF_ARRAY_SUITES): export ARRAYS = $(@:check-arrays-%=%)

check-arrays $(RF_ARRAY_SUITES):
	+@$(rf_make) test-programs
	+@$(rf_make) $(TREE:%=-C %) deb
	@tests/system/san/check-arrays

# These suites check no time limits, because they also run on loaded machines.
check-pool-quick: deb test-programs
	@NO_LIMITS=1 RELEASES=bookworm tests/system/san/demo-pool boot setup conflict freeze

check-arrays-quick: deb test-programs
	@NO_LIMITS=1 ARRAYS=tgt CASES=idle,stall,fenced,power tests/system/san/check-arrays
