# SPDX-License-Identifier: GPL-2.0-or-later
# The explorer of the reservation driver: the real one against a model of a target.
#
#   make sim-reservation SEEDS=1..500000 JOBS=2   a long run
#   make check-sim-reservation                    10,000 seeds, and each rule removed once

RF_RESERVE_WRAPS := __poll_chk clock_gettime close fcntl fstat ioctl nanosleep open poll \
	read recv rf_pr_parse_full_status rf_pr_parse_keys rf_pr_parse_nvme rf_pr_preempt_older rf_pr_acquire send stat timerfd_create \
	timerfd_settime

$(eval $(call rf_program,rf-sim-reservation,\
	tests/sim/reservation/recovery.c tests/sim/reservation/chained.c tests/sim/reservation/doctor.c tests/sim/reservation/faults.c \
	tests/sim/reservation/fiber.c tests/sim/reservation/host.c \
	tests/sim/reservation/kernel.c tests/sim/reservation/main.c tests/sim/reservation/oracle.c tests/sim/reservation/scsi.c \
	tests/sim/reservation/target.c tests/sim/reservation/worker.c tests/sim/reservation/writer.c \
	fence/fencer/chain/chain.c fence/fencer/chain/job.c fence/fencer/chain/capabilities.c fence/fencer/chain/method.c fence/fencer/multi_device.c fence/fencer/driver.c fence/fencer/params.c fence/fencer/reservation/driver.c fence/fencer/reservation/device.c fence/fencer/reservation/monitor.c fence/fencer/reservation/nvme.c \
	fence/fencer/reservation/parse.c fence/fencer/reservation/scsi.c fence/fencer/reservation/commands.c fence/fencer/reservation/acquire.c fence/fencer/reservation/probe.c \
	fence/fencer/reservation/aborts.c fence/fencer/reservation/drain.c fence/fencer/reservation/queue_probe.c,librf-format))
$(B)/bin/rf-sim-reservation: private LDLIBS += $(RF_RESERVE_WRAPS:%=-Wl,--wrap=%)

.PHONY: sim-reservation sim-reservation-mutants check-sim-reservation
sim-reservation: $(B)/bin/rf-sim-reservation
	@$(B)/bin/rf-sim-reservation --seeds $(SEEDS) --jobs $(JOBS)

# One build carries all mutants: the rule that is gone is chosen at run time.
sim-reservation-mutants:
	+@$(rf_make) VARIANT=reserve-mutant \
		EXTRA_CFLAGS="-DRF_MUTANT=rf_mutant -Itests/sim/reservation" \
		build/reserve-mutant/bin/rf-sim-reservation

check-sim-reservation: $(B)/bin/rf-sim-reservation sim-reservation-mutants
	@build/reserve-mutant/bin/rf-sim-reservation --seeds 1..10000 --jobs 2 --mutants
	@$(B)/bin/rf-sim-reservation --seeds 1..10000 --jobs 2
	@$(B)/bin/rf-sim-reservation --seeds 1..4000 --jobs 2 --luns
	@$(B)/bin/rf-sim-reservation --seeds 1..1000 --jobs 2 --queues
