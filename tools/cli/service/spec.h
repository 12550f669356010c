/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What `ringfence setup service` is asked for, and the units that follow from it. */
#ifndef RF_TOOLS_CLI_SERVICE_SPEC_H
#define RF_TOOLS_CLI_SERVICE_SPEC_H

#include "daemon/lib/config/config.h"
#include "files.h"
#include "tools/common/tool.h"

#define SPEC_ITEMS_MAX 16u /* mounts, addresses and units, each */

struct service_spec {
	/* as typed; NULL: not given */
	const char *name, *volume, *config_path, *group, *interface, *mount_options;
	struct opt_list mounts, addresses, units;
	uint32_t stop_ms;

	/* by spec_resolve() */
	struct rf_config config;
	const struct rf_config_volume *configured;
	enum { DATA_PATH_LUN, DATA_PATH_GATE, DATA_PATH_NBD } data_path;
	uint32_t devices;
	struct {
		char device[300], directory[300];
	} mount[SPEC_ITEMS_MAX];
	char unit[SPEC_ITEMS_MAX][UNIT_NAME_BYTES];
};

/* Reads the configuration and checks what was typed. Exit code. */
int spec_resolve(struct service_spec *r);
/* Has this host the programs that the units run? Exit code. */
int spec_check_programs(const struct service_spec *r);
/* Is no address one of this host's own? Exit code. */
int spec_check_addresses(const struct service_spec *r);
void spec_generate_files(const struct service_spec *r, struct service *s);

#endif
