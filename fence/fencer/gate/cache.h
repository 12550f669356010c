/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Empties the page cache of a gate device before a new epoch begins.
 *
 * On a follower, programs can still read through the closed gate, and buffered writes still
 * succeed because they only reach the page cache. Linux empties the cache only at the last
 * close (block/bdev.c, blkdev_put_whole). If a process keeps the device open, the cache can
 * therefore hold outdated data, and dirty pages that were written while this node was not the
 * leader.
 */
#ifndef RF_FENCE_FENCER_GATE_CACHE_H
#define RF_FENCE_FENCER_GATE_CACHE_H

#include "dm.h"

/* Wait until the device `name` has no openers. Returns false if it is still open at `until_ms`
 * (rf_fencer_now_ms()), or if a revoke request is pending. */
bool rf_gate_wait_unused(const char *name, uint64_t until_ms);

/*
 * Empty the page cache of the closed gate device `name`, whose status is `s`, and discard its
 * dirty pages. Retries until the time `until_ms`. Returns NULL on success, or the reason for
 * the failure.
 *
 * The previous leader must already be fenced. Otherwise its writes could make the cache
 * outdated again.
 */
const char *rf_gate_empty_cache(const char *name, const struct rf_dm_status *s,
				uint64_t until_ms);

#endif
