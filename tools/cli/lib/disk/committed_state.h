/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the state that a leader has committed directly from the quorum disks, without a daemon.
 */
#ifndef RF_TOOLS_CLI_LIB_DISK_COMMITTED_STATE_H
#define RF_TOOLS_CLI_LIB_DISK_COMMITTED_STATE_H

#include "daemon/lib/area/state_payload.h"
#include "disk.h"
#include "daemon/lib/area/newest_state.h"
#include "tools/common/tool.h"

struct committed_state {
	/*
	 * The newest on-disk record of the volume's application state. Its node ID is 0 if no
	 * leader has ever committed a state.
	 */
	struct rf_newest_state newest;
	/*
	 * The decoded application state. It points into the buffer newest.payload and owns no
	 * memory.
	 */
	struct rf_blob blob;
};

/*
 * Reads the newest application state of a volume from the given quorum disks. The commit that
 * wrote this state may still be in progress. Prints any error and returns an exit code:
 * RF_EXIT_NO_SUCH for an unknown volume, RF_EXIT_BAD_DATA for an invalid state, RF_EXIT_IO
 * without a majority of the disks, or a code from disk_set_open(). Always call
 * committed_state_free() afterwards.
 */
int committed_state_read(struct committed_state *state, const struct opt_list *devices,
			 const char *volume);
void committed_state_free(struct committed_state *state);
/*
 * Finds the newest payload and annex of the volume with this number, without decoding them.
 * The bitmap `nodes` selects the records of some nodes, and NULL selects all. Returns false if
 * a record was read from no majority of the disks. The caller frees newest->payload.
 */
bool committed_state_scan(struct rf_newest_state *newest, const struct disk_set *set,
			  uint32_t number, const uint8_t *nodes);

/*
 * Returns the epoch in which a change of the volume's state must be made, or 0 for any epoch.
 * Without the option --epoch, a hook or a command under `ringfence run` is bound to its own
 * leadership, so that it cannot modify the state of a later one.
 */
uint64_t committed_state_epoch(const char *volume, uint64_t option);

#endif
