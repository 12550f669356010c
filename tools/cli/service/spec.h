/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What `ringfence setup service` is asked for, and the units that follow from it. */
#ifndef RF_TOOLS_SERVICE_RECIPE_H
#define RF_TOOLS_SERVICE_RECIPE_H

#include "daemon/lib/config/config.h"
#include "files.h"
#include "tools/common/tool.h"

#define RECIPE_ITEMS_MAX 16u /* mounts, addresses and units, each */

struct recipe {
	/* as typed; NULL: not given */
	const char *name, *volume, *config_path, *group, *interface, *mount_options;
	struct opt_list mounts, addresses, units;
	uint32_t stop_ms;

	/* by recipe_resolve() */
	struct rf_config config;
	const struct rf_config_volume *configured;
	enum { THROUGH_LUN, THROUGH_GATE, THROUGH_NBD } through;
	uint32_t devices;
	struct {
		char device[300], directory[300];
	} mount[RECIPE_ITEMS_MAX];
	char unit[RECIPE_ITEMS_MAX][UNIT_NAME_BYTES];
};

/* Reads the configuration and checks what was typed. Exit code. */
int recipe_resolve(struct recipe *r);
/* Has this host the programs that the units run? Exit code. */
int recipe_check_programs(const struct recipe *r);
/* Is no address one of this host's own? Exit code. */
int recipe_check_addresses(const struct recipe *r);
void recipe_files(const struct recipe *r, struct service *s);

#endif
