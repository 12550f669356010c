# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the real reservation driver against a model of a storage target.
#
#   make sim-reservation SEEDS=1..500000 JOBS=2   Run many seeds.
#   make check-sim-reservation                    Run 16,000 seeds.
#   make check-mutants-reservation                Disable each rule once.

RF_RESERVE_WRAPS := __poll_chk clock_gettime close fcntl fstat ioctl nanosleep open poll \
	read recv rf_array_describe rf_pr_parse_full_status rf_pr_parse_keys rf_pr_parse_nvme rf_pr_preempt_older rf_pr_acquire send stat timerfd_create \
	timerfd_settime

# Product files are listed by name, because the simulator replaces some of their neighbours and
# the mutant build knows only the rules of the reservation driver and the chain.
$(eval $(call rf_program,rf-sim-reservation,$(call rf_sources,tests/sim/reservation) \
	$(addprefix fence/fencer/,driver.c multi_device.c params.c) daemon/lib/cache/page_cache.c \
	$(addprefix fence/fencer/chain/,capabilities.c chain.c job.c method.c) \
	$(addprefix fence/fencer/reservation/,aborts.c acquire.c commands.c device.c drain.c driver.c \
		monitor.c nvme.c parse.c pool_evict.c pool_lease.c pool_paths.c queue_probe.c scsi.c sessions.c probe.c) \
	daemon/lib/format/fence_caps.c $(call rf_sources,daemon/lib/array) \
	$(addprefix daemon/lib/sys/,block.c sysfs.c)))
$(B)/bin/rf-sim-reservation: private LDLIBS += $(RF_RESERVE_WRAPS:%=-Wl,--wrap=%)

.PHONY: sim-reservation sim-reservation-mutants check-mutants-reservation check-sim-reservation
sim-reservation: $(B)/bin/rf-sim-reservation
	@$(B)/bin/rf-sim-reservation --seeds $(SEEDS) --jobs $(JOBS)

# One build contains all mutants. The rule to disable is selected at run time.
sim-reservation-mutants:
	+@$(rf_make) VARIANT=reserve-mutant \
		EXTRA_CFLAGS="-DRF_MUTANT=rf_mutant -Itests/sim/reservation" \
		build/reserve-mutant/bin/rf-sim-reservation

check-mutants-reservation: sim-reservation-mutants
	@$(call rf_record,mutants-reservation,^reserve: mutants killed [1-9]) \
		build/reserve-mutant/bin/rf-sim-reservation --seeds 1..10000 --jobs 2 --mutants

check-sim-reservation: $(B)/bin/rf-sim-reservation
	@$(call rf_simulate,sim-reservation/default,rf-sim-reservation,10000)
	@$(call rf_simulate,sim-reservation/luns,rf-sim-reservation,4000) --luns
	@$(call rf_simulate,sim-reservation/queues,rf-sim-reservation,1000) --queues
	@$(call rf_simulate,sim-reservation/pool,rf-sim-reservation,1000) --pool
