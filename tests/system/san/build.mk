# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the lab of two Debian hosts and an array. Each program describes its options with --help.

$(eval $(call rf_program,rf-demo-service,tests/system/san/service.c,,))
$(eval $(call rf_program,rf-demo-probe,tests/system/san/probe.c,libringfence,))
$(eval $(call rf_program,rf-demo-pool,tests/system/san/pool_load.c,,))
$(eval $(call rf_plugin,rf-breakpoints,tests/system/san/breakpoints.c,,))

.PHONY: demo-san demo-pool check-pool-packages check-incus check-arrays bench-outage check-ansible-san check-selinux
.PHONY: check-san-lab check-chores

check-san-lab:
	@PYTHONDONTWRITEBYTECODE=1 tests/lib/run san-lab tests/system/san/test_lab.py

# $(call san_record,PROGRAM). The step `stop` only powers the machines off, so it has no result.
san_record = $(if $(filter stop,$(STEPS)),,$(call rf_record,$@,^$(1): PASS))

bench-outage:
	+@$(rf_make) test-programs
	+@$(rf_make) deb
	@tests/system/san/bench-outage $(STEPS)

demo-pool:
	+@$(rf_make) test-programs
	+@$(rf_make) $(if $(PACKAGES),deb-next,deb)
	@$(if $(rf_quick),RELEASES=bookworm) $(call san_record,$@) \
		tests/system/san/demo-pool $(or $(STEPS),$(if $(rf_quick),boot setup conflict freeze))

check-pool-packages: deb-next test-programs
	@PACKAGES=1 $(call san_record,demo-pool) tests/system/san/demo-pool $(STEPS)

demo-san: STEPS ?= $(if $(rf_quick),boot setup power pause path storage reboot move remove)
demo-san check-incus check-ansible-san check-selinux check-chores:
	+@$(rf_make) test-programs
	+@$(rf_make) deb
	@$(call san_record,$@) tests/system/san/$@ $(STEPS)

# ARRAYS=lio selects one array.
check-arrays:
	+@$(rf_make) test-programs
	+@$(rf_make) $(TREE:%=-C %) deb
	@$(if $(rf_quick),ARRAYS=tgt CASES=idle$(comma)stall$(comma)fenced$(comma)power) \
		$(call rf_record,$@,^[|] .* (passes|refused by init)) tests/system/san/check-arrays
