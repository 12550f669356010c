/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the flushes of the host's page cache at the start and end of a leadership. */
#ifndef RF_DAEMON_CORE_CACHE_H
#define RF_DAEMON_CORE_CACHE_H

#include "core.h"

struct volume;

/* Tracks the most recent request to flush a volume's page cache. */
struct cache_flush {
	uint64_t epoch, retry_ns;
	enum rf_role stage;
	bool is_pending, is_done;
};

/*
 * Return true if this node's current role on the volume requires no further page cache flush.
 */
bool rf_cache_is_flushed(const struct volume *v);
void rf_cache_on_flushed(struct rf_core *c, struct volume *v, uint32_t result);
void rf_cache_set_deadline(struct rf_core *c, const struct volume *v);
void rf_cache_advance(struct rf_core *c, struct volume *v);

#endif
