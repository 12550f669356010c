# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the fencer process with its drivers, and the nbdkit plugin.

RF_PLUGIN_SOURCES := $(call rf_sources,fence/nbdkit)

$(eval $(call rf_plugin,nbdkit-ringfence-plugin,$(RF_PLUGIN_SOURCES),$(RF_LIB),nbdkit libsodium))

# The server that loads the plugin provides the nbdkit_* functions.
$(B)/lib/nbdkit-ringfence-plugin.so: private LDLIBS += -Wl,-z,undefs

RF_FENCER_SOURCES := $(call rf_sources,fence/fencer $(addprefix fence/fencer/,\
	cache gate reservation target))

$(eval $(call rf_program,ringfence-fencer,$(RF_FENCER_SOURCES),$(RF_LIB),libnbd libsodium devmapper))

# Unit tests link these archives.
$(eval $(call rf_archive,librf-nbdkit,$(RF_PLUGIN_SOURCES)))
$(eval $(call rf_archive,librf-fencer,$(filter-out fence/fencer/main.c,$(RF_FENCER_SOURCES))))
