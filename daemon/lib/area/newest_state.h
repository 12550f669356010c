/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Selects the newest committed state of a volume from the state records of all nodes. Followers
 * and commands use this module. A new leader loads the state in daemon/core/commit.c instead.
 *
 * A state that a leader acknowledged is on a majority of the disks. This module may return a
 * newer state that was written but not acknowledged.
 */
#ifndef RF_DAEMON_LIB_AREA_NEWEST_STATE_H
#define RF_DAEMON_LIB_AREA_NEWEST_STATE_H

#include "daemon/lib/format/state_half.h"

struct rf_newest_state {
	/* The epoch and version of the state, or 0 if no state was ever committed. */
	uint64_t epoch, version;
	uint32_t node, bytes;
	/*
	 * The contents of the newest application state that a leader committed for the volume.
	 * The caller allocates rf_geo_payload_bytes() bytes for this buffer.
	 */
	uint8_t *payload;
	struct rf_newest_annex annex; /* Is not collected if annex.data is NULL. */
};

/*
 * Initializes `newest` with buffers for the payload and the annex, which free(newest->payload)
 * releases. Returns the payload's buffer, or NULL if memory is exhausted.
 */
void *rf_newest_state_alloc(struct rf_newest_state *newest, const struct rf_super *super);

/*
 * Replaces `newest` with the committed state in one state record, if that state is newer. A
 * torn or corrupt record is ignored. Each node has two state records per volume, and `half`
 * selects one of them. `bytes` points to the rf_geo_half_bytes() bytes that were read from
 * disk.
 */
void rf_newest_state_scan_half(struct rf_newest_state *newest, const struct rf_super *super,
			       uint32_t volume, uint32_t node, uint32_t half,
			       const uint8_t *bytes);
/*
 * Updates `newest` from one disk's state records of a volume. `states` contains both records
 * (halves) of every node, in their on-disk order.
 */
void rf_newest_state_scan_disk(struct rf_newest_state *newest, const struct rf_super *super,
			       uint32_t volume, const uint8_t *states);

#endif
