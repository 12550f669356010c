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

/* The reasons why another node prevents a grant. */
enum lock_obstacle {
	OBSTACLE_NONE,
	OBSTACLE_REQUEST, /* The node wants a conflicting mode, and may have been granted it. */
	OBSTACLE_HOLDER,
	OBSTACLE_UNREADABLE,
	OBSTACLE_BALLOT, /* The node's ballot must show whether its record matters. */
};

struct lock_assessment {
	/* The result if the request ended now, and whether waiting is pointless. */
	struct rf_core_lock_reply reply;
	bool is_final;
	bool must_yield;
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
	if (r->entry.wanted != r->entry.held && reply.result != RF_CORE_LOCK_NO_LEASE) {
		if (reply.result == RF_CORE_LOCK_OK)
			r->entry.held = r->entry.wanted;
		r->entry.wanted = r->entry.held;
		rf_lock_table_set(c, &r->entry);
	}
	reply.id = r->id;
	rf_emit(c, RF_DO_LOCK)->lock = reply;
	r->attempt = 0;
	c->locks.pending--;
}

static void finish_with(struct rf_core *c, struct lock_request *r,
			enum rf_core_lock_result result)
{
	finish_request(c, r, (struct rf_core_lock_reply){.result = result});
}

/* Schedule the next reads. The interval grows with the age of the request. */
static void schedule_poll(const struct rf_core *c, struct lock_request *r)
{
	uint64_t wait_ns = c->hb_ns / 64 + (c->now - r->began_ns) / 2;

	r->poll_ns = c->now + (wait_ns < c->hb_ns ? wait_ns : c->hb_ns);
	r->submitted = 0;
	r->has_queried = false;
	rf_assert(r->poll_ns > c->now);
}

/* Write the mode that this node wants, and discard all earlier reads. */
static void begin_attempt(struct rf_core *c, struct lock_request *r, uint32_t wanted)
{
	rf_assert(wanted >= r->entry.held);
	r->attempt = ++c->locks.attempts;
	r->entry.wanted = (uint8_t)wanted;
	if (!rf_lock_table_set(c, &r->entry)) {
		rf_assert(r->entry.held == RF_MODE_NONE);
		r->entry.wanted = RF_MODE_NONE;
		finish_with(c, r, RF_CORE_LOCK_FULL);
		return;
	}
	r->version = c->lock_table.bucket[r->bucket].version;
	r->partner_version =
		c->lock_table.bucket[rf_lock_partner(&c->super, r->bucket)].version;
	r->durable_ns = 0;
	r->read_done = 0;
	memset(r->view, 0, sizeof(*r->view) * (c->nodes + 1));
	schedule_poll(c, r);
}

/* Return an unused request, or NULL if there is none or the lock already has a request. */
static struct lock_request *allocate_request(struct rf_core *c, const struct rf_lock_entry *e)
{
	struct lock_request *unused = NULL;

	for (uint32_t i = 0; i < RF_CORE_LOCK_REQUESTS; i++) {
		/* Rotate, because a read of the previous request may still be in flight. */
		struct lock_request *r =
			&c->locks.request[(i + c->locks.attempts) % RF_CORE_LOCK_REQUESTS];

		if (!r->attempt)
			unused = r;
		else if (!memcmp(r->entry.name, e->name, sizeof(e->name)))
			return NULL;
	}
	return unused;
}

void rf_locks_on_request(struct rf_core *c, const struct rf_core_lock_request *request)
{
	bool has_lease = rf_super_is_pool(&c->super) && rf_own_lease_epoch(c);
	struct rf_lock_entry entry = {0};
	struct lock_request *r = NULL;

	if (has_lease) {
		rf_assert(rf_lock_name_is_valid(request->name));
		rf_assert(request->mode <= RF_MODE_EXCLUSIVE);
		for (uint32_t i = 0; request->name[i]; i++)
			entry.name[i] = request->name[i];
		r = allocate_request(c, &entry);
	}
	if (!r) {
		rf_emit(c, RF_DO_LOCK)->lock = (struct rf_core_lock_reply){
			.id = request->id,
			.result = has_lease ? RF_CORE_LOCK_BUSY : RF_CORE_LOCK_NO_LEASE};
		return;
	}
	entry.held = (uint8_t)rf_core_lock_mode(c, entry.name);
	if (request->mode < entry.held)
		entry.held = (uint8_t)request->mode;
	*r = (struct lock_request){.id = request->id,
				   .mode = request->mode,
				   .bucket = rf_lock_bucket(&c->super, entry.name),
				   .entry = entry,
				   .began_ns = c->now,
				   .until_ns = c->now + rf_eviction_limit_ns(c),
				   .view = r->view};
	c->locks.pending++;
	begin_attempt(c, r, r->mode);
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

void rf_locks_on_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
		      const uint8_t *records)
{
	struct lock_request *r = &c->locks.request[op->index];

	rf_assert(!v && op->index < RF_CORE_LOCK_REQUESTS && op->tag);
	if (!records || op->tag != r->attempt)
		return;
	r->read_done |= DISK_BIT(op->disk);
	rf_each_other (c, j) {
		const void *record = get_read_record(c, records, r->bucket, j);
		struct lock_view *view = &r->view[j];
		struct rf_lock_entry entry;
		uint64_t limit;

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
	}
}

void rf_locks_on_region(struct rf_core *c, const struct volume *v, const struct disk_op *op,
			const uint8_t *region)
{
	const uint32_t node = rf_host_of_lease(v->number);
	struct rf_ballot ballot;

	if (!c->locks.pending || !region)
		return;
	rf_assert(node <= c->nodes);
	if (rf_ballot_decode(region + (size_t)node * c->super.id.stride_bytes, &c->super.id,
			     v->number, node, &ballot) != RF_RECORD_OK)
		return;
	for (uint32_t i = 0; i < RF_CORE_LOCK_REQUESTS; i++) {
		struct lock_request *r = &c->locks.request[i];
		struct lock_view *view = &r->view[node];

		/* The read must follow the durable request (rule LOCK_PLACEHOLDER). */
		if (!r->attempt || !r->durable_ns || op->submitted_ns <= r->durable_ns)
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

void rf_locks_on_query(struct rf_core *c, const struct rf_msg *m)
{
	rf_assert(m->kind == RF_WIRE_LOCK_QUERY);
	if (!rf_super_is_pool(&c->super))
		return;
	rf_eviction_on_query(c, &c->volume[rf_host_lease_of(m->lock_query.node)]);
	if (m->lock_query.node == c->me && m->lock_query.rewrite)
		rf_locks_request_rewrite(c, c->me, m->lock_query.bucket);
	else if (m->lock_query.node == c->me && m->lock_query.bucket < c->super.lock_buckets)
		rf_lock_table_check(c, m->lock_query.bucket);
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
	if (view->head.epoch >= rf_fenced_below(lease)) {
		if (rf_modes_conflict(r->mode, view->held) ||
		    RF_RULE(EVICT_SHARED, view->held && !rf_eviction_host_leads(c, lease)))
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

		a->reply.result = RF_CORE_LOCK_CORRUPT;
		a->is_final =
			c->now >= limit_ns && rf_eviction_is_host_alive(c, lease, limit_ns);
		return;
	}
	/* A host that leads a later epoch is about to declare this entry void. */
	is_alive &= view->head.epoch == lease->claim.epoch;
	a->reply.result = is_alive ? RF_CORE_LOCK_CONFLICT : RF_CORE_LOCK_UNFENCED;
	a->is_final = is_alive && obstacle == OBSTACLE_HOLDER;
	a->must_yield |= RF_RULE(LOCK_YIELD, obstacle == OBSTACLE_REQUEST && node < c->me);
}

/* Decide a request whose reads have completed on a majority of the disks. */
static void decide_request(struct rf_core *c, struct lock_request *r)
{
	const struct volume *own = &c->volume[rf_host_lease_of(c->me)];
	bool is_yielding = r->entry.wanted != r->mode;
	struct lock_assessment a = {0};

	rf_assert(r->mode > r->entry.held);
	rf_each_other (c, j)
		assess_node(c, r, j, &a);
	r->has_queried = true;
	if (a.reply.result == RF_CORE_LOCK_OK) {
		a.is_final = !is_yielding && c->now < own->lease.deadline_ns;
		if (!a.is_final)
			a.reply.result = RF_CORE_LOCK_TIMEOUT;
	}
	if (a.is_final || c->now >= r->until_ns)
		finish_request(c, r, a.reply);
	else if (a.must_yield != is_yielding)
		begin_attempt(c, r, a.must_yield ? r->entry.held : r->mode);
}

static void submit_lock_reads(struct rf_core *c, struct lock_request *r)
{
	const struct disk_request io = {.purpose = OP_LOCK_READ,
					.volume = RF_NO_VOLUME,
					.index = (uint32_t)(r - c->locks.request),
					.tag = r->attempt};
	uint8_t due = get_written_disks(c, r) & (uint8_t)~r->submitted;

	for (uint32_t d = 0; d < c->disks; d++)
		if (due & DISK_BIT(d) && rf_op_start(c, d, &io))
			r->submitted |= DISK_BIT(d);
}

static void advance_request(struct rf_core *c, struct lock_request *r)
{
	uint8_t written = get_written_disks(c, r);
	bool acquires = r->mode > r->entry.held;

	if (!r->durable_ns && rf_is_majority(c, written))
		r->durable_ns = c->now;
	if (c->now >= r->poll_ns)
		schedule_poll(c, r);
	if (!rf_own_lease_epoch(c))
		finish_with(c, r, RF_CORE_LOCK_NO_LEASE);
	else if (!acquires && r->durable_ns)
		finish_with(c, r, RF_CORE_LOCK_OK);
	else if (acquires && rf_sharing_blocks_grants(c))
		finish_with(c, r, RF_CORE_LOCK_NOT_SHARED);
	else if (rf_is_majority(c, r->read_done & written))
		decide_request(c, r);
	else if (c->now >= r->until_ns)
		finish_with(c, r, RF_CORE_LOCK_TIMEOUT);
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
	for (uint32_t i = 0; c->locks.pending && i < RF_CORE_LOCK_REQUESTS; i++) {
		struct lock_request *r = &c->locks.request[i];

		if (r->attempt)
			advance_request(c, r);
		if (r->attempt && r->poll_ns < c->locks.timeout_ns)
			c->locks.timeout_ns = r->poll_ns;
	}
}
