/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the order in which the hosts of a pool receive a lock that they wait for. */
#ifndef RF_DAEMON_CORE_LOCK_QUEUE_H
#define RF_DAEMON_CORE_LOCK_QUEUE_H

#include "core.h"

struct lock_request;
struct lock_view;

struct lock_queue {
	uint64_t clock_offset_ms; /* Difference between the ticket clock and the boot clock. */
	/* The places of the programs that wait for other programs of this host. */
	struct local_place {
		struct rf_lock_place place;
		uint32_t bucket;
	} local[RF_CORE_LOCK_REQUESTS];
	uint32_t end; /* All local places from this index on are unused. */
};

/* The position of one request in the queue of its lock. */
struct lock_turn {
	struct rf_lock_place place;
	bool is_published;  /* This node's record shows the place, so its ticket is final. */
	uint64_t waited_ms; /* Time for which the program had waited before the request. */
	/* The sum of the earlier tickets, and the last time at which the queue made progress.
	 */
	uint64_t earlier_tickets, progress_ns;
};

void rf_lock_queue_set_place(struct rf_core *c, const struct rf_core_lock_request *request);
/* Store in `view` the first conflicting place that a node's newest record has for the requested
 * lock. */
void rf_lock_queue_on_record(struct rf_core *c, const struct lock_request *r,
			     struct lock_view *view, const void *record);
/* Return true if any host holds or requests the lock. */
bool rf_lock_queue_is_lock_used(const struct rf_core *c, const struct lock_request *r);
/* Return true if no earlier waiter is known whose record is unchanged. */
bool rf_lock_queue_may_be_next(const struct rf_core *c, const struct lock_request *r);
/* Update the turn of a request. Returns a node that must be served first, or 0. */
uint32_t rf_lock_queue_advance(struct rf_core *c, struct lock_request *r);
void rf_lock_queue_fill_trailer(const struct rf_core *c, uint32_t bucket,
				struct rf_lock_trailer *trailer);

#endif
