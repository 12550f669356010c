# SPDX-License-Identifier: GPL-2.0-or-later
# End to end: real daemons in network namespaces, a loop device, the target.

$(eval $(call rf_program,rf-writer,tests/lib/writer.c tests/lib/outlet-nbd.c,$(RF_LIB),libnbd libsodium))
$(eval $(call rf_program,rf-check,tests/lib/check.c tests/lib/medium.c,librf-format,))
$(eval $(call rf_program,rf-gap,tests/lib/gap.c,librf-format,))
$(eval $(call rf_program,rf-seed,tests/lib/seed.c,librf-format,))
$(eval $(call rf_program,rf-mark,tests/lib/mark.c,,))
$(eval $(call rf_program,rf-no-uring,tests/lib/no_uring.c,,))
$(eval $(call rf_program,rf-crowd,tests/lib/crowd.c,,))
$(eval $(call rf_program,rf-hold,tests/lib/hold.c,,))
$(eval $(call rf_program,rf-relay,tests/lib/relay.c,,))

# Plugins of nobody, and not installed.
$(B)/lib/rf-clockshift.so: $(B)/obj/tests/lib/clockshift.o
$(B)/lib/rf-nofork.so: $(B)/obj/tests/lib/nofork.o
$(B)/lib/rf-limits.so: $(B)/obj/tests/lib/limits.o
$(B)/lib/rf-swallow.so: $(B)/obj/tests/lib/swallow.o
RF_E2E_EXTRA := $(B)/lib/rf-clockshift.so $(B)/lib/rf-nofork.so $(B)/lib/rf-swallow.so $(B)/lib/rf-limits.so
-include $(B)/obj/tests/lib/clockshift.d $(B)/obj/tests/lib/nofork.d $(B)/obj/tests/lib/swallow.d $(B)/obj/tests/lib/limits.d

E2E_TESTS := \
	tests/e2e/kill.sh \
	tests/e2e/handover.sh \
	tests/e2e/expiry.sh \
	tests/e2e/page-cache.sh \
	tests/e2e/rebalance.sh \
	tests/e2e/several-devices.sh \
	tests/e2e/nbd-volumes.sh \
	tests/e2e/device-expiry.sh \
	tests/e2e/data-path.sh \
	tests/e2e/group.sh \
	tests/e2e/group-maintenance.sh \
	tests/e2e/partition.sh \
	tests/e2e/unplugged.sh \
	tests/e2e/gateway.sh \
	tests/e2e/unhealthy.sh \
	tests/e2e/unicast.sh \
	tests/e2e/multicast-dies.sh \
	tests/e2e/return.sh \
	tests/e2e/quorum-disks.sh \
	tests/e2e/stall.sh \
	tests/e2e/write-protect.sh \
	tests/e2e/blackout.sh \
	tests/e2e/three-disks.sh \
	tests/e2e/check-config.sh \
	tests/e2e/secrets.sh \
	tests/e2e/identity.sh \
	tests/e2e/put-back.sh \
	tests/e2e/restart.sh \
	tests/e2e/resume.sh \
	tests/e2e/resume-changed.sh \
	tests/e2e/resume-not.sh \
	tests/e2e/died.sh \
	tests/e2e/maintenance.sh \
	tests/e2e/crash-marker.sh \
	tests/e2e/alone.sh \
	tests/e2e/hostile.sh \
	tests/e2e/clocks.sh \
	tests/e2e/session.sh \
	tests/e2e/ghost.sh \
	tests/e2e/start-limit.sh \
	tests/e2e/lab-cleanup.sh \
	tests/e2e/late-storage.sh \
	tests/e2e/few-files.sh \
	tests/e2e/log-fails.sh \
	tests/e2e/many-volumes.sh \
	tests/e2e/other-key.sh \
	tests/e2e/who.sh \
	tests/e2e/hooks.sh \
	tests/e2e/hooks-trouble.sh \
	tests/e2e/hooks-runner.sh \
	tests/e2e/format.sh \
	tests/e2e/fence.sh \
	tests/e2e/no-reservations.sh \
	tests/e2e/fencer.sh \
	tests/e2e/lost-writes.sh \
	tests/e2e/target-ahead.sh \
	tests/e2e/no-process.sh \
	tests/e2e/fence-node.sh \
	tests/e2e/fence-differs.sh \
	tests/e2e/fence-unrevoked.sh \
	tests/e2e/fence-unsafe.sh \
	tests/e2e/two-servers.sh \
	tests/e2e/fence-disk.sh \
	tests/e2e/fence-proof.sh \
	tests/e2e/fence-grace.sh \
	tests/e2e/metrics.sh \
	tests/e2e/slow-clients.sh \
	tests/e2e/watchdog.sh \
	tests/e2e/service.sh \
	tests/e2e/heartbeat.sh \
	tests/e2e/restored.sh \
	tests/e2e/answers.sh \
	tests/e2e/tune.sh \
	tests/e2e/doctor.sh \
	tests/e2e/ocf.sh \
	tests/e2e/verdict.sh \
	tests/e2e/waiting.sh

.PHONY: check-e2e

check-e2e: all $(RF_E2E_EXTRA)
	@RF_SIDE_BY_SIDE=2 tests/lib/run e2e $(E2E_TESTS)

# Random faults, for as long as wanted; no part of `make check`.
MINUTES ?= 5

.PHONY: torture-lab

torture-lab: all
	@tests/e2e/torture $(MINUTES) $(SEED)

.PHONY: torture-storm

torture-storm: all
	@tests/e2e/storm $$(($(MINUTES) * 60)) $(SEED)
