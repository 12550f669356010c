/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the daemon asks on RF_FENCE_FD, in order; a driver may look for a revoke behind the
 * request that it serves (rf_fencer_has_urgent_request, driver.h). */
#ifndef RF_FENCE_FENCER_REQUESTS_H
#define RF_FENCE_FENCER_REQUESTS_H

#include <stdbool.h>

#include "ringfence/fence.h"

/* The next one, if there is any; does not wait. */
bool rf_requests_dequeue(struct rf_fence_request *r);
/* No daemon any more, and nothing left of what it asked. */
bool rf_requests_at_eof(void);
void rf_requests_send_reply(const struct rf_fence_reply *reply);

#endif
