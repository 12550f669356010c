# SPDX-License-Identifier: GPL-2.0-or-later
# The packages embed this program in a script (common/print-upgrade-check). It is not installed.
$(eval $(call rf_program,ringfence-parse-config,tools/packaging/parse_config.c,$(RF_LIB),inih))
