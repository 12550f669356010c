# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the simulator, which runs the real protocol core and node.c in virtual time.
#
#   make sim SEEDS=1..200000 JOBS=2   Run many seeds.
#   make sim-pool                     Run 1,000,000 fault schedules in pools.
#   make check-sim                    Run hundreds of seeds of each profile.
#   make check-mutants                Disable each rule in turn. An oracle must detect that.

RF_SIM_SOURCES := \
	daemon/node/decision_text.c \
	daemon/node/node.c \
	daemon/lib/sys/secret.c \
	daemon/net/aead.c \
	tests/sim/core/fault_mix.c \
	tests/sim/core/direct_writer.c \
	tests/sim/core/disk.c \
	tests/sim/core/faults.c \
	tests/sim/core/gate.c \
	tests/sim/core/event_heap.c \
	tests/sim/core/host.c \
	tests/sim/core/impairment.c \
	tests/sim/core/area_switch.c \
	tests/sim/core/migrate.c \
	tests/sim/core/net.c \
	tests/sim/core/operator.c \
	tests/sim/core/oracle.c \
	tests/sim/core/oracle_epoch.c \
	tests/sim/core/oracle_evidence.c \
	tests/sim/core/oracle_fence.c \
	tests/sim/core/oracle_liveness.c \
	tests/sim/core/oracle_state.c \
	tests/sim/core/oracle_stop.c \
	tests/sim/core/oracle_write.c \
	tests/sim/core/oracle_lock.c \
	tests/sim/core/pool_client.c \
	tests/sim/core/pool_fence.c \
	tests/sim/core/pool_mix.c \
	tests/sim/core/pool_repeat.c \
	tests/sim/core/pool_schedule.c \
	tests/sim/core/repair.c \
	tests/sim/core/replace.c \
	tests/sim/core/scale.c \
	tests/sim/core/snapshot.c \
	tests/sim/core/stop.c \
	tests/sim/core/stop_mix.c \
	tests/sim/core/holder.c \
	tests/sim/core/target.c \
	tests/sim/core/duplicate_node.c \
	tests/sim/core/world.c \
	daemon/lib/area/copies.c \
	daemon/lib/area/migrate_copy.c \
	daemon/lib/area/migrate_read.c \
	daemon/lib/area/newest_state.c \
	daemon/migrate/switch.c \
	daemon/lib/area/store.c \
	daemon/lib/area/records.c \
	tools/cli/commands/repair/new_epoch.c \
	tools/cli/commands/repair/resync.c

$(eval $(call rf_archive,librf-sim,$(RF_SIM_SOURCES),libsodium))
$(eval $(call rf_program,rf-sim,tests/sim/core/main.c,librf-sim librf-core librf-format,libsodium))

SEEDS ?= 1..2000
JOBS ?= 2

.PHONY: sim sim-pool sim-scale check-sim check-mutants
sim: $(B)/bin/rf-sim
	@$(B)/bin/rf-sim --seeds $(SEEDS) --jobs $(JOBS)

# Each seed runs 50 fault schedules (tests/sim/core/pool_schedule.c).
POOL_SEEDS ?= 1..20000
sim-pool: $(B)/bin/rf-sim
	@$(B)/bin/rf-sim --seeds $(POOL_SEEDS) --jobs $(JOBS) --profile pool

check-sim: $(B)/bin/rf-sim
	@$(call rf_simulate,sim/default,rf-sim,2400)
	@$(call rf_simulate,sim/restarts,rf-sim,500) --profile restarts
	@$(call rf_simulate,sim/moves,rf-sim,800) --profile moves
	@$(call rf_simulate,sim/rollback,rf-sim,300) --profile rollback
	@$(call rf_simulate,sim/clones,rf-sim,300) --profile clones
	@$(call rf_simulate,sim/direct,rf-sim,200) --profile direct
	@$(call rf_simulate,sim/impaired,rf-sim,150) --profile impaired
	@$(call rf_simulate,sim/repair,rf-sim,1000) --profile repair
	@$(call rf_simulate,sim/replace,rf-sim,1000) --profile replace --outcomes
	@$(call rf_simulate,sim/servers,rf-sim,300) --profile servers
	@$(call rf_simulate,sim/reboots,rf-sim,300) --profile reboots
	@$(call rf_simulate,sim/split,rf-sim,200) --profile split
	@$(call rf_record,sim/split-507,: seeds=1 .* violations=0) $(B)/bin/rf-sim --seeds 507 --profile split
	@$(call rf_simulate,sim/ballots,rf-sim,200) --profile ballots
	@$(call rf_simulate,sim/pool,rf-sim,200) --profile pool
	@$(call rf_simulate,sim/pool-moves,rf-sim,600) --profile pool-moves
	@$(call rf_simulate,sim/stops,rf-sim,600) --profile stops
	@$(call rf_simulate,sim/orderly,rf-sim,200) --profile orderly
	@$(call rf_simulate,sim/vacant,rf-sim,180) --profile vacant
	@tests/sim/core/test-compare-traces $(B)/bin/rf-sim

# Prints the simulated cost of 3 to 128 nodes and 1 to 256 volumes.
sim-scale: $(B)/bin/rf-sim
	@$(B)/bin/rf-sim --scale

# One build contains all mutants. The rule to disable is selected at run time.
check-mutants: $(B)/bin/rf-sim $(B)/bin/rf-scenario
	@$(MAKE) --no-print-directory VARIANT=mutant \
		EXTRA_CFLAGS="-DRF_MUTANT=rf_mutant -Itests/sim/core" \
		build/mutant/bin/rf-sim build/mutant/bin/rf-scenario
	@JOBS=$(JOBS) $(call rf_record,mutants,^mutants: killed [1-9]) \
		tests/sim/core/check-mutants build/mutant/bin/rf-sim $(B)/bin/rf-sim
