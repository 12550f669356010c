/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves RF_FENCE_FLUSH requests for every driver. A separate thread does the work and sends
 * its own replies, so a hung device delays no other request.
 */
#ifndef RF_FENCE_FENCER_CACHE_FLUSHER_H
#define RF_FENCE_FENCER_CACHE_FLUSHER_H

#include <stdbool.h>

#include "ringfence/fence.h"

/* Remove the parameters cache=PATH from `params` and start the thread if there are any.
 * Returns 0 or -errno. */
int rf_flusher_start(char **params);
/*
 * Pass a request to the flusher without blocking. Call this for every request. Returns true if
 * the flusher has consumed the request, or false if the driver must serve it.
 */
bool rf_flusher_handle_request(const struct rf_fence_request *request);
/*
 * Stop the flusher thread before the fencer exits. If this node still has a lease, the call
 * waits until the lease and the grace period have ended.
 */
void rf_flusher_stop(void);

#endif
