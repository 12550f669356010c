/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides the lock requests of local programs, and releases locks that have no owner. */
#include <errno.h>
#include <string.h>

#include "arbiter.h"
#include "daemon/lib/format/assert.h"

/* An acquisition can wait for an eviction, so some operations are reserved for releases. */
#define ACQUISITIONS_MAX (RF_CORE_LOCK_REQUESTS - 2)

void rf_arbiter_init(struct rf_arbiter *a)
{
	TAILQ_INIT(&a->queue);
	for (uint32_t i = 0; i < a->super->lock_buckets; i++)
		a->may_have_surplus[i] = true;
}

static void mark_possible_surplus(void *arbiter, const char *name)
{
	struct rf_arbiter *a = arbiter;

	a->may_have_surplus[rf_lock_bucket(a->super, name)] = true;
}

static void detach_waiter(struct rf_arbiter *a, struct rf_lock_waiter *w)
{
	if (w->is_queued)
		TAILQ_REMOVE(&a->queue, w, link);
	w->is_queued = false;
	for (uint32_t i = 0; i < RF_CORE_LOCK_REQUESTS; i++)
		if (a->operation[i].waiter == w)
			a->operation[i].waiter = NULL;
}

static void finish_waiter(struct rf_arbiter *a, struct rf_lock_waiter *w,
			  struct rf_lock_outcome outcome)
{
	detach_waiter(a, w);
	a->ops->reply(a->ctx, (uint32_t)(w - a->waiter), &w->lock, &outcome);
}

static bool has_operation(const struct rf_arbiter *a, const char *name)
{
	for (uint32_t i = 0; i < RF_CORE_LOCK_REQUESTS; i++)
		if (!strcmp(a->operation[i].name, name))
			return true;
	return false;
}

static uint32_t get_host_mode(const struct rf_arbiter *a, const char *name)
{
	const void *record = a->ops->get_record(a->ctx, rf_lock_bucket(a->super, name));

	return record ? rf_lock_record_find(record, name).held : RF_MODE_NONE;
}

static void submit_operation(struct rf_arbiter *a, const char name[RF_LOCK_NAME_BYTES],
			     uint32_t mode, struct rf_lock_waiter *w)
{
	struct rf_core_lock_request request = {.name = name, .mode = mode};
	struct rf_lock_operation *op;

	rf_assert(a->operations < RF_CORE_LOCK_REQUESTS);
	while (a->operation[request.id].name[0])
		request.id++;
	op = &a->operation[request.id];
	memcpy(op->name, name, sizeof(op->name));
	op->acquires = mode > get_host_mode(a, name);
	op->waiter = w;
	a->operations++;
	a->ops->submit(a->ctx, &request);
}

static bool is_session_valid(const struct rf_arbiter *a, const struct rf_lock_waiter *w)
{
	return w->epoch && w->epoch == a->owners->epoch &&
	       rf_owners_find_session(a->owners, w->lock.session);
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
	__atomic_store_n(&o->session, lock->session, __ATOMIC_RELEASE);
	rf_owners_set(a->owners, lock);
	return 0;
}

/* Start a request that no local owner prevents. It stays queued while the core is busy. */
static void change_host_mode(struct rf_arbiter *a, struct rf_lock_waiter *w, uint32_t needed)
{
	uint32_t held = get_host_mode(a, w->lock.name);

	if (has_operation(a, w->lock.name))
		return;
	/* A repeated release goes to the core again, so that it waits for the disks. */
	if (needed == held && needed != RF_MODE_NONE) {
		rf_owners_set(a->owners, &w->lock);
		finish_waiter(a, w, (struct rf_lock_outcome){0});
		return;
	}
	if (a->operations >= (needed > held ? ACQUISITIONS_MAX : RF_CORE_LOCK_REQUESTS))
		return;
	if (needed <= held)
		rf_owners_set(a->owners, &w->lock);
	detach_waiter(a, w);
	submit_operation(a, w->lock.name, needed, w);
}

static void serve_waiter(struct rf_arbiter *a, struct rf_lock_waiter *w)
{
	const struct rf_lock_match m = rf_owners_find(a->owners, w->lock.name, w->lock.session);
	struct rf_lock_outcome outcome = {0};

	if (!is_session_valid(a, w)) {
		outcome.error = ESTALE;
	} else if (w->lock.flags & RF_CTL_LOCK_ORPHAN) {
		outcome.error = adopt_orphan(a, &w->lock, &m);
	} else if (m.other && rf_modes_conflict(m.other->mode, w->lock.mode)) {
		outcome = (struct rf_lock_outcome){.error = EAGAIN, .owner = m.other};
	} else if (w->lock.mode != RF_MODE_NONE && !m.own && !m.unused) {
		outcome.error = ENOLCK;
	} else {
		change_host_mode(a, w, m.other ? m.other->mode : w->lock.mode);
		return;
	}
	finish_waiter(a, w, outcome);
}

/* Release one surplus lock of a bucket. Returns false if the bucket has none. */
static bool release_surplus_lock(struct rf_arbiter *a, uint32_t bucket)
{
	const void *record = a->ops->get_record(a->ctx, bucket);
	struct rf_lock_entry entry;
	uint32_t cursor = 0;

	while (record && rf_lock_record_next(record, &cursor, &entry)) {
		const struct rf_lock_owner *o =
			rf_owners_find(a->owners, entry.name, RF_ORPHAN).other;
		uint32_t needed = o ? o->mode : RF_MODE_NONE;

		/* The bucket is checked again when an operation completes. */
		if (entry.held > needed && !has_operation(a, entry.name)) {
			submit_operation(a, entry.name, needed, NULL);
			return true;
		}
	}
	return false;
}

static void release_surplus_locks(struct rf_arbiter *a)
{
	for (uint32_t i = 0; i < a->super->lock_buckets; i++)
		while (a->may_have_surplus[i] && a->operations < RF_CORE_LOCK_REQUESTS)
			a->may_have_surplus[i] = release_surplus_lock(a, i);
}

void rf_arbiter_advance(struct rf_arbiter *a)
{
	struct rf_lock_waiter *next;

	for (struct rf_lock_waiter *w = TAILQ_FIRST(&a->queue); w; w = next) {
		next = TAILQ_NEXT(w, link);
		serve_waiter(a, w);
	}
	if (a->owners->epoch)
		release_surplus_locks(a);
}

uint32_t rf_arbiter_set_epoch(struct rf_arbiter *a, uint64_t epoch)
{
	if (epoch == a->owners->epoch)
		return 0;
	/* A core that has halted does not answer its requests. */
	for (uint32_t i = 0; i < RF_CORE_LOCK_REQUESTS; i++)
		if (a->operation[i].waiter)
			finish_waiter(a, a->operation[i].waiter,
				      (struct rf_lock_outcome){.error = ESTALE});
	return rf_owners_reset(a->owners, epoch);
}

void rf_arbiter_enqueue(struct rf_arbiter *a, uint32_t client, uint64_t epoch,
			const struct rf_ctl_lock_arg *lock)
{
	struct rf_lock_waiter *w = &a->waiter[client];

	rf_assert(!w->is_queued);
	*w = (struct rf_lock_waiter){.is_queued = true, .epoch = epoch, .lock = *lock};
	TAILQ_INSERT_TAIL(&a->queue, w, link);
}

void rf_arbiter_drop_client(struct rf_arbiter *a, uint32_t client)
{
	detach_waiter(a, &a->waiter[client]);
	rf_owners_close_session(a->owners, client, mark_possible_surplus, a);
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
	struct rf_lock_outcome outcome = {0};

	rf_assert(op->name[0] && reply->result < sizeof(errors) / sizeof(*errors));
	mark_possible_surplus(a, op->name);
	op->name[0] = 0;
	a->operations--;
	if (!w)
		return;
	if (!is_session_valid(a, w) || reply->result == RF_CORE_LOCK_NO_LEASE)
		outcome.error = ESTALE;
	else if (op->acquires && reply->result != RF_CORE_LOCK_OK)
		outcome = (struct rf_lock_outcome){errors[reply->result], reply->node,
						   reply->mode, NULL};
	else if (op->acquires && !rf_owners_set(a->owners, &w->lock))
		outcome.error = ENOLCK;
	finish_waiter(a, w, outcome);
}
