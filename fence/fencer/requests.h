/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Queues the requests that the daemon sends on RF_FENCE_FD. A busy driver can check the queue
 * for a REVOKE with rf_fencer_has_urgent_request() (driver.h).
 */
#ifndef RF_FENCE_FENCER_REQUESTS_H
#define RF_FENCE_FENCER_REQUESTS_H

#include "ringfence/fence.h"

/* Take the next request from the queue without waiting. Return false if there is none. */
bool rf_requests_dequeue(struct rf_fence_request *r);
/* Return true if the daemon has closed the socket and the queue is empty. */
bool rf_requests_at_eof(void);
void rf_requests_send_reply(const struct rf_fence_reply *reply);

/* Returns true if it takes over the request and its reply. It must not block. */
typedef bool (*rf_request_taker)(void *ctx, const struct rf_fence_request *request);
/* Offer each request to `take` as soon as it is received, even while a driver is busy. */
void rf_requests_divert(rf_request_taker take, void *ctx);

#endif
