# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the code that the ringfence command and the exporter share.

$(eval $(call rf_archive,librf-tools,$(call rf_sources,tools/common)))
