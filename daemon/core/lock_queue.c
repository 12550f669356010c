/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Orders the waiters for a lock by tickets, which they publish in their lock records. A place
 * in the queue only makes other requests yield, so safety never depends on it.
 *
 * A ticket is the arrival time on a clock that is never behind the wall clock or a ticket that
 * this node has read. A wrong wall clock therefore cannot keep a host at the front.
 */
#include "state.h"

/* Number of heartbeats for which a free lock is reserved for a silent host. */
#define TURN_HEARTBEATS 2u

/* Advance the ticket clock to at least `least_ms`, and return its time. */
static uint64_t raise_clock(struct rf_core *c, uint64_t least_ms)
{
	const uint64_t boot_ms = c->now / RF_MS_NS;

	if (boot_ms + c->lock_queue.clock_offset_ms < least_ms)
		c->lock_queue.clock_offset_ms = least_ms - boot_ms;
	return boot_ms + c->lock_queue.clock_offset_ms;
}

void rf_lock_queue_set_place(struct rf_core *c, const struct rf_core_lock_request *request)
{
	struct local_place *l = &c->lock_queue.local[request->id];

	rf_assert(request->id < RF_CORE_LOCK_REQUESTS);
	c->lock_queue.end = (uint32_t)rf_max_u64(c->lock_queue.end, request->id + 1);
	l->place.mode = (uint8_t)request->mode;
	if (request->mode != RF_MODE_NONE) {
		l->place.ticket = raise_clock(c, c->unix_ns / RF_MS_NS) - request->waited_ms;
		l->place.name_hash = rf_lock_name_hash(request->name);
		l->bucket = rf_lock_bucket(&c->super, request->name);
	}
	if (rf_own_lease_epoch(c))
		rf_lock_table_rewrite(c, l->bucket);
}

void rf_lock_queue_on_record(struct rf_core *c, const struct lock_request *r,
			     struct lock_view *view, const void *record)
{
	struct rf_lock_trailer t;

	view->has_trailer = rf_lock_trailer_decode(record, &t);
	view->place.mode = RF_MODE_NONE;
	for (const struct rf_lock_place *p = t.place; p < t.place + t.places; p++) {
		if (p->name_hash != r->turn.place.name_hash)
			continue;
		/* If the other clock is ahead, the arrival of this request counts as later. */
		if (p->ticket >= raise_clock(c, c->unix_ns / RF_MS_NS))
			raise_clock(c, p->ticket + 1 +
					       (r->turn.is_published
							? 0
							: (c->now - r->began_ns) / RF_MS_NS));
		if (rf_modes_conflict(r->mode, p->mode) &&
		    (!view->place.mode || p->ticket < view->place.ticket))
			view->place = *p;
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
	const bool has_lapsed = c->peer[node].health & RF_HEALTH_NO_RENEWAL;

	/* LOCK_QUEUE: Without a network, a record can show a lease with an unread claim. */
	if (!view->place.mode || view->head.epoch < lease->claim.epoch ||
	    (view->head.epoch == lease->claim.epoch && !rf_eviction_host_leads(c, lease)))
		return false;
	/* A host that does not renew its lease goes last, because the next waiter would evict
	 * it. */
	if (has_lapsed != rf_own_lease_has_lapsed(c))
		return !has_lapsed;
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

/* Return the ticket of a request, which serves the first local waiter for its lock. */
static uint64_t draw_ticket(struct rf_core *c, const struct lock_request *r)
{
	uint64_t ticket = raise_clock(c, c->unix_ns / RF_MS_NS) - r->turn.waited_ms -
			  (c->now - r->began_ns) / RF_MS_NS;

	for (uint32_t i = 0; i < c->lock_queue.end; i++) {
		const struct rf_lock_place *p = &c->lock_queue.local[i].place;

		if (p->mode && p->name_hash == r->turn.place.name_hash)
			ticket = rf_min_u64(ticket, p->ticket);
	}
	return ticket;
}

uint32_t rf_lock_queue_advance(struct rf_core *c, struct lock_request *r, bool has_obstacle)
{
	struct lock_turn *t = &r->turn;
	uint64_t tickets = 0, turn_ns = TURN_HEARTBEATS * c->hb_ns;
	uint32_t earlier = 0;

	if (!t->is_published)
		t->place.ticket = draw_ticket(c, r);
	/* An earlier writer waits for this host, so a conversion must not wait for that writer.
	 */
	if (r->entry.held && r->mode > r->entry.held)
		return 0;
	rf_each_other (c, j)
		if (RF_RULE(LOCK_QUEUE, is_earlier_waiter(c, r, j))) {
			tickets += r->view[j].place.ticket;
			earlier = j;
			/* A running host may only have a slow disk. */
			if (c->now - c->volume[rf_host_lease_of(j)].detector.seen_ns < turn_ns)
				turn_ns = c->lease_ns;
		}
	/* A lock is not free while an unreadable record may contain it (rule LOCK_TURN). */
	if (tickets != t->earlier_tickets || has_obstacle || rf_lock_queue_is_lock_used(c, r))
		t->progress_ns = c->now;
	t->earlier_tickets = tickets;
	return RF_RULE(LOCK_TURN, c->now - t->progress_ns >= turn_ns) ? 0 : earlier;
}

/* Add a place to a trailer, which needs only the first place for each lock and mode. */
static void add_place(struct rf_lock_trailer *t, struct rf_lock_place place)
{
	rf_assert(place.mode != RF_MODE_NONE);
	for (struct rf_lock_place *p = t->place; p < t->place + t->places; p++)
		if (p->name_hash == place.name_hash && p->mode == place.mode) {
			p->ticket = rf_min_u64(p->ticket, place.ticket);
			return;
		}
	if (t->places < RF_LOCK_PLACES_MAX)
		t->place[t->places++] = place;
}

void rf_lock_queue_fill_trailer(const struct rf_core *c, uint32_t bucket,
				struct rf_lock_trailer *t)
{
	const struct local_place *local = c->lock_queue.local;

	rf_each_lock_request (c, r)
		if (r->bucket == bucket && r->turn.is_published)
			add_place(t, r->turn.place);
	for (uint32_t i = 0; i < c->lock_queue.end; i++)
		if (local[i].place.mode && local[i].bucket == bucket)
			add_place(t, local[i].place);
}
