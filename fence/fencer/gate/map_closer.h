/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Closes one linear map in a thread of its own when a timer expires. No flush, request or
 * other map can delay that. The thread also extends the map, so that the two changes of the
 * table cannot overtake each other.
 */
#ifndef RF_FENCE_FENCER_GATE_MAP_CLOSER_H
#define RF_FENCE_FENCER_GATE_MAP_CLOSER_H

#include "daemon/lib/sys/linear_map.h"

struct rf_map_closer;

/*
 * Starts a thread that lasts until the process exits. Closers share the timerfd `timer`, and
 * never read it. Returns NULL and sets errno on failure.
 */
[[nodiscard]] struct rf_map_closer *rf_map_closer_start(const struct rf_map *map, int timer,
							bool is_realtime);
/* Closes the map at the next expiry, and extends it before if it has fewer than `sectors`. */
void rf_map_closer_arm(struct rf_map_closer *closer, uint64_t sectors);
/* Returns -errno if the last attempt to close the map has failed, and otherwise 0. */
[[nodiscard]] int rf_map_closer_get_error(const struct rf_map_closer *closer);

#endif
