/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The areas whose mailboxes a command writes. */
#ifndef RF_TOOLS_FENCING_SCENES_H
#define RF_TOOLS_FENCING_SCENES_H

#include "daemon/lib/config/config.h"
#include "stop_request.h"

struct scenes {
	unsigned count;
	struct scene area[RF_AREAS_MAX];
};

/* In a worker (worker.h). The one area on these devices; without any, all of the
 * configuration. 0 or an exit code; says why. */
int scenes_open(struct scenes *all, const char *config_path, int argc, char **argv);

#endif
