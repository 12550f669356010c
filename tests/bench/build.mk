# SPDX-License-Identifier: GPL-2.0-or-later
# Benchmarks print numbers; no check target runs them.

.PHONY: bench-failover bench-idle bench-commands bench-peers bench-scale bench-steady

# PROCESSES=N, MOUNTS=N: so many others on the host. HOOK=FILE or none instead of the installed one.
# PACKAGES=1: on hosts with systemd and the packages.
# FENCE=reservation: two machines and an iSCSI target, all of them emulated.
bench-failover: all $(if $(PACKAGES),deb) $(if $(filter reservation,$(FENCE)),$(vm_bin))
	@$(if $(filter reservation,$(FENCE)),tests/vm/san $(lastword $(VM)) $(or $(KILLS),10),tests/bench/failover $(KILLS))

bench-idle: all
	@tests/bench/idle

bench-commands: all
	@tests/bench/commands

# PEERS="etcd sbd sanlock": beside these.
bench-peers: all $(B)/lib/rf-limits.so
	@tests/bench/peers $(HANDOVERS)

# NODES=N, VOLUMES=N; PROCESSES, MOUNTS, PACKAGES and HOOK as above.
bench-scale: all $(if $(PACKAGES),deb)
	@tests/bench/scale $(or $(NODES),3) $(or $(VOLUMES),100)

# PROFILE= one of them alone.
bench-steady: all
	@tests/bench/steady $(or $(MINUTES),5) $(PROFILE)

# RESTARTS=N restarts, and as many kills. FENCE=gate or reservation: in emulated machines.
RESTARTS ?= 100
restart_target = tests/bench/restart $(RESTARTS)
restart_gate = RF_VM_APPEND=rf.restarts=$(RESTARTS) tests/vm/run $(lastword $(VM)):cluster
restart_reservation = tests/vm/san-restart $(lastword $(VM)) $(RESTARTS)

.PHONY: bench-restart
bench-restart: all $(if $(filter gate reservation,$(FENCE)),$(vm_bin))
	@$(or $(restart_$(or $(FENCE),target)),$(error FENCE is target, gate or reservation))
