/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Orders the waiters for a lock by tickets, which they publish in their lock records. A place
 * in the queue only makes other requests yield, so safety never depends on it.
 *
 * As in Lamport's bakery algorithm, a waiter reads the records of its bucket after its arrival,
 * and draws a ticket above all that they contain. No clock takes part. The tickets of release
 * 0.4.0 are times, but that release also serves the lowest first and draws above those it
 * reads.
 */
#include "state.h"

/* Number of heartbeats for which a free lock is reserved for a silent host. */
#define TURN_HEARTBEATS 2u
/* Two requests of one program report the same arrival within this time. */
#define ARRIVAL_ERROR_NS (10 * RF_MS_NS)

#define each_local_place(c, l)                                                                \
	for (auto l = (c)->lock_queue.local; l < (c)->lock_queue.local + (c)->lock_queue.end; \
	     l++)                                                                             \
		if (l->place.mode)

/* Return the place with the highest ticket that this node has in a bucket, or zeros. */
static struct rf_lock_place find_last_place(const struct rf_core *c, uint32_t bucket)
{
	struct rf_lock_place last = {};

	rf_each_lock_request (c, r)
		if (r->bucket == bucket && r->turn.is_published &&
		    r->turn.place.ticket > last.ticket)
			last = r->turn.place;
	each_local_place (c, l)
		if (l->bucket == bucket && l->place.ticket > last.ticket)
			last = l->place;
	return last;
}

/* Return a ticket behind this node's places, and behind the highest ticket of the others. */
static uint64_t draw_ticket(const struct rf_core *c, uint32_t bucket, uint64_t last_ticket)
{
	rf_assert(last_ticket <= RF_COUNT_MAX);
	return rf_min_u64(rf_max_u64(find_last_place(c, bucket).ticket, last_ticket) + 1,
			  RF_COUNT_MAX);
}

void rf_lock_queue_on_cancel(struct rf_core *c, const struct lock_request *r)
{
	if (r->turn.is_published)
		c->lock_queue.cancelled[r->turn.place.name_hash % RF_LOCK_CANCELLED_PLACES] =
			(struct cancelled_place){r->turn.place, r->turn.arrived_ns};
}

struct lock_turn rf_lock_queue_begin_turn(const struct rf_core *c,
					  const struct rf_core_lock_request *request)
{
	const uint32_t hash = rf_lock_name_hash(request->name);
	const struct cancelled_place *old =
		&c->lock_queue.cancelled[hash % RF_LOCK_CANCELLED_PLACES];
	struct lock_turn turn = {
		.place = {0, hash, (uint8_t)request->mode},
		.arrived_ns = c->now - rf_min_u64(request->waited_ms * RF_MS_NS, c->now)};

	if (request->waited_ms && old->place.name_hash == hash &&
	    turn.arrived_ns <= old->arrived_ns + ARRIVAL_ERROR_NS)
		turn.kept_ticket = old->place.ticket;
	return turn;
}

void rf_lock_queue_set_place(struct rf_core *c, const struct rf_core_lock_request *request)
{
	struct local_place *l = &c->lock_queue.local[request->id];
	struct lock_turn turn;

	rf_assert(request->id < RF_CORE_LOCK_REQUESTS);
	c->lock_queue.end = (uint32_t)rf_max_u64(c->lock_queue.end, request->id + 1);
	if (l->place.ticket && rf_own_lease_epoch(c))
		rf_lock_table_rewrite(c, l->bucket);
	*l = (struct local_place){};
	if (request->mode == RF_MODE_NONE)
		return;
	turn = rf_lock_queue_begin_turn(c, request);
	*l = (struct local_place){{turn.kept_ticket, turn.place.name_hash, turn.place.mode},
				  rf_lock_bucket(&c->super, request->name),
				  c->lock_queue.read.tag + 1};
	if (l->place.ticket && rf_own_lease_epoch(c))
		rf_lock_table_rewrite(c, l->bucket);
}

/* Begin to read the bucket of the oldest local place without a ticket, if there is one. */
static void begin_queue_read(struct rf_core *c)
{
	struct queue_read *read = &c->lock_queue.read;
	const struct local_place *oldest = NULL;

	rf_assert(!read->repeat_ns);
	each_local_place (c, l)
		if (!l->place.ticket && (!oldest || l->first_read < oldest->first_read))
			oldest = l;
	if (oldest)
		*read = (struct queue_read){.tag = read->tag + 1,
					    .repeat_ns = c->now + c->hb_ns,
					    .bucket = oldest->bucket};
}

void rf_lock_queue_submit_reads(struct rf_core *c)
{
	struct queue_read *read = &c->lock_queue.read;
	struct disk_request io = {
		.purpose = OP_LOCK_READ, .volume = RF_NO_VOLUME, .index = RF_LOCK_QUEUE_READ};

	if (!read->repeat_ns)
		begin_queue_read(c);
	if (!read->repeat_ns || !rf_own_lease_epoch(c))
		return;
	if (c->now >= read->repeat_ns) {
		read->repeat_ns = c->now + c->hb_ns;
		read->submitted = read->done;
	}
	io.tag = read->tag;
	for (uint32_t d = 0; d < c->disks; d++)
		if (!(read->submitted & DISK_BIT(d)) &&
		    c->io.lock_reads[d] < RF_CORE_LOCK_IO_MAX && rf_op_start(c, d, &io))
			read->submitted |= DISK_BIT(d);
}

/* Return the highest of `ticket` and the tickets of a trailer. */
static uint64_t find_last_ticket(const struct rf_lock_trailer *t, uint64_t ticket)
{
	rf_assert(t->places <= RF_LOCK_PLACES_MAX);
	for (uint32_t i = 0; i < t->places; i++)
		ticket = rf_max_u64(ticket, t->place[i].ticket);
	return ticket;
}

void rf_lock_queue_on_read(struct rf_core *c, const struct disk_op *op,
			   const void *const record[])
{
	struct queue_read *read = &c->lock_queue.read;
	struct rf_lock_trailer t;
	uint64_t ticket;

	rf_assert(op->index == RF_LOCK_QUEUE_READ && op->tag <= read->tag);
	if (op->tag != read->tag || !read->repeat_ns)
		return;
	rf_each_other (c, j)
		if (record[j] && rf_lock_trailer_decode(record[j], &t))
			read->last_ticket = find_last_ticket(&t, read->last_ticket);
	read->done |= DISK_BIT(op->disk);
	if (!rf_is_majority(c, read->done))
		return;
	read->repeat_ns = 0;
	ticket = draw_ticket(c, read->bucket, read->last_ticket);
	each_local_place (c, l)
		if (!l->place.ticket && l->bucket == read->bucket && l->first_read <= read->tag)
			l->place.ticket = ticket;
	if (rf_own_lease_epoch(c))
		rf_lock_table_rewrite(c, read->bucket);
}

void rf_lock_queue_on_record(struct lock_request *r, struct lock_view *view, const void *record)
{
	struct rf_lock_trailer t;

	view->has_trailer = rf_lock_trailer_decode(record, &t);
	view->place.mode = RF_MODE_NONE;
	r->turn.last_ticket = find_last_ticket(&t, r->turn.last_ticket);
	for (const struct rf_lock_place *p = t.place; p < t.place + t.places; p++)
		if (p->name_hash == r->turn.place.name_hash &&
		    rf_modes_conflict(r->mode, p->mode) &&
		    (!view->place.mode || p->ticket < view->place.ticket))
			view->place = *p;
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

/*
 * Give a request the first ticket that this node has for its lock. The other nodes yield to
 * that ticket, so with any later one the request could yield to them in turn.
 */
static void update_ticket(const struct rf_core *c, struct lock_request *r)
{
	struct lock_turn *t = &r->turn;

	if (!t->is_published)
		t->place.ticket = t->kept_ticket ?: draw_ticket(c, r->bucket, t->last_ticket);
	each_local_place (c, l)
		if (l->place.ticket && l->place.name_hash == t->place.name_hash)
			t->place.ticket = rf_min_u64(t->place.ticket, l->place.ticket);
}

uint32_t rf_lock_queue_advance(struct rf_core *c, struct lock_request *r, bool has_obstacle)
{
	struct lock_turn *t = &r->turn;
	uint64_t tickets = 0, turn_ns = TURN_HEARTBEATS * c->hb_ns;
	uint32_t earlier = 0;

	update_ticket(c, r);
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
	rf_assert(place.mode != RF_MODE_NONE && place.ticket);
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
	const struct rf_lock_place last = find_last_place(c, bucket);

	rf_each_lock_request (c, r)
		if (r->bucket == bucket && r->turn.is_published)
			add_place(t, r->turn.place);
	each_local_place (c, l)
		if (l->place.ticket && l->bucket == bucket)
			add_place(t, l->place);
	/* A later waiter must also draw its ticket behind the places that are omitted. */
	if (last.ticket > find_last_ticket(t, 0) && t->places < RF_LOCK_PLACES_MAX)
		t->place[t->places++] = last;
}
