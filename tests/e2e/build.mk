# SPDX-License-Identifier: GPL-2.0-or-later
# The end-to-end tests run real daemons in network namespaces, with a loop device and an NBD
# server.

$(eval $(call rf_program,rf-writer,tests/lib/writer.c tests/lib/outlet-nbd.c,$(RF_LIB),libnbd libsodium))
$(eval $(call rf_program,rf-check,tests/lib/write_checker.c tests/lib/write_log.c,librf-format,))
$(eval $(call rf_program,rf-gap,tests/lib/write_gap.c,librf-format,))
$(eval $(call rf_program,rf-seed,tests/lib/seed.c daemon/lib/area/service_log.c,librf-format,))
$(eval $(call rf_program,rf-mark,tests/lib/timestamp.c,,))
$(eval $(call rf_program,rf-no-uring,tests/lib/no_uring.c,,))
$(eval $(call rf_program,rf-crowd,tests/lib/idle_processes.c,,))
$(eval $(call rf_program,rf-hold,tests/lib/freeze.c,,))
$(eval $(call rf_program,rf-lock-client,tests/lib/lock_client.c,libringfence,))
$(eval $(call rf_program,rf-lun-user,tests/lib/lun_user.c,librf-fencer $(RF_LIB),))
$(B)/bin/rf-lun-user: private LDLIBS += -Wl,--wrap=usleep
$(eval $(call rf_program,rf-stack,tests/lib/stack.c,$(RF_LIB),))
$(eval $(call rf_program,rf-relay,tests/lib/lossy_relay.c,,))
$(eval $(call rf_program,rf-mock-supervisor,tests/lib/mock_supervisor.c,libringfence,))
$(eval $(call rf_program,rf-step,tests/lib/step.c,librf-steps libringfence $(RF_LIB),))

# Tests load these libraries with LD_PRELOAD. They are not installed.
$(B)/lib/rf-clockshift.so: $(B)/obj/tests/lib/clockshift.o
$(B)/lib/rf-nofork.so: $(B)/obj/tests/lib/nofork.o
$(B)/lib/rf-limits.so: $(B)/obj/tests/lib/limits.o
$(B)/lib/rf-swallow.so: $(B)/obj/tests/lib/drop_completions.o
RF_E2E_EXTRA := $(B)/lib/rf-clockshift.so $(B)/lib/rf-nofork.so $(B)/lib/rf-swallow.so $(B)/lib/rf-limits.so
-include $(B)/obj/tests/lib/clockshift.d $(B)/obj/tests/lib/nofork.d $(B)/obj/tests/lib/drop_completions.d $(B)/obj/tests/lib/limits.d

# These libraries connect the array model of the simulator to the labs (tests/lib/storage). They have no
# sanitizer, because Python and the programs of other releases load them.
RF_ARRAY_LIBRARIES := $(B)/lib/rf-array-host.so $(B)/lib/rf-array-model.so
RF_BUILT_EXTRA += $(RF_ARRAY_LIBRARIES)
$(B)/lib/rf-array-host.so: tests/lib/storage/preload.c
$(B)/lib/rf-array-model.so: tests/lib/storage/model.c $(wildcard tests/sim/reservation/array/*.[ch])
$(RF_ARRAY_LIBRARIES): tests/lib/storage/request.h
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(CC) $(RF_CPPFLAGS) $(filter-out $(SANFLAGS),$(RF_CFLAGS)) -shared -o $@ $(filter %.c,$^)

# This library replaces the linear maps of a service. It has no sanitizer, because hooks inherit it.
RF_BUILT_EXTRA += $(B)/lib/rf-loop-map.so
$(B)/lib/rf-loop-map.so: tests/lib/loop_map.c
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(CC) $(RF_CPPFLAGS) $(filter-out $(SANFLAGS),$(RF_CFLAGS)) -shared -o $@ $<

# The longest test starts first, so that it does not run alone at the end.
E2E_TESTS := \
	tests/e2e/array-risks.sh \
	tests/e2e/disk-replace.sh \
	tests/e2e/leader-kill.sh \
	tests/e2e/handover.sh \
	tests/e2e/drain.sh \
	tests/e2e/end-device-change.sh \
	tests/e2e/end-hung-holder.sh \
	tests/e2e/end-lapse.sh \
	tests/e2e/end-leftover.sh \
	tests/e2e/end-without-daemon.sh \
	tests/e2e/service-records.sh \
	tests/e2e/orderly-stop.sh \
	tests/e2e/stop-writeback.sh \
	tests/e2e/device-stack.sh \
	tests/e2e/stop-quorum-path.sh \
	tests/e2e/pool-stop.sh \
	tests/e2e/handover-superseded.sh \
	tests/e2e/handover-unreachable.sh \
	tests/e2e/resume-move.sh \
	tests/e2e/fence-expiry.sh \
	tests/e2e/page-cache.sh \
	tests/e2e/rebalance.sh \
	tests/e2e/several-devices.sh \
	tests/e2e/nbd-proxy.sh \
	tests/e2e/nbd-volumes.sh \
	tests/e2e/device-expiry.sh \
	tests/e2e/service-storage.sh \
	tests/e2e/service-addresses.sh \
	tests/e2e/data-path.sh \
	tests/e2e/group.sh \
	tests/e2e/group-maintenance.sh \
	tests/e2e/partition.sh \
	tests/e2e/carrier-loss.sh \
	tests/e2e/carrier-loss-peers.sh \
	tests/e2e/health-gateway.sh \
	tests/e2e/health-failover.sh \
	tests/e2e/health-secrets.sh \
	tests/e2e/service-states.sh \
	tests/e2e/service-findings.sh \
	tests/e2e/remedies.sh \
	tests/e2e/remedies-paths.sh \
	tests/e2e/lock-table-full.sh \
	tests/e2e/unicast.sh \
	tests/e2e/unicast-fallback.sh \
	tests/e2e/partition-rejoin.sh \
	tests/e2e/quorum-disk-reopen.sh \
	tests/e2e/disk-stall.sh \
	tests/e2e/write-protect.sh \
	tests/e2e/quorum-disk-outage.sh \
	tests/e2e/quorum-disk-hang.sh \
	tests/e2e/check-config.sh \
	tests/e2e/key-memory.sh \
	tests/e2e/identity-mismatch.sh \
	tests/e2e/disk-rollback.sh \
	tests/e2e/cluster-crash.sh \
	tests/e2e/restart-resume.sh \
	tests/e2e/restart-new-config.sh \
	tests/e2e/restart-teardown.sh \
	tests/e2e/daemon-crash.sh \
	tests/e2e/maintenance.sh \
	tests/e2e/crash-marker.sh \
	tests/e2e/last-survivor.sh \
	tests/e2e/invalid-datagrams.sh \
	tests/e2e/clock-jumps.sh \
	tests/e2e/target-reconnect.sh \
	tests/e2e/delayed-write.sh \
	tests/e2e/start-limit.sh \
	tests/e2e/lab-cleanup.sh \
	tests/e2e/lab-suspend.sh \
	tests/e2e/test-runner.sh \
	tests/e2e/suite-runner.sh \
	tests/e2e/late-storage.sh \
	tests/e2e/nofile-limit.sh \
	tests/e2e/log-write-failure.sh \
	tests/e2e/many-volumes.sh \
	tests/e2e/idle-reads.sh \
	tests/e2e/key-mismatch.sh \
	tests/e2e/leader-query.sh \
	tests/e2e/hooks.sh \
	tests/e2e/hooks-examples.sh \
	tests/e2e/hooks-faults.sh \
	tests/e2e/hooks-runner.sh \
	tests/e2e/format.sh \
	tests/e2e/target-outage.sh \
	tests/e2e/no-reservations.sh \
	tests/e2e/fencer-crash.sh \
	tests/e2e/lost-writes.sh \
	tests/e2e/disk-rollback-target.sh \
	tests/e2e/fork-failure.sh \
	tests/e2e/fence-node.sh \
	tests/e2e/fence-race.sh \
	tests/e2e/output-files.sh \
	tests/e2e/unknown-values.sh \
	tests/e2e/fence-mismatch.sh \
	tests/e2e/fence-unrevoked.sh \
	tests/e2e/fence-unsafe.sh \
	tests/e2e/two-nbd-servers.sh \
	tests/e2e/fence-mailbox-errors.sh \
	tests/e2e/fence-wait.sh \
	tests/e2e/inflight-time.sh \
	tests/e2e/metrics.sh \
	tests/e2e/exporter-slow-clients.sh \
	tests/e2e/watchdog.sh \
	tests/e2e/sd-notify.sh \
	tests/e2e/heartbeat-stall.sh \
	tests/e2e/vm-rollback.sh \
	tests/e2e/command-timeouts.sh \
	tests/e2e/tune.sh \
	tests/e2e/doctor.sh \
	tests/e2e/doctor-network.sh \
	tests/e2e/remove.sh \
	tests/e2e/init.sh \
	tests/e2e/join-host.sh \
	tests/e2e/join-initiators.sh \
	tests/e2e/verdict.sh \
	tests/e2e/persistent-marker.sh \
	tests/e2e/derived-timings.sh \
	tests/e2e/default-disks.sh \
	tests/e2e/change/retire.sh \
	tests/e2e/network-faults.sh \
	tests/e2e/network-peers.sh \
	tests/e2e/disk-overwritten.sh \
	tests/e2e/disk-not-shared.sh \
	tests/e2e/two-areas.sh \
	tests/e2e/disk-write-refused.sh \
	tests/e2e/host-renamed.sh \
	tests/e2e/helper-crash.sh \
	tests/e2e/run-full.sh \
	tests/e2e/memory-limit.sh \
	tests/e2e/volume-independence.sh \
	tests/e2e/server-unreachable.sh \
	tests/e2e/pool-disk.sh \
	tests/e2e/pool-repair.sh \
	tests/e2e/pool-life.sh \
	tests/e2e/pool-setup.sh \
	tests/e2e/pool-hosts.sh \
	tests/e2e/pool-fencer-hangs.sh \
	tests/e2e/pool-protected.sh \
	tests/e2e/pool-keys.sh \
	tests/e2e/pool-leave.sh \
	tests/e2e/pool-admission.sh \
	tests/e2e/pool-pending-abort.sh \
	tests/e2e/late-register.sh \
	tests/e2e/volume-users.sh \
	tests/e2e/path-holds.sh \
	tests/e2e/pool-added-lun.sh \
	tests/e2e/volume-added-lun.sh \
	tests/e2e/volume-device-numbers.sh \
	tests/e2e/volume-devices.sh \
	tests/e2e/added-lun-races.sh \
	tests/e2e/pool-and-volume.sh \
	tests/e2e/pool-lease.sh \
	tests/e2e/reservation-view.sh \
	tests/e2e/pool-users.sh \
	tests/e2e/incus-activation.sh \
	tests/e2e/pool-resume.sh \
	tests/e2e/eviction-fails.sh \
	tests/e2e/takeover-fails.sh \
	tests/e2e/lock-command.sh \
	tests/e2e/lock-order.sh \
	tests/e2e/lock-sessions.sh \
	tests/e2e/lock-busy.sh \
	tests/e2e/lock-cache.sh \
	tests/e2e/lock-flock.sh \
	tests/e2e/lock-fork.sh \
	tests/e2e/doctor-devices.sh \
	tests/e2e/lock-guard.sh \
	tests/e2e/lock-leftover.sh \
	tests/e2e/lock-removed-lun.sh \
	tests/e2e/lock-job.sh \
	tests/e2e/lock-waiters.sh \
	tests/e2e/lock-isolation.sh \
	tests/e2e/write-checker.sh \
	tests/e2e/array-judge.sh \
	tests/e2e/leaderless-reasons.sh

.PHONY: check-e2e

check-e2e: test-programs $(RF_E2E_EXTRA)
	@RF_SIDE_BY_SIDE=4 tests/lib/run e2e $(E2E_TESTS)

# `make torture-e2e` injects random faults for MINUTES.
MINUTES ?= 5

.PHONY: torture-e2e

torture-e2e: test-programs
	@$(call rf_record,torture-e2e,^torture: .* faults=[1-9]) tests/e2e/random-faults $(MINUTES) $(SEED)

.PHONY: torture-operations

torture-operations: test-programs
	@$(call rf_record,torture-operations,^storm: bursts=[1-9]) tests/e2e/random-operations $$(($(MINUTES) * 60)) $(SEED)

# These files implement the rules of tests/e2e/mutants.h. E2E_MUTANT names the rule to disable.
E2E_MUTANT_SOURCES := daemon/fencer_poll.c daemon/locks/guards.c daemon/locks/sessions.c \
	tools/libringfence/isolation.c
ifdef E2E_MUTANT
$(call rf_objects,$(E2E_MUTANT_SOURCES)): RF_CPPFLAGS += -DRF_MUTANT=RF_MUTANT_$(E2E_MUTANT)+0 -Itests/e2e
endif

.PHONY: check-mutants-e2e
check-mutants-e2e: tests
	$(rf_with_make) $(call rf_record,mutants-e2e,^mutant .* killed by ) tests/e2e/check-mutants $(E2E_MUTANT_SOURCES)
