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

#include "daemon/lib/format/codec.h"

struct rf_newest_state {
	uint64_t epoch, version; /* Both are 0 if no state was ever committed. */
	uint32_t node, bytes;
	uint8_t *payload; /* The caller provides this buffer of rf_geo_payload_bytes(). */
};

/*
 * Updates `newest` if one state half holds a newer state. `bytes` is the half as read from
 * disk, with a length of rf_geo_half_bytes(). A torn or corrupt half is ignored.
 */
void rf_newest_state_scan_half(struct rf_newest_state *newest, const struct rf_super *super,
			       uint32_t volume, uint32_t node, uint32_t half,
			       const uint8_t *bytes);
/*
 * Updates `newest` from the state halves of all nodes. `states` holds those halves in their
 * on-disk order.
 */
void rf_newest_state_scan_disk(struct rf_newest_state *newest, const struct rf_super *super,
			       uint32_t volume, const uint8_t *states);

#endif
