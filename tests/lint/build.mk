# SPDX-License-Identifier: GPL-2.0-or-later

$(eval $(call rf_program,rf-status-keys,tests/lint/status_keys.c,librf-cli librf-tools $(RF_LIB),json-c smartcols))
