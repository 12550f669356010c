# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the ringfence command.

RF_CLI_SOURCES := $(call rf_sources,tools/cli tools/cli/lib/* tools/cli/commands/*)
RF_CLI_PKGS := json-c smartcols blkid libsodium inih

$(eval $(call rf_program,ringfence,$(RF_CLI_SOURCES),librf-tools libringfence $(RF_LIB),$(RF_CLI_PKGS)))

# The scripts that `ringfence setup` writes out are embedded in the program.
$(B)/obj/tools/cli/lib/service/units.o: $(wildcard tools/cli/lib/service/steps/*)

# Unit tests link this archive, which contains the tool without main().
$(eval $(call rf_archive,librf-cli,$(filter-out tools/cli/main.c,$(RF_CLI_SOURCES))))
