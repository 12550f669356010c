# SPDX-License-Identifier: GPL-2.0-or-later
# The explorer of the reservation driver: the real one against a model of a target.
#
#   make reserve SEEDS=1..500000 JOBS=2     a long run
#   make check-reserve                      10,000 seeds, and each rule removed once

RF_RESERVE_WRAPS := __poll_chk clock_gettime close fcntl fstat ioctl nanosleep open poll \
	read recv rf_pr_parse_full rf_pr_parse_keys rf_pr_parse_nvme rf_pr_preempt_older rf_pr_take send stat timerfd_create \
	timerfd_settime

$(eval $(call rf_program,rf-reserve,\
	tests/reserve/calm.c tests/reserve/chained.c tests/reserve/doctor.c tests/reserve/faults.c \
	tests/reserve/fiber.c tests/reserve/host.c \
	tests/reserve/kernel.c tests/reserve/main.c tests/reserve/oracle.c tests/reserve/scsi.c \
	tests/reserve/target.c tests/reserve/worker.c tests/reserve/writer.c \
	fence/chain/chain.c fence/chain/job.c fence/chain/report.c fence/chain/method.c fence/devices.c fence/driver.c fence/params.c fence/reservation/driver.c fence/reservation/device.c fence/reservation/hold.c fence/reservation/nvme.c \
	fence/reservation/read.c fence/reservation/scsi.c fence/reservation/steps.c fence/reservation/take.c fence/reservation/probe.c \
	fence/reservation/aborts.c fence/reservation/drain.c fence/reservation/queue_probe.c))
$(B)/bin/rf-reserve: private LDLIBS += $(RF_RESERVE_WRAPS:%=-Wl,--wrap=%)

.PHONY: reserve reserve-mutants check-reserve
reserve: $(B)/bin/rf-reserve
	@$(B)/bin/rf-reserve --seeds $(SEEDS) --jobs $(JOBS)

# One build carries all mutants: the rule that is gone is chosen at run time.
reserve-mutants:
	+@$(rf_make) VARIANT=reserve-mutant \
		EXTRA_CFLAGS="-DRF_MUTANT=rf_mutant -Itests/reserve" \
		build/reserve-mutant/bin/rf-reserve

check-reserve: $(B)/bin/rf-reserve reserve-mutants
	@build/reserve-mutant/bin/rf-reserve --seeds 1..10000 --jobs 2 --mutants
	@$(B)/bin/rf-reserve --seeds 1..10000 --jobs 2
	@$(B)/bin/rf-reserve --seeds 1..4000 --jobs 2 --luns
	@$(B)/bin/rf-reserve --seeds 1..1000 --jobs 2 --queues

CHECK_LEVELS += check-reserve
