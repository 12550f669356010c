# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the profiles, the checks and the rehearsal of a service. The archive is a part of $(RF_LIB).

$(eval $(call rf_archive,librf-checks,$(call rf_sources,daemon/service/checks),libsystemd))
