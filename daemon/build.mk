# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the libraries that all programs share (daemon/lib), the protocol core and the daemon.

# The format library and the core have no side effects. `make lint` checks that they call no
# external function.
$(eval $(call rf_archive,librf-format,$(call rf_sources,daemon/lib/format)))
$(eval $(call rf_archive,librf-core,$(call rf_sources,daemon/core)))

$(eval $(call rf_archive,librf-shared,\
	$(call rf_sources,daemon/lib $(addprefix daemon/lib/,area array cache config inflight log status sys) \
		daemon/service $(addprefix daemon/service/,checks stop systemd)),\
	devmapper inih libmnl libsodium libsystemd mount))

# tests/sim/daemon loads the same objects under a simulated kernel.
RF_DAEMON_SOURCES := $(call rf_sources,daemon $(addprefix daemon/,\
	control faults guard health hooks io locks metrics migrate net node reload restart roles state stop storage watchdog))

$(eval $(call rf_program,ringfenced,$(RF_DAEMON_SOURCES),librf-core $(RF_LIB),liburing libsodium inih))

$(eval $(call rf_program,ringfence-generator,$(call rf_sources,daemon/generator),$(RF_LIB),inih))

# The unit tests link against this archive, which holds the daemon without main().
$(eval $(call rf_archive,librf-daemon,$(filter-out daemon/main.c,$(RF_DAEMON_SOURCES))))
