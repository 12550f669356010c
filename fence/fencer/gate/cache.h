/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The page cache of a gate device must not cross into a new epoch.
 *
 * A closed gate passes reads, and the page cache accepts buffered writes without consulting the
 * target. Linux empties the cache only at the last close (block/bdev.c, blkdev_put_whole). If a
 * process keeps the device open on a standby, the cache can therefore contain data that another
 * leader has overwritten, and dirty pages that were written without an epoch.
 */
#ifndef RF_FENCE_FENCER_GATE_CACHE_H
#define RF_FENCE_FENCER_GATE_CACHE_H

#include "dm.h"

/* Wait until the device `name` has no openers. Returns false if it is still open at `until_ms`
 * (rf_fencer_now_ms()), or if a revoke request is pending. */
bool rf_gate_wait_unused(const char *name, uint64_t until_ms);

/*
 * Empty the page cache of the closed gate device `name`, whose status is `s`. Dirty pages are
 * discarded, because the gate fails their writeback. Call this only after the previous leader
 * has been fenced, so that every later read returns current data. Retries until `until_ms`.
 * Returns NULL on success, or the reason for the failure.
 */
const char *rf_gate_empty_cache(const char *name, const struct rf_dm_status *s,
				uint64_t until_ms);

#endif
