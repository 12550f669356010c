# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the steps of a service. A program that links them also needs libringfence and $(RF_LIB).

$(eval $(call rf_archive,librf-steps,$(call rf_sources,daemon/service/steps),blkid mount))
