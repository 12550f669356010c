# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the HTTP exporter.

$(eval $(call rf_program,ringfence-exporter,$(call rf_sources,tools/exporter),\
	librf-tools libringfence $(RF_LIB),libmicrohttpd))
