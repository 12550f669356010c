/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Acquires, converts and releases the locks of a pool.
 *
 * A node writes the mode that it wants to its own record, and then reads the records of all
 * nodes. Two nodes that do this on a majority of the disks have a disk in common, so at least
 * one of them sees the other. No consensus is needed for the lock itself, because the entry of
 * a failed node becomes void through the eviction of its host (eviction.c).
 */
#include <string.h>

#include "state.h"

/* Number of heartbeats for which a request waits until a live host rewrites its record. */
#define REWRITE_HEARTBEATS 4u
/* Number of heartbeats after which a waiter reads the records in case a notice was lost. */
#define NOTICE_HEARTBEATS 4u

/* The reasons why another node prevents a grant. */
enum lock_obstacle {
	OBSTACLE_NONE,
	OBSTACLE_REQUEST, /* The node wants a conflicting mode, and may have been granted it. */
	OBSTACLE_HOLDER,
	OBSTACLE_UNREADABLE,
	OBSTACLE_SWITCH, /* The node may hold any lock in the preceding quorum area. */
	OBSTACLE_BALLOT, /* The node's ballot must show whether its record matters. */
};

struct lock_assessment {
	/* The result if the request ended now, and whether waiting is pointless. */
	struct rf_core_lock_reply reply;
	bool is_final;
	bool must_yield;
	bool is_settled; /* Only a release or a withdrawal by `reply.node` can change the
			    result. */
};

void rf_locks_init(struct rf_core *c, struct lock_request *requests, struct lock_view *views)
{
	c->locks.request = requests;
	for (size_t i = 0; i < RF_CORE_LOCK_REQUESTS; i++)
		requests[i].view = views + i * (c->nodes + 1);
}

static void finish_request(struct rf_core *c, struct lock_request *r,
			   struct rf_core_lock_reply reply)
{
	rf_assert(r->attempt && c->locks.pending);
	if ((r->entry.wanted != r->entry.held || r->turn.is_published) &&
	    reply.result != RF_CORE_LOCK_NO_LEASE) {
		if (reply.result == RF_CORE_LOCK_OK)
			r->entry.held = r->entry.wanted;
		r->entry.wanted = r->entry.held;
		rf_lock_table_set(c, &r->entry);
		if (reply.result != RF_CORE_LOCK_OK)
			rf_lock_table_announce(c, r->bucket);
	}
	reply.id = r->id;
	reply.is_interim = false;
	rf_emit(c, RF_DO_LOCK)->lock = reply;
	r->attempt = 0;
	if (!--c->locks.pending)
		c->locks.end = 0;
}

static void finish_with(struct rf_core *c, struct lock_request *r,
			enum rf_core_lock_result result)
{
	finish_request(c, r, (struct rf_core_lock_reply){.result = result});
}

/* Return the time of the next reads. The interval grows with the age of the request. */
static uint64_t get_poll_ns(const struct rf_core *c, const struct lock_request *r)
{
	uint64_t wait_ns = c->hb_ns / 64 + (r->polled_ns - r->began_ns) / 2;
	uint64_t limit_ns =
		r->reported.result == RF_CORE_LOCK_CONFLICT ? c->hb_ns / 4 : c->hb_ns;

	if (r->deferred_ns)
		return r->deferred_ns;
	if (r->awaits_notice)
		return r->polled_ns + NOTICE_HEARTBEATS * c->hb_ns;
	return r->polled_ns + rf_min_u64(wait_ns, limit_ns);
}

static void repeat_reads(const struct rf_core *c, struct lock_request *r)
{
	r->polled_ns = c->now;
	r->deferred_ns = 0;
	r->submitted = 0;
	r->has_queried = r->awaits_notice;
}

/* Begin a new series of reads, and discard all earlier ones. */
static void reset_reads(struct rf_core *c, struct lock_request *r)
{
	r->attempt = ++c->locks.attempts;
	r->durable_ns = 0;
	r->read_done = 0;
	r->awaits_notice = false;
	memset(r->view, 0, sizeof(*r->view) * (c->nodes + 1));
	repeat_reads(c, r);
}

void rf_locks_discard_reads(struct rf_core *c)
{
	rf_each_lock_request (c, r)
		reset_reads(c, r);
}

bool rf_locks_await_switch(const struct rf_core *c, const struct volume *lease)
{
	return RF_RULE(MIGRATE_LOCKS, c->super.changes) && lease->is_foreign_lease &&
	       lease->claim.epoch && !rf_fenced_below(lease);
}

/* Write the mode that this node wants. */
static void begin_attempt(struct rf_core *c, struct lock_request *r)
{
	rf_assert(r->mode >= r->entry.held);
	reset_reads(c, r);
	r->entry.wanted = (uint8_t)r->mode;
	if (!rf_lock_table_set(c, &r->entry)) {
		rf_assert(r->entry.held == RF_MODE_NONE);
		r->entry.wanted = RF_MODE_NONE;
		finish_with(c, r, RF_CORE_LOCK_FULL);
		return;
	}
	r->version = c->lock_table.bucket[r->bucket].version;
	if (r->mode == r->entry.held)
		rf_lock_table_announce(c, r->bucket);
	else
		r->partner_version =
			c->lock_table.bucket[rf_lock_partner(&c->super, r->bucket)].version;
	if (r->waits)
		r->until_ns = c->now + rf_eviction_limit_ns(c);
}

/*
 * Publish the place of a waiter. If the request yields, also withdraw the wanted mode. A host
 * that fails in that state needs no eviction, because it cannot hold the lock.
 */
static void queue_request(struct rf_core *c, struct lock_request *r, bool yields)
{
	const bool withdraws = yields && r->entry.wanted != r->entry.held;

	if (!withdraws && r->turn.is_published == r->waits)
		return;
	if (withdraws)
		r->entry.wanted = r->entry.held;
	r->turn.is_published = r->waits;
	rf_lock_table_set(c, &r->entry);
	if (withdraws)
		rf_lock_table_announce(c, r->bucket);
}

/* Return an unused request, or NULL if there is none or the lock already has a request. */
static struct lock_request *allocate_request(struct rf_core *c, const struct rf_lock_entry *e)
{
	rf_each_lock_request (c, r)
		if (!memcmp(r->entry.name, e->name, sizeof(e->name)))
			return NULL;
	for (uint32_t i = 0, last = RF_CORE_LOCK_REQUESTS - c->locks.pending; last; i++) {
		/*
		 * Avoid an entry for which a read of the previous request is still in flight.
		 */
		if (c->locks.request[i].attempt || (--last && c->io.lock_read_busy[i]))
			continue;
		c->locks.end = (uint32_t)rf_max_u64(c->locks.end, i + 1);
		return &c->locks.request[i];
	}
	return NULL;
}

void rf_locks_on_request(struct rf_core *c, const struct rf_core_lock_request *request)
{
	bool has_lease = rf_super_is_pool(&c->super) && rf_own_lease_epoch(c);
	struct rf_lock_entry entry = {0};
	struct lock_request *r = NULL;
	uint32_t bucket = 0;

	if (request->sets_place) {
		rf_lock_queue_set_place(c, request);
		return;
	}
	if (request->cancels) {
		rf_each_lock_request (c, old)
			if (old->id == request->id && old->reported.result &&
			    rf_own_lease_epoch(c)) {
				rf_lock_queue_on_cancel(c, old);
				finish_request(c, old, old->reported);
			}
		return;
	}
	if (has_lease) {
		rf_assert(rf_lock_name_is_valid(request->name));
		rf_assert(request->mode <= RF_MODE_EXCLUSIVE);
		bucket = rf_lock_bucket(&c->super, request->name);
		entry = rf_lock_record_find(rf_core_lock_record(c, bucket), request->name);
		r = allocate_request(c, &entry);
	}
	if (!r) {
		rf_emit(c, RF_DO_LOCK)->lock = (struct rf_core_lock_reply){
			.id = request->id,
			.result = has_lease ? RF_CORE_LOCK_BUSY : RF_CORE_LOCK_NO_LEASE};
		return;
	}
	if (request->mode < entry.held)
		entry.held = (uint8_t)request->mode;
	entry.wanted = entry.held;
	*r = (struct lock_request){.id = request->id,
				   .mode = request->mode,
				   .bucket = bucket,
				   .waits = request->waits,
				   .joins = request->joins && entry.held == request->mode,
				   .spares_readers = request->spares_readers,
				   .turn = rf_lock_queue_begin_turn(c, request),
				   .entry = entry,
				   .began_ns = c->now,
				   .until_ns = c->now + rf_eviction_limit_ns(c),
				   .view = r->view};
	c->locks.pending++;
	/*
	 * A request that will probably wait reads first, so that it disturbs no other request.
	 */
	if (r->joins ||
	    (r->waits && r->mode > entry.held && rf_bit_get(c->locks.contended, r->bucket)))
		reset_reads(c, r);
	else
		begin_attempt(c, r);
}

/* Return a node's record from the data of an OP_LOCK_READ, or NULL if it is invalid. */
static const void *get_read_record(const struct rf_core *c, const uint8_t *records,
				   uint32_t bucket, uint32_t node)
{
	const void *record =
		records + (size_t)(bucket % 2 * c->nodes + node - 1) * c->super.id.stride_bytes;

	return rf_lock_record_check(record, &c->super.id, bucket, node) == RF_RECORD_OK ? record
											: NULL;
}

/* Return true if an old write has replaced the version that may contain the requested lock. */
static bool is_record_outdated(const struct rf_core *c, const struct lock_request *r,
			       const uint8_t *records, const void *record, uint32_t node)
{
	const void *partner =
		get_read_record(c, records, rf_lock_partner(&c->super, r->bucket), node);

	return partner &&
	       rf_lock_record_head(partner).epoch >=
		       rf_fenced_below(&c->volume[rf_host_lease_of(node)]) &&
	       rf_lock_record_is_outdated(record, partner, r->entry.name);
}

static void handle_queue_read(struct rf_core *c, const struct disk_op *op,
			      const uint8_t *records)
{
	const void *record[RF_NODES_MAX + 1] = {};

	rf_each_other (c, j)
		record[j] = get_read_record(c, records, c->lock_queue.read.bucket, j);
	rf_lock_queue_on_read(c, op, record);
}

static void handle_request_read(struct rf_core *c, const struct disk_op *op,
				const uint8_t *records)
{
	struct lock_request *r = &c->locks.request[op->index];
	bool is_contended = false;

	rf_assert(op->index < RF_CORE_LOCK_REQUESTS);
	if (op->tag != r->attempt)
		return;
	r->read_done |= DISK_BIT(op->disk);
	rf_each_other (c, j) {
		const void *record = get_read_record(c, records, r->bucket, j);
		struct lock_view *view = &r->view[j];
		struct rf_lock_entry entry;
		uint64_t limit;

		view->is_corrupt |= !record;
		if (!record)
			continue;
		limit = rf_lock_placeholder_limit(rf_lock_record_head(record));
		if (RF_RULE(LOCK_PLACEHOLDER, limit)) {
			if (!view->placeholders || limit < view->placeholder_limit)
				view->placeholder_limit = limit;
			view->placeholders |= DISK_BIT(op->disk);
			continue;
		}
		if (RF_RULE(LOCK_WITNESS, is_record_outdated(c, r, records, record, j)))
			continue;
		view->readable |= DISK_BIT(op->disk);
		if (!rf_lock_head_is_newer(rf_lock_record_head(record), view->head))
			continue;
		entry = rf_lock_record_find(record, r->entry.name);
		view->head = rf_lock_record_head(record);
		view->held = entry.held;
		view->wanted = entry.wanted;
		view->has_changed = false;
		rf_lock_queue_on_record(r, view, record);
	}
	rf_each_other (c, j)
		is_contended |= r->view[j].place.mode != RF_MODE_NONE;
	rf_bit_set(c->locks.contended, r->bucket, is_contended);
}

void rf_locks_on_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
		      const uint8_t *records)
{
	rf_assert(!v && op->tag);
	if (records && op->index == RF_LOCK_QUEUE_READ)
		handle_queue_read(c, op, records);
	else if (records)
		handle_request_read(c, op, records);
}

void rf_locks_on_region(struct rf_core *c, const struct volume *v, const struct disk_op *op,
			const uint8_t *region)
{
	const uint32_t node = rf_host_of_lease(v->number);
	struct rf_ballot ballot;
	bool is_valid;

	if (!c->locks.pending || !region)
		return;
	rf_assert(node <= c->nodes);
	is_valid = rf_ballot_decode(region + (size_t)node * c->super.id.stride_bytes,
				    &c->super.id, v->number, node, &ballot) == RF_RECORD_OK;
	rf_each_lock_request (c, r) {
		struct lock_view *view = &r->view[node];

		view->is_corrupt |= !is_valid;
		/* The read must follow the durable request (rule LOCK_PLACEHOLDER). */
		if (!is_valid || !r->durable_ns || op->submitted_ns <= r->durable_ns)
			continue;
		view->ballots |= DISK_BIT(op->disk);
		view->claimed = rf_max_u64(view->claimed, ballot.instance);
	}
}

void rf_locks_request_rewrite(struct rf_core *c, uint32_t node, uint32_t bucket)
{
	if (node < 1 || node > c->nodes || bucket >= c->super.lock_buckets)
		return;
	if (node != c->me)
		rf_eviction_query(c, &c->volume[rf_host_lease_of(node)], bucket, true);
	else if (RF_RULE(LOCK_REWRITE, rf_own_lease_epoch(c)))
		rf_lock_table_rewrite(c, bucket);
}

/* Read again. Waiters further back do so later, so that they do not delay the next holder. */
static void handle_notice(const struct rf_core *c, struct lock_request *r, uint32_t node)
{
	r->view[node].has_changed = true;
	if (!r->turn.is_published || r->entry.held || rf_lock_queue_may_be_next(c, r))
		r->submitted = 0;
	else if (!r->deferred_ns)
		r->deferred_ns = c->now + c->hb_ns / 64;
}

void rf_locks_on_query(struct rf_core *c, uint32_t from, const struct rf_msg *m)
{
	const uint32_t node = m->lock_query.node, bucket = m->lock_query.bucket;

	rf_assert(m->kind == RF_WIRE_LOCK_QUERY);
	if (bucket >= c->super.lock_buckets)
		return;
	/* The sender announces that it has written its own record (rule LOCK_NOTICE). */
	if (node == from && m->lock_query.rewrite) {
		rf_each_lock_request (c, r)
			if (r->bucket == bucket)
				handle_notice(c, r, from);
		return;
	}
	rf_eviction_on_query(c, &c->volume[rf_host_lease_of(node)]);
	if (node != c->me)
		return;
	rf_bit_set(c->locks.contended, bucket, true);
	if (m->lock_query.rewrite)
		rf_locks_request_rewrite(c, c->me, bucket);
	else
		rf_lock_table_check(c, bucket);
}

/* Return the disks on which a read counts for the request. */
static uint8_t get_written_disks(const struct rf_core *c, const struct lock_request *r)
{
	if (!RF_RULE(LOCK_WRITE_FIRST, true))
		return rf_lock_table_disks(c, r->bucket, 0);
	return rf_lock_table_disks(c, r->bucket, r->version) &
	       rf_lock_table_disks(c, rf_lock_partner(&c->super, r->bucket),
				   r->partner_version);
}

/*
 * Return the obstacle for a node whose record is unreadable. The record cannot contain a lock
 * if every epoch that the node has claimed is fenced (rule LOCK_UNUSED) or is covered by
 * placeholders (rule LOCK_PLACEHOLDER).
 */
static enum lock_obstacle check_claimed_epoch(const struct rf_core *c,
					      const struct lock_request *r,
					      const struct volume *lease)
{
	const struct lock_view *view = &r->view[rf_host_of_lease(lease->number)];
	uint64_t limit = rf_max_u64(rf_fenced_below(lease), !lease->claim.epoch);

	rf_assert(!view->placeholders == !view->placeholder_limit);
	if (rf_is_majority(c, (view->readable | view->placeholders) & get_written_disks(c, r)))
		limit = rf_max_u64(limit, view->placeholder_limit);
	else if (!RF_RULE(LOCK_UNUSED, view->claimed < limit))
		return OBSTACLE_UNREADABLE;
	if (!rf_is_majority(c, view->ballots))
		return OBSTACLE_BALLOT;
	/* A host that claims an epoch after these reads will read this node's request. */
	return view->claimed < limit ? OBSTACLE_NONE : OBSTACLE_UNREADABLE;
}

static enum lock_obstacle find_obstacle(const struct rf_core *c, const struct lock_request *r,
					uint32_t node)
{
	const struct volume *lease = &c->volume[rf_host_lease_of(node)];
	const struct lock_view *view = &r->view[node];

	rf_assert(r->durable_ns && view->held <= view->wanted);
	if (rf_locks_await_switch(c, lease))
		return OBSTACLE_SWITCH;
	if (view->head.epoch >= rf_fenced_below(lease)) {
		if (rf_modes_conflict(r->mode, view->held) ||
		    RF_RULE(EVICT_SHARED, view->held && !r->spares_readers &&
						  !rf_eviction_host_leads(c, lease)))
			return OBSTACLE_HOLDER;
		if (RF_RULE(LOCK_WANTED, rf_modes_conflict(r->mode, view->wanted)))
			return OBSTACLE_REQUEST;
	}
	/* A host that rejoins after such an eviction will read this node's request. */
	if (lease->eviction.claimed_ns > r->durable_ns)
		return OBSTACLE_NONE;
	if (RF_RULE(LOCK_UNREADABLE,
		    !rf_is_majority(c, view->readable & get_written_disks(c, r))))
		return check_claimed_epoch(c, r, lease);
	return OBSTACLE_NONE;
}

static void assess_node(struct rf_core *c, const struct lock_request *r, uint32_t node,
			struct lock_assessment *a)
{
	struct volume *lease = &c->volume[rf_host_lease_of(node)];
	enum lock_obstacle obstacle = find_obstacle(c, r, node);
	const struct lock_view *view = &r->view[node];
	bool is_alive;

	if (obstacle == OBSTACLE_NONE || a->is_final)
		return;
	if (obstacle != OBSTACLE_BALLOT)
		rf_eviction_set_needed(lease, true);
	if (!r->has_queried)
		rf_eviction_query(c, lease, r->bucket, obstacle == OBSTACLE_UNREADABLE);
	is_alive = rf_eviction_is_host_alive(c, lease, r->began_ns);
	a->reply.node = node;
	a->reply.mode = obstacle == OBSTACLE_HOLDER ? view->held : view->wanted;
	if (obstacle == OBSTACLE_UNREADABLE || obstacle == OBSTACLE_BALLOT) {
		uint64_t limit_ns = r->durable_ns + REWRITE_HEARTBEATS * c->hb_ns;

		/* A valid but outdated record can result from a write that is only stalled. */
		a->reply.result =
			view->is_corrupt ? RF_CORE_LOCK_CORRUPT : RF_CORE_LOCK_TIMEOUT;
		a->is_final = view->is_corrupt && is_alive &&
			      c->peer[node].previous_progress_ns > limit_ns;
		return;
	}
	/* A host that leads a later epoch is about to declare this entry void. */
	is_alive &= view->head.epoch == lease->claim.epoch && obstacle != OBSTACLE_SWITCH;
	a->reply.result = is_alive ? RF_CORE_LOCK_CONFLICT : RF_CORE_LOCK_UNFENCED;
	a->is_final = is_alive && obstacle == OBSTACLE_HOLDER;
	a->is_settled = a->is_final;
	a->must_yield |= RF_RULE(LOCK_YIELD, obstacle == OBSTACLE_REQUEST && node < c->me) ||
			 RF_RULE(LOCK_PARK, obstacle == OBSTACLE_HOLDER && r->waits);
}

/* Make the request yield to an earlier waiter (rule LOCK_QUEUE). */
static void assess_queue(struct rf_core *c, struct lock_request *r, struct lock_assessment *a)
{
	const uint32_t node = rf_lock_queue_advance(c, r, a->reply.result != RF_CORE_LOCK_OK);
	struct volume *lease;

	a->must_yield |= node != 0;
	if (!node || a->reply.result != RF_CORE_LOCK_OK)
		return;
	lease = &c->volume[rf_host_lease_of(node)];
	if (!r->has_queried)
		rf_eviction_query(c, lease, r->bucket, false);
	a->reply = (struct rf_core_lock_reply){.result = RF_CORE_LOCK_CONFLICT,
					       .node = node,
					       .mode = r->view[node].place.mode,
					       .is_waiter = true};
	a->is_final = rf_eviction_is_host_alive(c, lease, r->began_ns);
	a->is_settled = a->is_final && rf_lock_queue_is_lock_used(c, r);
}

/* End a request, unless it waits and the obstacle can end without a repair. */
static void report_result(struct rf_core *c, struct lock_request *r,
			  struct rf_core_lock_reply reply)
{
	if (!r->waits || reply.result == RF_CORE_LOCK_OK ||
	    reply.result == RF_CORE_LOCK_CORRUPT) {
		finish_request(c, r, reply);
		return;
	}
	reply.id = r->id;
	reply.is_interim = true;
	if (reply.result != r->reported.result || reply.node != r->reported.node ||
	    reply.mode != r->reported.mode || reply.is_waiter != r->reported.is_waiter)
		rf_emit(c, RF_DO_LOCK)->lock = reply;
	r->reported = reply;
	r->until_ns = c->now + rf_eviction_limit_ns(c);
}

/* Decide a request whose reads have completed on a majority of the disks. */
static void decide_request(struct rf_core *c, struct lock_request *r)
{
	const struct volume *own = &c->volume[rf_host_lease_of(c->me)];
	bool is_yielding = r->entry.wanted != r->mode, is_overdue = c->now >= r->until_ns;
	struct lock_assessment a = {0};

	rf_assert(r->joins == (r->mode == r->entry.held));
	rf_each_other (c, j)
		if (!r->joins)
			assess_node(c, r, j, &a);
	assess_queue(c, r, &a);
	r->has_queried = true;
	/* Wait for a notice only if the notices of the node can be expected to arrive. */
	r->awaits_notice = a.is_settled && r->view[a.reply.node].has_trailer &&
			   rf_peer_is_heard(c, a.reply.node) &&
			   c->now - c->peer[a.reply.node].heard_ns < 2 * c->hb_ns;
	if (a.reply.result == RF_CORE_LOCK_OK) {
		is_overdue &= !is_yielding || !r->waits;
		a.is_final = r->joins || (!is_yielding && c->now < own->lease.deadline_ns);
		if (!a.is_final)
			a.reply.result = RF_CORE_LOCK_TIMEOUT;
	}
	if (a.is_final || is_overdue)
		report_result(c, r, a.reply);
	if (r->attempt && is_yielding && !a.must_yield)
		begin_attempt(c, r);
	else if (r->attempt)
		queue_request(c, r, a.must_yield);
}

static void submit_lock_reads(struct rf_core *c, struct lock_request *r)
{
	const struct disk_request io = {.purpose = OP_LOCK_READ,
					.volume = RF_NO_VOLUME,
					.index = (uint32_t)(r - c->locks.request),
					.tag = r->attempt};
	uint8_t due = get_written_disks(c, r) & (uint8_t)~r->submitted;

	for (uint32_t d = 0; d < c->disks; d++)
		if (due & DISK_BIT(d) && c->io.lock_reads[d] < RF_CORE_LOCK_IO_MAX &&
		    rf_op_start(c, d, &io))
			r->submitted |= DISK_BIT(d);
}

static void advance_request(struct rf_core *c, struct lock_request *r)
{
	uint8_t written = get_written_disks(c, r);
	bool acquires = r->mode > r->entry.held || r->joins;

	if (!r->durable_ns && rf_is_majority(c, written))
		r->durable_ns = c->now;
	if (c->now >= get_poll_ns(c, r))
		repeat_reads(c, r);
	if (!rf_own_lease_epoch(c))
		finish_with(c, r, RF_CORE_LOCK_NO_LEASE);
	else if (!acquires && r->durable_ns)
		finish_with(c, r, RF_CORE_LOCK_OK);
	else if (acquires && rf_sharing_blocks_grants(c))
		finish_with(c, r, RF_CORE_LOCK_NOT_SHARED);
	else if (rf_is_majority(c, r->read_done & written))
		decide_request(c, r);
	else if (c->now >= r->until_ns)
		report_result(c, r,
			      (struct rf_core_lock_reply){.result = RF_CORE_LOCK_TIMEOUT});
	if (r->attempt && acquires)
		submit_lock_reads(c, r);
}

void rf_locks_advance(struct rf_core *c)
{
	if (!rf_super_is_pool(&c->super))
		return;
	rf_assert(c->locks.pending <= RF_CORE_LOCK_REQUESTS);
	rf_each_other (c, j)
		rf_eviction_set_needed(&c->volume[rf_host_lease_of(j)], false);
	c->locks.timeout_ns = UINT64_MAX;
	rf_lock_queue_submit_reads(c);
	rf_each_lock_request (c, r) {
		advance_request(c, r);
		if (r->attempt && get_poll_ns(c, r) < c->locks.timeout_ns)
			c->locks.timeout_ns = rf_max_u64(get_poll_ns(c, r), c->now + 1);
	}
}
