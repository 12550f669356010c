# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the real reservation driver against a model of a storage target.
#
#   make sim-reservation SEEDS=1..500000 JOBS=2   Run many seeds.
#   make check-sim-reservation                    Run 10,000 seeds and some sweeps.
#   make check-mutants-reservation                Disable each rule once.

RF_RESERVE_WRAPS := calloc clock_gettime close epoll_create1 epoll_ctl free fstat ioctl nanosleep \
	open read rf_array_describe stat timerfd_create timerfd_settime

# Product files are listed by name, because the simulator replaces some of their neighbours and
# the mutant build knows only the rules of the reservation driver.
$(eval $(call rf_program,rf-sim-reservation,\
	$(call rf_sources,tests/sim/reservation tests/sim/reservation/array) \
	$(addprefix fence/fencer/,driver.c multi_device.c params.c) daemon/lib/cache/page_cache.c \
	$(addprefix fence/fencer/reservation/,admission.c commands.c device.c device_jobs.c drain.c driver.c \
		exclusion.c failures.c gate.c hold.c hold_worker.c keys.c lease.c nvme.c parse.c queue_probe.c readmission.c registration.c \
		scsi.c write_commands.c) \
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

# A sweep repeats each seed some thousand times.
rf_sweep = $(call rf_record,sim-reservation/$(1),: seeds=[1-9].* violations=0) \
	$(B)/bin/rf-sim-reservation --sweep --seeds 1..$(if $(rf_quick),1,4) --jobs 2

check-sim-reservation: $(B)/bin/rf-sim-reservation
	@$(call rf_simulate,sim-reservation/volume,rf-sim-reservation,6000)
	@$(call rf_simulate,sim-reservation/pool,rf-sim-reservation,4000) --pool
	@$(call rf_sweep,volume-sweep)
	@$(call rf_sweep,pool-sweep) --pool
