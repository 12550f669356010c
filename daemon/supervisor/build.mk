# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the supervisor of the services. The unit tests link only its logic.

$(eval $(call rf_archive,librf-supervisor-logic,$(call rf_sources,daemon/supervisor/logic)))

$(eval $(call rf_program,ringfence-supervisor,$(call rf_sources,daemon/supervisor daemon/supervisor/tasks),\
	librf-supervisor-logic librf-steps libringfence $(RF_LIB)))
