# SPDX-License-Identifier: GPL-2.0-or-later
# These targets run the benchmarks, which print measurements. No check target runs them.

.PHONY: bench-failover bench-idle bench-commands bench-peers bench-scale bench-steady

# PROCESSES=N and MOUNTS=N add idle processes and mounts to the host. HOOK=FILE or HOOK=none
# replaces the installed hook. PACKAGES=1 uses hosts with systemd and the packages.
# FENCE=reservation uses two virtual machines and an emulated iSCSI target.
bench-failover: test-programs $(if $(PACKAGES),deb) $(if $(filter reservation,$(FENCE)),$(vm_bin))
	@$(if $(filter reservation,$(FENCE)),tests/vm/san $(lastword $(VM)) $(or $(KILLS),10),tests/bench/failover $(KILLS))

bench-idle: test-programs
	@tests/bench/idle
	@tests/bench/rehearsal

$(eval $(call rf_program,rf-measure,tests/bench/measure.c,,))
$(eval $(call rf_program,rf-library-times,tests/bench/library.c,libringfence,))

# PARTS and SIZES select some of the measurements. The script lists their values.
bench-commands: test-programs
	@tests/bench/commands

# PEERS="etcd sbd sanlock pacemaker" selects the programs to compare ringfence with.
# ROUNDS=N, TIMINGS=tuned and TUNED_MS=N apply to the comparison with Pacemaker.
bench-peers: test-programs $(B)/lib/rf-limits.so
	+@$(rf_make) deb
	@tests/bench/peers $(HANDOVERS)

# NODES=N and VOLUMES=N set the size. PROCESSES, MOUNTS, PACKAGES and HOOK work as for
# bench-failover.
bench-scale: test-programs $(if $(PACKAGES),deb)
	@tests/bench/scale $(or $(NODES),3) $(or $(VOLUMES),100)

# PROFILE=NAME runs only that timing profile.
bench-steady: test-programs
	@tests/bench/steady $(or $(MINUTES),5) $(PROFILE)

# RESTARTS=N sets the number of restarts and the number of kills. FENCE=gate and
# FENCE=reservation run in virtual machines.
RESTARTS ?= 100
restart_target = tests/bench/restart $(RESTARTS)
restart_gate = RF_VM_APPEND=rf.restarts=$(RESTARTS) tests/vm/run $(lastword $(VM)):cluster
restart_reservation = tests/vm/san-restart $(lastword $(VM)) $(RESTARTS)

.PHONY: bench-restart
bench-restart: test-programs $(if $(filter gate reservation,$(FENCE)),$(vm_bin))
	@$(or $(restart_$(or $(FENCE),target)),$(error FENCE is target, gate or reservation))

$(eval $(call rf_program,rf-handover-floor,tests/bench/handover_floor.c,,))
$(eval $(call rf_program,rf-nbd-compare,tests/bench/nbd_compare.c,,libnbd))

.PHONY: bench-handover bench-data-path

# This target compares a handover with the disk operations that it needs. HANDOVERS=N sets the
# number of samples, and DISK=DIRECTORY selects the disk.
bench-handover: test-programs
	@FAULTS=none DISK="$(or $(DISK),/var/tmp)" tests/bench/failover $(or $(HANDOVERS),60)

# This target compares the NBD server with nbdkit's file plugin. The script lists its variables.
bench-data-path: test-programs
	@tests/bench/data-path $(ROUNDS)

# NODES=N and VOLUMES=N set the size, FENCE lists the fences, and RELEASE is the commit to
# compare with.
.PHONY: bench-memory
bench-memory: test-programs
	@tests/bench/memory $(or $(NODES),32) $(or $(VOLUMES),200)

.PHONY: bench-storage-loss bench-server-loss
# ROUNDS=N sets how often the leader loses all paths, in three virtual machines.
bench-storage-loss: test-programs $(vm_bin)
	@tests/bench/storage-loss $(lastword $(VM)) $(ROUNDS)

# PROFILE=NAME replaces the derived timings.
bench-server-loss: test-programs
	@tests/bench/server-loss $(PROFILE)

# This benchmark measures the latency of a lock, and the idle cost with 1 and 2,000 locks.
.PHONY: bench-locks
bench-locks: test-programs
	@tests/bench/locks
