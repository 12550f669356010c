/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a leader keeps, as it lies on the quorum disks: no daemon needed. */
#ifndef RF_TOOLS_CLI_DISK_COMMITTED_STATE_H
#define RF_TOOLS_CLI_DISK_COMMITTED_STATE_H

#include "daemon/lib/area/state_payload.h"
#include "disk.h"
#include "daemon/lib/area/newest_state.h"
#include "tools/common/tool.h"

struct committed_state {
	struct rf_newest_state newest; /* node 0: nothing was ever committed */
	struct rf_blob blob;           /* points into it */
};

/*
 * The newest state of a volume on the quorum disks named with --device. It may be one that its
 * leader has not acknowledged. Exit code; says why: as disk_set_open(), 105 no such volume, 65
 * not understood. Free it in any case.
 */
int committed_state_read(struct committed_state *state, const struct opt_list *devices,
			 const char *volume);
void committed_state_free(struct committed_state *state);

#endif
