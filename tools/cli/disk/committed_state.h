/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the state that a leader has committed directly from the quorum disks, without a daemon.
 */
#ifndef RF_TOOLS_CLI_DISK_COMMITTED_STATE_H
#define RF_TOOLS_CLI_DISK_COMMITTED_STATE_H

#include "daemon/lib/area/state_payload.h"
#include "disk.h"
#include "daemon/lib/area/newest_state.h"
#include "tools/common/tool.h"

struct committed_state {
	/* The newest state record. Its node is 0 if no state was ever committed. */
	struct rf_newest_state newest;
	/* The decoded state, which points into newest.payload. */
	struct rf_blob blob;
};

/*
 * Reads the newest state of a volume from the given quorum disks. The leader may not have
 * acknowledged that state yet. Prints any error and returns an exit code: the codes of
 * disk_set_open(), 105 for an unknown volume, or 65 for an invalid state. Always call
 * committed_state_free() afterwards.
 */
int committed_state_read(struct committed_state *state, const struct opt_list *devices,
			 const char *volume);
void committed_state_free(struct committed_state *state);

#endif
