/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The part of a fencer that serves RF_FENCE_FLUSH, whatever its driver is. The work is done in
 * a thread that sends its own replies, so a device that hangs delays no other request.
 */
#ifndef RF_FENCE_FENCER_CACHE_FLUSHER_H
#define RF_FENCE_FENCER_CACHE_FLUSHER_H

#include <stdbool.h>

#include "ringfence/fence.h"

/* Remove the parameters cache=PATH from `params` and start the thread if there are any.
 * Returns 0 or -errno. */
int rf_flusher_start(char **params);
/* Call for each request. Returns true if the request is not for the driver. Never blocks. */
bool rf_flusher_handle_request(const struct rf_fence_request *request);
/* Call before the fencer exits. Waits until the grace of a lease that is still open is over. */
void rf_flusher_stop(void);

#endif
