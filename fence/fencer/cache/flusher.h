/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves RF_FENCE_FLUSH requests for every driver. A separate thread does the work and sends
 * its own replies, so a hung device delays no other request.
 */
#ifndef RF_FENCE_FENCER_CACHE_FLUSHER_H
#define RF_FENCE_FENCER_CACHE_FLUSHER_H

#include "ringfence/fence.h"

/*
 * Start the thread that flushes the page cache, if `params` contains any cache=PATH parameter.
 * These parameters are removed from `params`. Returns 0 or -errno.
 */
int rf_flusher_start(char **params);
/*
 * Pass a request from ringfenced to the thread that flushes the page cache. Call this for every
 * request type, because a REVOKE can also trigger a writeback. This does not block. Returns
 * true if the request is a FLUSH, which needs no further handling, or false if the fence driver
 * must answer the request.
 */
bool rf_flusher_handle_request(const struct rf_fence_request *request);
/*
 * Stop the flusher thread before the fencer exits. If this node still has a lease, the call
 * waits until the lease and the grace period have ended.
 */
void rf_flusher_stop(void);

#endif
