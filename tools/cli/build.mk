# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the ringfence command.

RF_CLI_SOURCES := $(call rf_sources,tools/cli tools/cli/lib/* tools/cli/commands/*)
RF_CLI_PKGS := json-c smartcols blkid libsodium inih

$(eval $(call rf_program,ringfence,$(RF_CLI_SOURCES),librf-tools librf-steps libringfence $(RF_LIB),$(RF_CLI_PKGS)))

# The program contains this script.
$(B)/obj/tools/cli/commands/service/local_data.o: tools/cli/commands/service/local-data

# Unit tests link this archive, which contains the tool without main().
$(eval $(call rf_archive,librf-cli,$(filter-out tools/cli/main.c,$(RF_CLI_SOURCES))))
