# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the real daemon for days of virtual time under a simulated kernel (see daemon_sim.h).
#
#   make check-sim-daemon            Simulate one day with one fault per hour, and a pool with
#                                    one fault per minute.
#   make sim-daemon DAYS=30 JOBS=2   Simulate more days, in parallel clusters.
#   make sim-daemon DAYS=3 SEED=77   Use another seed.
#   make sim-daemon POOL=1           Simulate a pool instead of volumes.

RF_DAYS_CALLS := tests/sim/daemon/call_files.c tests/sim/daemon/call_process.c tests/sim/daemon/call_sockets.c \
	tests/sim/daemon/io_uring.c
RF_DAYS_SOURCES := $(RF_DAYS_CALLS) \
	tests/sim/daemon/counter_wrap.c \
	tests/sim/daemon/child.c \
	tests/sim/daemon/client.c \
	tests/sim/daemon/cluster.c \
	tests/sim/daemon/files.c \
	tests/sim/daemon/lock_clients.c \
	tests/sim/daemon/main.c \
	tests/sim/daemon/operator.c \
	tests/sim/daemon/injected_bugs.c \
	tests/sim/daemon/process.c \
	tests/sim/daemon/faults.c \
	tests/sim/daemon/uptime_checks.c \
	tests/sim/daemon/worker.c

$(eval $(call rf_program,rf-sim-daemon,$(RF_DAYS_SOURCES),librf-sim librf-core librf-format,liburing libsodium))
$(B)/bin/rf-sim-daemon: private LDFLAGS += -rdynamic
$(B)/obj/tests/sim/daemon/process.o: RF_PURE := -U_FORTIFY_SOURCE

# Link the objects of ringfenced again, with their calls redirected to the functions in call_*.c
# and entry.c. A call that is not simulated aborts the run.
RF_DAYS_WRAPPED = $(shell sed -n 's/^CALL.[^,]*, \([a-z_0-9A-Z]*\).*/\1/p' $(RF_DAYS_CALLS)) \
	rf_guard_connect rf_job_open_directory rf_config_restrict_files rf_helper_start rf_exit_message_set_net rf_exit_message_set rf_exit_message_create rf_log_decision \
	rf_reexec_init rf_restart_begin rf_restore_checkpoint rf_restart_lock_checkpoint \
	rf_aead_encrypt rf_daemon_start rf_storage_is_responding rf_storage_wait
RF_DAYS_DAEMON := $(call rf_objects,$(RF_DAEMON_SOURCES) tests/sim/daemon/entry.c) \
	$(call rf_archives,librf-core librf-format librf-shared)
RF_DAYS_REST := $(B)/obj/tests/sim/daemon/rest

$(eval $(call rf_compile,tests/sim/daemon/entry.c,))
$(B)/lib/rf-sim-daemon.so: private RF_PKGS := libsodium inih
$(B)/lib/rf-sim-daemon.so: $(RF_DAYS_DAEMON) $(RF_DAYS_CALLS) tests/sim/daemon/list-unsimulated-calls
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@tests/sim/daemon/list-unsimulated-calls "$(RF_DAYS_WRAPPED)" $(RF_DAYS_DAEMON) >$(RF_DAYS_REST)
	@{ echo 'void days_unsimulated(const char *name);'; \
		sed 's/.*/void __wrap_&(void); void __wrap_&(void) { days_unsimulated("&"); }/' \
			$(RF_DAYS_REST); } >$(RF_DAYS_REST).c
	@$(CC) $(RF_CFLAGS) $(CFLAGS) $(EXTRA_CFLAGS) $(RF_LDFLAGS) $(LDFLAGS) -shared \
		$(addprefix -Wl$(comma)--wrap=,$(RF_DAYS_WRAPPED)) \
		$$(sed 's/^/-Wl,--wrap=/' $(RF_DAYS_REST)) -o $@ $(RF_DAYS_REST).c $(filter %.o,$^) \
		-Wl,--start-group $(filter %.a,$^) -Wl,--end-group $(call rf_flags,libs) $(LDLIBS)

RF_BUILT_EXTRA += $(B)/lib/rf-sim-daemon.so

DAYS ?= 1
SEED ?= 1

.PHONY: sim-daemon check-sim-daemon
sim-daemon: $(B)/bin/rf-sim-daemon $(B)/lib/rf-sim-daemon.so $(B)/bin/ringfence
	@$(B)/bin/rf-sim-daemon --days $(DAYS) --jobs $(JOBS) --seed $(SEED) $(if $(POOL),--pool --every 1)

rf_simulate_days = $(call rf_record,sim-daemon/$(1),^sim-daemon: .* violations=0) $(B)/bin/rf-sim-daemon
check-sim-daemon: $(B)/bin/rf-sim-daemon $(B)/lib/rf-sim-daemon.so $(B)/bin/ringfence
	$(if $(rf_quick),,@tests/sim/daemon/check-injected-bugs $(B)/bin/rf-sim-daemon)
	@$(call rf_simulate_days,pool) --pool --days $(if $(rf_quick),0.005,0.01) --every 1 --seed 2
	@$(call rf_simulate_days,volumes) --days $(if $(rf_quick),0.08,1)
