/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides the lock requests of local programs, and releases locks that have no owner. */
#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "arbiter.h"
#include "daemon/lib/format/assert.h"
#include "daemon/lib/format/timing.h"

/* An acquisition can wait for an eviction, so some operations are reserved for releases. */
#define ACQUISITIONS_MAX (RF_CORE_LOCK_REQUESTS - 2)
/* A waiter that has not read a probe for this time is passed over (rule LOCK_OFFER). */
#define PROBE_NS (2000 * RF_MS_NS)
/* No event reports that a row was read, so an offer is polled, at first after this time. */
#define OFFER_POLL_NS 50000u
/* Further requests do not wait in the core, so that an operation is left for a free lock. */
#define WAITING_OPERATIONS_MAX 304u
/* The probes of all waiters are sent together, at a multiple of this time. */
#define PROBE_GRID_NS (250 * RF_MS_NS)
/* An offer ends after this time if the cache is not prepared, although no LUN has stalled. */
#define PREPARE_NS (30000 * RF_MS_NS)
/* Requests for the page cache are first refused for this long after a stalled preparation. */
#define STALL_PAUSE_NS (5000 * RF_MS_NS)
#define FIRST_WAITERS 256u

/* ---- The table of the local owners of a pool's locks ---- */

/* Store a value after all earlier stores, so that a crash cannot expose a partial change. */
#define PUBLISH(field, value) __atomic_store_n(&(field), value, __ATOMIC_RELEASE)

struct rf_lock_match rf_owners_find(struct rf_lock_owners *t, const char *name,
				    uint64_t session)
{
	struct rf_lock_match m = {.unused = t->end < RF_HOST_LOCKS_MAX ? &t->owner[t->end]
								       : NULL};
	const uint32_t hash = rf_lock_name_hash(name);

	for (uint32_t i = t->end; i-- > 0;) {
		struct rf_lock_owner *o = &t->owner[i];

		if (o->mode == RF_MODE_NONE)
			m.unused = o;
		if (o->mode == RF_MODE_NONE || o->hash != hash || strcmp(t->name[i], name))
			continue;
		if (o->session == RF_ORPHAN)
			m.orphan = o;
		if (o->session == session && session != RF_ORPHAN)
			m.own = o;
		else
			m.other = o;
	}
	return m;
}

/* Set the mode in which a session owns a lock. Returns false if the table is full. */
static bool set_owner(struct rf_lock_owners *t, const struct rf_ctl_lock_arg *lock)
{
	struct rf_lock_match m = rf_owners_find(t, lock->name, lock->session);
	struct rf_lock_owner *o = m.own ?: m.unused;

	if (!m.own && lock->mode == RF_MODE_NONE)
		return true;
	if (!o)
		return false;
	if (!m.own) {
		memcpy(t->name[o - t->owner], lock->name, RF_LOCK_NAME_BYTES);
		o->hash = rf_lock_name_hash(lock->name);
		o->session = lock->session;
	}
	o->is_persistent = (lock->flags & RF_CTL_LOCK_PERSISTENT) != 0;
	PUBLISH(o->mode, lock->mode);
	if (o == t->owner + t->end)
		PUBLISH(t->end, t->end + 1);
	return true;
}

const struct rf_lock_session *rf_owners_find_session(const struct rf_lock_owners *t,
						     uint64_t id)
{
	for (uint32_t i = 0; id != RF_ORPHAN && i < RF_CONTROL_SLOTS; i++)
		if (t->session[i].id == id)
			return &t->session[i];
	return NULL;
}

bool rf_owners_has_locks(const struct rf_lock_owners *t, uint32_t slot, bool counts_persistent)
{
	for (const struct rf_lock_owner *o = t->owner;
	     t->session[slot].id && o < t->owner + t->end; o++)
		if (o->mode != RF_MODE_NONE && o->session == t->session[slot].id &&
		    (counts_persistent || !o->is_persistent))
			return true;
	return false;
}

/* ---- Requests ---- */

void rf_arbiter_init(struct rf_arbiter *a)
{
	TAILQ_INIT(&a->queue);
	memset(a->may_have_surplus, true, sizeof(a->may_have_surplus));
}

static void mark_possible_surplus(struct rf_arbiter *a, const char *name)
{
	a->may_have_surplus[rf_lock_bucket(a->super, name)] = true;
}

static struct rf_lock_operation *find_operation(struct rf_arbiter *a, const char *name)
{
	struct rf_lock_operation *op = a->operation;

	for (uint32_t left = a->operations; left; left -= op++->name[0] != 0)
		if (op->name[0] && !strcmp(op->name, name))
			return op;
	return NULL;
}

static void free_operation(struct rf_arbiter *a, struct rf_lock_operation *op)
{
	mark_possible_surplus(a, op->name);
	*op = (struct rf_lock_operation){0};
	a->operations--;
}

static void detach_waiter(struct rf_arbiter *a, struct rf_lock_waiter *w)
{
	struct rf_lock_operation *op = find_operation(a, w->lock.name);

	if (w->is_queued)
		TAILQ_REMOVE(&a->queue, w, link);
	if (w->place)
		a->place[w->place - 1] = RF_PLACE_LEFT;
	w->is_queued = false;
	w->place = 0;
	if (op && op->waiter == w && w->is_offered)
		free_operation(a, op);
	else if (op && op->waiter == w)
		op->waiter = NULL;
}

static void finish_waiter(struct rf_arbiter *a, struct rf_lock_waiter *w,
			  struct rf_lock_outcome outcome)
{
	detach_waiter(a, w);
	a->ops->reply(a->ctx, (uint32_t)(w - a->waiter), &w->lock, &outcome);
}

/* Fail a request that another program or host prevents, unless it may still wait. */
static void block_waiter(struct rf_arbiter *a, struct rf_lock_waiter *w,
			 struct rf_lock_outcome outcome)
{
	if (a->now_ns >= w->until_ns) {
		finish_waiter(a, w, outcome);
	} else if (outcome.error != w->reported_error) {
		w->reported_error = outcome.error;
		outcome.is_interim = true;
		a->ops->reply(a->ctx, (uint32_t)(w - a->waiter), &w->lock, &outcome);
		w->lock.flags |= RF_CTL_LOCK_WAIT;
	}
}

/*
 * Return true for the locks that LVM takes in shared mode to start a VG or to read its metadata
 * (tools/lvm/lockspace.c). A host writes nothing under them in that mode.
 */
static bool is_lvm_metadata_lock(const char *name)
{
	const char *resource = strncmp(name, "lvm/", 4) ? NULL : strchr(name + 4, '/');

	return resource && (!strcmp(resource, "/started") || !strcmp(resource, "/VGLK") ||
			    !strcmp(resource, "/GLLK"));
}

static void submit_operation(struct rf_arbiter *a, const char name[RF_LOCK_NAME_BYTES],
			     uint32_t mode, struct rf_lock_waiter *w, bool acquires,
			     uint32_t held)
{
	struct rf_core_lock_request request = {.name = name, .mode = mode};
	struct rf_lock_operation *op;

	rf_assert(a->operations < RF_CORE_LOCK_REQUESTS);
	while (a->operation[request.id].name[0])
		request.id++;
	op = &a->operation[request.id];
	*op = (struct rf_lock_operation){.mode = mode, .acquires = acquires, .waiter = w};
	memcpy(op->name, name, sizeof(op->name));
	if (acquires) {
		request.waits =
			w->until_ns > w->arrived_ns && a->operations < WAITING_OPERATIONS_MAX;
		request.joins = mode == held;
		request.spares_readers = is_lvm_metadata_lock(name);
		request.waited_ms = (a->now_ns - w->arrived_ns) / RF_MS_NS;
	}
	a->operations++;
	a->ops->submit(a->ctx, &request);
}

/* End an operation that waits for another host. Its client keeps its place in the queue. */
static void cancel_operation(struct rf_arbiter *a, struct rf_lock_operation *op)
{
	if (!op->obstacle.error || op->is_cancelled)
		return;
	op->is_cancelled = true;
	op->waiter = NULL;
	a->ops->submit(a->ctx, &(struct rf_core_lock_request){
				       .id = (uint64_t)(op - a->operation), .cancels = true});
}

static bool is_request_valid(const struct rf_arbiter *a, const struct rf_lock_waiter *w)
{
	return w->epoch && w->epoch == a->owners->epoch &&
	       (w->flags & RF_CTL_DETACHABLE ||
		rf_owners_find_session(a->owners, w->lock.session));
}

/* Return 0 or an errno. A request that is repeated after a restart finds its own lock. */
static int adopt_orphan(struct rf_arbiter *a, const struct rf_ctl_lock_arg *lock,
			const struct rf_lock_match *m)
{
	struct rf_lock_owner *o = m->own ?: m->orphan;

	if (!o)
		return ENOENT;
	if (o->mode != lock->mode)
		return EUCLEAN;
	PUBLISH(o->session, lock->session);
	set_owner(a->owners, lock);
	return 0;
}

static void grant_lock(struct rf_arbiter *a, struct rf_lock_waiter *w)
{
	const int error = set_owner(a->owners, &w->lock) ? 0 : ENOLCK;

	finish_waiter(a, w, (struct rf_lock_outcome){.error = error});
}

/* Start a request that no local program prevents, for a lock that has no operation. */
static void change_host_mode(struct rf_arbiter *a, struct rf_lock_waiter *w,
			     const struct rf_lock_match *m)
{
	const void *record = a->ops->get_record(a->ctx, rf_lock_bucket(a->super, w->lock.name));
	const uint32_t held = rf_lock_record_find(record, w->lock.name).held;
	const uint32_t needed = m->other ? m->other->mode : w->lock.mode;
	const struct rf_lock_owner *owner = m->own ?: m->other;
	const bool acquires = w->lock.mode > (m->own ? m->own->mode : RF_MODE_NONE);

	/* A surplus lock is released first, because other hosts may have waited longer. */
	if (acquires && held > (owner ? owner->mode : RF_MODE_NONE))
		return;
	/* A repeated release goes to the core again, so that it waits for the disks. */
	if (!acquires && needed == held && needed != RF_MODE_NONE) {
		grant_lock(a, w);
		return;
	}
	if (a->operations >= (acquires ? ACQUISITIONS_MAX : RF_CORE_LOCK_REQUESTS))
		return;
	if (!acquires)
		set_owner(a->owners, &w->lock);
	submit_operation(a, w->lock.name, needed, w, acquires, held);
}

/* Handle a request for a lock whose operation belongs to another request. */
static void follow_operation(struct rf_arbiter *a, struct rf_lock_waiter *w,
			     const struct rf_lock_match *m, struct rf_lock_operation *op)
{
	if (!op->obstacle.error || op->is_cancelled)
		return;
	if (m->own ? w->lock.mode > m->own->mode && w->lock.mode <= op->mode
		   : w->lock.mode != RF_MODE_NONE) {
		block_waiter(a, w, op->obstacle);
		return;
	}
	/* An owner goes first, because the operation may indirectly be waiting for that owner.
	 */
	TAILQ_REMOVE(&a->queue, w, link);
	TAILQ_INSERT_HEAD(&a->queue, w, link);
	cancel_operation(a, op);
	if (!op->name[0])
		change_host_mode(a, w, m);
}

/* Return the mode of an earlier local request that conflicts with `w`, or RF_MODE_NONE. */
static uint32_t find_earlier_mode(const struct rf_arbiter *a, const struct rf_lock_waiter *w)
{
	for (const struct rf_lock_waiter *e = TAILQ_FIRST(&a->queue); e != w;
	     e = TAILQ_NEXT(e, link))
		if (e->hash == w->hash && e->reported_error &&
		    rf_modes_conflict(e->lock.mode, w->lock.mode) &&
		    !strcmp(e->lock.name, w->lock.name))
			return e->lock.mode;
	return RF_MODE_NONE;
}

/* Return true if a waiting client is suspended or blocked. Otherwise probe it again if due. */
static bool is_unresponsive(struct rf_arbiter *a, struct rf_lock_waiter *w)
{
	const uint32_t client = (uint32_t)(w - a->waiter);

	if (!w->probed_ns)
		w->probed_ns = a->now_ns;
	if (!(w->flags & RF_CTL_PROBED) || a->now_ns - w->probed_ns < PROBE_NS)
		return false;
	if (a->ops->has_unread_rows(a->ctx, client))
		return true;
	w->probed_ns = a->now_ns;
	a->ops->probe(a->ctx, client, EAGAIN);
	return false;
}

/* Return true while a request waits for RF_SYNC_* work. */
static bool awaits_sync(struct rf_arbiter *a, struct rf_lock_waiter *w, unsigned work)
{
	const uint32_t client = (uint32_t)(w - a->waiter);

	if (!work || w->is_synced || a->ops->sync(a->ctx, client, work)) {
		w->sync_work = 0;
		return false;
	}
	if (!w->sync_work)
		w->sync_ns = w->progress_ns = a->now_ns;
	w->sync_work = work;
	if (a->now_ns - w->progress_ns >= PROBE_GRID_NS / 2 &&
	    !a->ops->has_unread_rows(a->ctx, client)) {
		w->progress_ns = a->now_ns;
		a->ops->probe(a->ctx, client, EALREADY);
	}
	return true;
}

/* Return the RF_SYNC_* work for a request that needs no other host's consent. */
static unsigned get_local_work(const struct rf_lock_waiter *w, const struct rf_lock_match *m)
{
	const struct rf_lock_owner *o = m->own
						?: w->lock.flags & RF_CTL_LOCK_ORPHAN
						   ? m->orphan
						   : NULL;

	if (!o || w->lock.mode > o->mode)
		return 0;
	return (w->lock.mode < o->mode && m->own ? RF_SYNC_SETTLE : 0) |
	       (w->lock.mode && w->flags & RF_CTL_BUFFERED ? RF_SYNC_PREPARE : 0);
}

static bool is_cache_stalled(const struct rf_arbiter *a)
{
	return a->now_ns < a->stalled_until_ns;
}

/*
 * Grant a lock whose offer the client has read, or pass it on (rule LOCK_OFFER). A slow guard
 * looks like one that waits for the stalled LUN, so the next attempt follows after a pause. The
 * pause doubles, because each attempt delays the other hosts and can leave a blocked guard.
 */
static void complete_offer(struct rf_arbiter *a, struct rf_lock_waiter *w)
{
	const bool has_session = rf_owners_find_session(a->owners, w->lock.session);

	if (has_session &&
	    !awaits_sync(a, w, w->flags & RF_CTL_BUFFERED ? RF_SYNC_PREPARE : 0)) {
		grant_lock(a, w);
		return;
	}
	if (has_session && a->now_ns - w->sync_ns >= PROBE_NS && !is_cache_stalled(a) &&
	    a->ops->has_stalled_lun(a->ctx)) {
		a->stall_pause_ns = MAX(2 * a->stall_pause_ns, STALL_PAUSE_NS);
		a->stalled_until_ns = a->now_ns + a->stall_pause_ns;
	}
	if (!has_session || is_cache_stalled(a) || a->now_ns - w->sync_ns >= PREPARE_NS)
		finish_waiter(a, w, (struct rf_lock_outcome){.error = EBUSY});
}

/* Start a request for a lock that has no operation and no conflicting local owner. */
static void start_request(struct rf_arbiter *a, struct rf_lock_waiter *w,
			  const struct rf_lock_match *m)
{
	const uint32_t earlier = m->own ? RF_MODE_NONE : find_earlier_mode(a, w);

	if (earlier)
		block_waiter(a, w,
			     (struct rf_lock_outcome){
				     .error = EAGAIN, .mode = earlier, .is_waiter = true});
	else
		change_host_mode(a, w, m);
}

static void serve_waiter(struct rf_arbiter *a, struct rf_lock_waiter *w)
{
	const struct rf_lock_match m = rf_owners_find(a->owners, w->lock.name, w->lock.session);
	struct rf_lock_operation *op = find_operation(a, w->lock.name);

	if (!is_request_valid(a, w)) {
		finish_waiter(a, w, (struct rf_lock_outcome){.error = ESTALE});
	} else if (w->is_offered &&
		   (w->sync_work ||
		    !a->ops->has_unread_rows(a->ctx, (uint32_t)(w - a->waiter)))) {
		complete_offer(a, w);
	} else if (is_unresponsive(a, w) ||
		   (is_cache_stalled(a) && w->flags & RF_CTL_BUFFERED && !m.own)) {
		finish_waiter(a, w, (struct rf_lock_outcome){.error = EBUSY});
	} else if (op && op->waiter == w) {
		if (op->obstacle.error)
			block_waiter(a, w, op->obstacle);
	} else if (awaits_sync(a, w, get_local_work(w, &m))) {
		return;
	} else if (w->lock.flags & RF_CTL_LOCK_ORPHAN) {
		finish_waiter(a, w,
			      (struct rf_lock_outcome){.error = adopt_orphan(a, &w->lock, &m)});
	} else if (m.other && rf_modes_conflict(m.other->mode, w->lock.mode)) {
		block_waiter(a, w, (struct rf_lock_outcome){.error = EAGAIN, .owner = m.other});
	} else if (w->lock.mode != RF_MODE_NONE && !m.own && !m.unused) {
		finish_waiter(a, w, (struct rf_lock_outcome){.error = ENOLCK});
	} else if (op) {
		follow_operation(a, w, &m, op);
	} else {
		start_request(a, w, &m);
	}
	w->needs_place |= w->reported_error && (!op || op->waiter != w);
}

/* Release one surplus lock of a bucket. Returns false if the bucket has none. */
static bool release_surplus_lock(struct rf_arbiter *a, uint32_t bucket)
{
	const void *record = a->ops->get_record(a->ctx, bucket);
	struct rf_lock_entry entry;
	uint32_t cursor = 0;

	while (rf_lock_record_next(record, &cursor, &entry)) {
		const struct rf_lock_owner *o =
			rf_owners_find(a->owners, entry.name, RF_ORPHAN).other;
		uint32_t needed = o ? o->mode : RF_MODE_NONE;
		struct rf_lock_operation *op = find_operation(a, entry.name);

		/* The bucket is checked again after each reply of the core. */
		if (entry.held <= needed || (op && (!op->obstacle.error || op->is_cancelled)))
			continue;
		if (op)
			cancel_operation(a, op);
		else
			submit_operation(a, entry.name, needed, NULL, false, entry.held);
		return true;
	}
	return false;
}

/*
 * Let other hosts see a request that waits for local programs (rule LOCK_QUEUE). It gets the
 * first free place from `id` on. Returns false if there is none.
 */
static bool publish_place(struct rf_arbiter *a, struct rf_lock_waiter *w, uint32_t id)
{
	while (id < RF_CORE_LOCK_REQUESTS && a->place[id] != RF_PLACE_FREE)
		id++;
	if (id == RF_CORE_LOCK_REQUESTS)
		return false;
	a->place[id] = RF_PLACE_USED;
	w->place = id + 1;
	a->ops->submit(a->ctx, &(struct rf_core_lock_request){
				       .id = id,
				       .name = w->lock.name,
				       .mode = w->lock.mode,
				       .sets_place = true,
				       .waited_ms = (a->now_ns - w->arrived_ns) / RF_MS_NS});
	return true;
}

static void remove_left_places(struct rf_arbiter *a)
{
	for (uint32_t id = 0; id < RF_CORE_LOCK_REQUESTS; id++)
		if (a->place[id] == RF_PLACE_LEFT) {
			a->place[id] = RF_PLACE_FREE;
			a->ops->submit(a->ctx,
				       &(struct rf_core_lock_request){
					       .id = id, .name = "", .sets_place = true});
		}
}

/* Return the time at which a queued request must be examined again. */
static uint64_t get_due_ns(const struct rf_arbiter *a, const struct rf_lock_waiter *w)
{
	const uint64_t next_tick_ns = roundup(a->now_ns + 1, PROBE_GRID_NS);

	if (w->sync_work)
		return next_tick_ns;
	if (w->is_offered)
		return a->now_ns + OFFER_POLL_NS +
		       (a->now_ns - (w->probed_ns ?: a->now_ns)) / 4;
	return MIN(w->until_ns > a->now_ns ? w->until_ns : UINT64_MAX,
		   w->flags & RF_CTL_PROBED ? roundup(w->probed_ns + PROBE_NS, PROBE_GRID_NS)
					    : UINT64_MAX);
}

/*
 * Return true if a request cannot proceed before `first`, which is an earlier request for the
 * same mode of the same lock. Such a request costs no search.
 */
static bool is_behind(const struct rf_arbiter *a, const struct rf_lock_waiter *w,
		      const struct rf_lock_waiter *first)
{
	return first && first->is_queued && (first->reported_error || first->is_offered) &&
	       first->needs_place && first->lock.mode == w->lock.mode && w->reported_error &&
	       w->flags & RF_CTL_DETACHABLE && !w->is_offered && !w->sync_work &&
	       w->epoch == a->owners->epoch && a->now_ns < w->until_ns &&
	       !strcmp(first->lock.name, w->lock.name);
}

/* Serve each queued request. Returns the time at which the first must be examined again. */
static uint64_t serve_queue(struct rf_arbiter *a)
{
	struct rf_lock_waiter *next, *first_waiters[FIRST_WAITERS] = {0};
	uint64_t next_ns = UINT64_MAX;
	bool has_places = true;

	for (struct rf_lock_waiter *w = TAILQ_FIRST(&a->queue); w; w = next) {
		struct rf_lock_waiter **first =
			&first_waiters[(w->hash + w->lock.mode) % FIRST_WAITERS];

		next = TAILQ_NEXT(w, link);
		if (!w->until_ns) {
			w->arrived_ns = a->now_ns;
			w->until_ns = w->lock.wait_ms == UINT32_MAX
					      ? UINT64_MAX
					      : a->now_ns + w->lock.wait_ms * RF_MS_NS;
		}
		if (!is_behind(a, w, *first))
			serve_waiter(a, w);
		else if (is_unresponsive(a, w))
			finish_waiter(a, w, (struct rf_lock_outcome){.error = EBUSY});
		if (w->is_queued && w->needs_place && !is_behind(a, w, *first)) {
			*first = w;
			if (!w->place)
				publish_place(a, w, 0);
		} else if (w->is_queued && w->needs_place && !w->place && has_places) {
			/* The waiters for one lock must leave places to those for other locks.
			 */
			has_places = publish_place(a, w, RF_CORE_LOCK_REQUESTS / 2);
		}
		if (w->is_queued)
			next_ns = MIN(next_ns, get_due_ns(a, w));
		else if (w->is_offered)
			next_ns =
				a->now_ns; /* Earlier requests may have waited for this one. */
	}
	return next_ns;
}

uint64_t rf_arbiter_advance(struct rf_arbiter *a, uint64_t now_ns)
{
	uint64_t next_ns;

	a->now_ns = now_ns;
	if (a->stall_pause_ns && !a->ops->has_stalled_lun(a->ctx))
		a->stall_pause_ns = a->stalled_until_ns = 0;
	next_ns = serve_queue(a);
	remove_left_places(a);
	for (uint32_t i = 0; a->operations && i < RF_CORE_LOCK_REQUESTS; i++)
		if (a->operation[i].name[0] && !a->operation[i].waiter)
			cancel_operation(a, &a->operation[i]);
	for (uint32_t i = 0; a->owners->epoch && i < a->super->lock_buckets; i++)
		while (a->may_have_surplus[i] && a->operations < RF_CORE_LOCK_REQUESTS)
			a->may_have_surplus[i] = release_surplus_lock(a, i);
	return next_ns;
}

uint32_t rf_arbiter_set_epoch(struct rf_arbiter *a, uint64_t epoch)
{
	uint32_t removed = 0;

	if (epoch == a->owners->epoch)
		return 0;
	/* A core that has halted does not answer its requests. */
	for (uint32_t i = 0; i < RF_CORE_LOCK_REQUESTS; i++)
		if (a->operation[i].waiter)
			finish_waiter(a, a->operation[i].waiter,
				      (struct rf_lock_outcome){.error = ESTALE});
	/* Remove all locks, and return their number. Sessions stay open. */
	for (uint32_t i = 0; i < a->owners->end; i++)
		removed += a->owners->owner[i].mode != RF_MODE_NONE;
	a->owners->end = 0;
	PUBLISH(a->owners->epoch, epoch);
	return removed;
}

void rf_arbiter_enqueue(struct rf_arbiter *a, uint32_t client, const struct rf_ctl_request *q,
			const struct rf_ctl_lock_arg *lock)
{
	struct rf_lock_waiter *w = &a->waiter[client];

	rf_assert(!w->is_queued);
	*w = (struct rf_lock_waiter){.is_queued = true,
				     .flags = q->node,
				     .hash = rf_lock_name_hash(lock->name),
				     .epoch = q->epoch,
				     .lock = *lock};
	TAILQ_INSERT_TAIL(&a->queue, w, link);
	/* Only an offer gives the client the opportunity to open its session. */
	if (!(w->flags & RF_CTL_PROBED) || !lock->mode || lock->flags & RF_CTL_LOCK_ORPHAN)
		w->flags &= ~RF_CTL_DETACHABLE;
	if (w->flags & RF_CTL_DETACHABLE)
		a->ops->probe(a->ctx, client, ENOTCONN);
}

void rf_arbiter_drop_client(struct rf_arbiter *a, uint32_t client)
{
	detach_waiter(a, &a->waiter[client]);
}

void rf_arbiter_on_synced(struct rf_arbiter *a, uint32_t client, bool has_failed)
{
	struct rf_lock_waiter *w = &a->waiter[client];

	w->is_synced = true;
	if (has_failed)
		detach_waiter(a, w);
}

void rf_arbiter_close_session(struct rf_arbiter *a, uint32_t slot)
{
	struct rf_lock_owners *t = a->owners;
	const uint64_t id = t->session[slot].id;

	for (uint32_t i = 0; id && i < t->end; i++) {
		struct rf_lock_owner *o = &t->owner[i];

		if (o->mode == RF_MODE_NONE || o->session != id)
			continue;
		if (o->is_persistent) {
			PUBLISH(o->session, RF_ORPHAN);
		} else {
			PUBLISH(o->mode, RF_MODE_NONE);
			mark_possible_surplus(a, t->name[i]);
		}
	}
	PUBLISH(t->session[slot].id, 0);
}

void rf_arbiter_on_reply(struct rf_arbiter *a, const struct rf_core_lock_reply *reply)
{
	static const int errors[] = {
		[RF_CORE_LOCK_CONFLICT] = EAGAIN, [RF_CORE_LOCK_NO_LEASE] = ESTALE,
		[RF_CORE_LOCK_CORRUPT] = EBADMSG, [RF_CORE_LOCK_UNFENCED] = EHOSTDOWN,
		[RF_CORE_LOCK_TIMEOUT] = EIO,     [RF_CORE_LOCK_FULL] = ENOLCK,
		[RF_CORE_LOCK_NOT_SHARED] = EXDEV};
	struct rf_lock_operation *op = &a->operation[reply->id];
	struct rf_lock_waiter *w = op->waiter;
	struct rf_lock_outcome failure;
	const bool acquires = op->acquires;

	rf_assert(op->name[0] && reply->result < sizeof(errors) / sizeof(*errors));
	mark_possible_surplus(a, op->name);
	failure = (struct rf_lock_outcome){.error = errors[reply->result],
					   .node = reply->node,
					   .mode = reply->mode,
					   .is_waiter = reply->is_waiter};
	op->obstacle = failure;
	if (reply->is_interim)
		return;
	if (w && w->flags & (RF_CTL_PROBED | RF_CTL_BUFFERED) && acquires && !failure.error) {
		w->is_offered = true;
		w->is_synced = false;
		w->probed_ns = 0;
		if (!(w->flags & RF_CTL_PROBED))
			return;
		a->ops->probe(a->ctx, (uint32_t)(w - a->waiter), EINPROGRESS);
		a->ops->probe(a->ctx, (uint32_t)(w - a->waiter), EAGAIN);
		return;
	}
	free_operation(a, op);
	if (!w)
		return;
	if (!is_request_valid(a, w) || reply->result == RF_CORE_LOCK_NO_LEASE)
		finish_waiter(a, w, (struct rf_lock_outcome){.error = ESTALE});
	else if (acquires && !failure.error)
		grant_lock(a, w);
	else
		finish_waiter(a, w, acquires ? failure : (struct rf_lock_outcome){0});
}
