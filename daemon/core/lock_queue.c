/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Orders the waiters for a lock by tickets, which they publish in their lock records. A place
 * in the queue only makes other requests yield, so safety never depends on it.
 *
 * A ticket is the arrival time on a clock that is never behind the wall clock or a ticket that
 * this node has read. A wrong wall clock therefore cannot keep a host at the front.
 */
#include "state.h"

/* Number of heartbeats for which a free lock is reserved for an earlier waiter. */
#define TURN_HEARTBEATS 2u

/* Advance the ticket clock to at least `least_ms`, and return its time. */
static uint64_t raise_clock(struct rf_core *c, uint64_t least_ms)
{
	const uint64_t boot_ms = c->now / RF_MS_NS;

	if (boot_ms + c->lock_queue.clock_offset_ms < least_ms)
		c->lock_queue.clock_offset_ms = least_ms - boot_ms;
	return boot_ms + c->lock_queue.clock_offset_ms;
}

void rf_lock_queue_on_record(struct rf_core *c, const struct lock_request *r,
			     struct lock_view *view, const void *record)
{
	struct rf_lock_trailer t;

	view->has_trailer = rf_lock_trailer_decode(record, &t);
	view->place.mode = RF_MODE_NONE;
	for (uint32_t i = 0; i < t.places; i++)
		if (t.place[i].name_hash == r->turn.place.name_hash) {
			view->place = t.place[i];
			raise_clock(c, view->place.ticket + 1);
		}
}

bool rf_lock_queue_is_lock_used(const struct rf_core *c, const struct lock_request *r)
{
	rf_each_other (c, j)
		if (r->view[j].wanted &&
		    r->view[j].head.epoch >= rf_fenced_below(&c->volume[rf_host_lease_of(j)]))
			return true;
	return r->entry.held != RF_MODE_NONE;
}

static bool is_earlier_waiter(const struct rf_core *c, const struct lock_request *r,
			      uint32_t node)
{
	const struct volume *lease = &c->volume[rf_host_lease_of(node)];
	const struct lock_view *view = &r->view[node];

	if (!rf_modes_conflict(r->mode, view->place.mode) ||
	    view->head.epoch != lease->claim.epoch || !rf_eviction_host_leads(c, lease))
		return false;
	return view->place.ticket != r->turn.place.ticket
		       ? view->place.ticket < r->turn.place.ticket
		       : node < c->me;
}

bool rf_lock_queue_may_be_next(const struct rf_core *c, const struct lock_request *r)
{
	rf_each_other (c, j)
		if (!r->view[j].has_changed && is_earlier_waiter(c, r, j))
			return false;
	return true;
}

uint32_t rf_lock_queue_advance(struct rf_core *c, struct lock_request *r)
{
	struct lock_turn *t = &r->turn;
	uint64_t tickets = 0;
	uint32_t earlier = 0;

	if (!t->is_published)
		t->place.ticket = raise_clock(c, c->unix_ns / RF_MS_NS) - t->waited_ms;
	/* An earlier writer waits for this host, so a conversion must not wait for that writer.
	 */
	if (r->entry.held && r->mode > r->entry.held)
		return 0;
	rf_each_other (c, j)
		if (RF_RULE(LOCK_QUEUE, is_earlier_waiter(c, r, j))) {
			tickets += r->view[j].place.ticket;
			earlier = j;
		}
	if (tickets != t->earlier_tickets || rf_lock_queue_is_lock_used(c, r))
		t->progress_ns = c->now;
	t->earlier_tickets = tickets;
	return RF_RULE(LOCK_TURN, c->now - t->progress_ns >= TURN_HEARTBEATS * c->hb_ns)
		       ? 0
		       : earlier;
}

void rf_lock_queue_fill_trailer(const struct rf_core *c, uint32_t bucket,
				struct rf_lock_trailer *t)
{
	rf_each_lock_request (c, r)
		if (r->bucket == bucket && r->turn.is_published &&
		    t->places < RF_LOCK_PLACES_MAX)
			t->place[t->places++] = r->turn.place;
}
