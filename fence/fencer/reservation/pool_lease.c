/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves the requests for a host lease of a pool.
 *
 * A host joins with EVICT for its own lease, which the daemon sends before the first GRANT of
 * an epoch. Only that request registers a host that has no key. An eviction leaves no trace in
 * the array, so a restarted fencer could not distinguish a first GRANT from that of an evicted
 * host.
 */
#include <errno.h>
#include <inttypes.h>

#include "pool.h"
#include "ringfence/rule.h"

/* A request pauses after this many steps, in case the array accepts commands but ignores them.
 */
#define STEPS_PER_PAUSE 8u
#define REVOKE_DRAIN_MS 2000u
#define NO_ROOM_RETRY_MS 60000u

static bool has_lease_key(const struct rf_pr *p)
{
	for (unsigned i = 0; i < p->state.count; i++)
		if (rf_pr_is_lease_key(p, p->state.key[i]))
			return true;
	return false;
}

/* Return true if this host has no write pending, and no user of the device can start one. */
static bool check_no_writer(struct rf_pr *p, bool is_joining, struct rf_pr_result *a)
{
	char user[56];

	/* Test the queues first, because find_user() would block while they are stalled. */
	if (!p->ops->probe_queues(p->dev)) {
		rf_pr_set_result(
			a, RF_FENCE_FAILED, EBUSY,
			"The LUN is missing or queues I/O, which may belong to an ended "
			"host lease. Check the paths to the array");
		return false;
	}
	if (RF_RULE(PR_POOL_USERS, p->ops->find_user(p->dev, is_joining, user, sizeof(user)))) {
		rf_pr_set_result(a, RF_FENCE_FAILED, EBUSY,
				 "The LUN is used without a host lease by %s. Stop the "
				 "programs, unmount, and run `vgchange -an`",
				 user);
		return false;
	}
	return rf_pr_drain(p, a);
}

static bool register_host(struct rf_pr *p, uint64_t key, bool may_renew)
{
	for (unsigned i = 0; i < p->path_count; i++)
		if (rf_pr_identify_path(p, i) && rf_pr_set_path_key(p, i, key) && may_renew &&
		    p->path[i].needs_renewal && !rf_pr_renew_path(p, i)) {
			/* Paths in one portal group share the flag. */
			rf_pr_require_renewal(p);
			return false;
		}
	if (!p->state.is_reserved)
		rf_pr_reserve(p, key);
	return !rf_pr_may_register_late(p) && rf_pr_read_state(p) && p->state.is_reserved &&
	       rf_pr_count_key(p, key) && rf_pr_count_paths(p, key);
}

static enum rf_pr_progress advance_join(struct rf_pr *p, uint64_t key, struct rf_pr_result *a)
{
	bool has_older_key = rf_pr_find_victim(p, &p->state);
	enum rf_pr_progress progress;

	/* A host that still has keys replaces them, and needs a registration to do so. */
	if (!has_lease_key(p) &&
	    !rf_pr_has_room(p, p->ops->get_array(p->dev)->is_nvme ? 1 : p->path_count)) {
		rf_pr_set_result(
			a, RF_FENCE_FAILED, ENOSPC,
			"The LUN has %u of at most %u registrations, so this host cannot "
			"join. Use fewer paths, or retire a host",
			p->state.count, p->ops->get_array(p->dev)->target.registrations_max);
		return RF_PR_FINISHED;
	}
	if (!register_host(p, key, !has_older_key)) {
		rf_pr_set_result(a, RF_FENCE_UNCERTAIN, EIO,
				 "Failed to register this host and reserve the LUN for the "
				 "pool. Check the paths and run `ringfence doctor`");
		return RF_PR_RETRY;
	}
	if (has_older_key)
		rf_pr_require_renewal(p);
	/* Older keys remain on failed paths and on the sessions of an earlier boot. */
	progress = rf_pr_advance_eviction(p, a);
	if (progress != RF_PR_FINISHED || a->result != RF_FENCE_OK)
		return progress;
	if (has_older_key) /* That key is gone now, so the paths can be renewed. */
		return advance_join(p, key, a);
	p->held_key = key;
	p->is_key_inherited = false;
	p->ops->set_read_only(p->dev, false);
	rf_pr_set_result(a, RF_FENCE_OK, 0, "This host is registered on %u of %u paths",
			 rf_pr_count_paths(p, key), p->path_count);
	return RF_PR_FINISHED;
}

static void begin_eviction(struct rf_pr *p, uint64_t key)
{
	struct rf_pr_eviction *e = &p->pool.eviction;
	uint64_t epoch = rf_pr_key_epoch(key);
	/*
	 * A missing key proves nothing about another host, which may have been preempted
	 * without an abort. This host has drained its own writes, but an interrupted join may
	 * have preempted the key of an earlier boot.
	 */
	bool may_have_writes = rf_pr_is_foreign_lease(p) ? RF_RULE(PR_POOL_ABSENT, true)
							 : rf_pr_count_key(p, key) ||
								   (e->epoch && !e->is_drained);

	*e = (struct rf_pr_eviction){.epoch = epoch,
				     .is_drained = epoch == 1 || !may_have_writes};
	if (has_lease_key(p))
		rf_pr_require_renewal(p);
	p->lacks_abort = false;
}

static enum rf_pr_progress advance_exclusion(struct rf_pr *p, uint64_t key,
					     struct rf_pr_result *a)
{
	if (rf_pr_is_aborting(p)) {
		rf_pr_set_result(a, RF_FENCE_FAILED, EINPROGRESS,
				 "The array is still aborting commands, so a write of node %u "
				 "may still reach the disk. Check the array's log",
				 p->pool.host);
		return RF_PR_RETRY;
	}
	if (!rf_pr_read_keys(p, a) || !rf_pr_may_proceed(p, key, a))
		return RF_PR_FINISHED;
	if (p->pool.eviction.epoch != rf_pr_key_epoch(key))
		begin_eviction(p, key);
	return rf_pr_is_foreign_lease(p) ? rf_pr_advance_eviction(p, a)
					 : advance_join(p, key, a);
}

/* Exclude all epochs of the lease before that of `key`. A later call continues after a timeout.
 */
static void exclude_older_epochs(struct rf_pr *p, uint64_t key, struct rf_pr_result *a)
{
	uint64_t end_ms = p->is_nonblocking ? 0 : p->ops->now_ms(p->dev) + RF_PR_WAIT_MS;

	for (unsigned step = 1;; step++) {
		enum rf_pr_progress progress = advance_exclusion(p, key, a);

		if (progress == RF_PR_FINISHED ||
		    ((progress == RF_PR_RETRY || step % STEPS_PER_PAUSE == 0) &&
		     !rf_pr_pause(p, end_ms)))
			return;
	}
}

static void end_epoch(struct rf_pr *p, uint64_t epoch)
{
	if (epoch > p->pool.ended_epoch)
		p->pool.ended_epoch = epoch;
	p->held_key = 0;
}

/*
 * Test the paths that have had an event, and register those that have no key. Return false if
 * every path responds and none is registered.
 */
static bool maintain_paths(struct rf_pr *p)
{
	bool has_room = rf_pr_restore_held_paths(p);
	unsigned rejected = 0;

	for (unsigned i = 0; i < p->path_count; i++) {
		rejected += p->path[i].condition.is_held && !has_room;
		if (!rf_pr_is_path_due(p, i) || !rf_pr_identify_path(p, i) ||
		    rf_pr_key_same(p->path[i].key, p->held_key))
			continue;
		/* The kernel logs each test of the path, so pause during rule PR_POOL_LATE. */
		if (!rf_pr_has_room(p, 1))
			p->path[i].retry_ms = p->ops->now_ms(p->dev) + NO_ROOM_RETRY_MS;
		else if (rf_pr_may_register_late(p))
			p->path[i].retry_ms = p->uncertain_until_ms;
		else
			rf_pr_add_path(p, i);
		rejected++;
	}
	p->unregistered_paths = p->path_count - rf_pr_count_paths(p, p->held_key);
	return rejected < p->path_count || p->unregistered_paths < p->path_count;
}

bool rf_pr_pool_monitor(struct rf_pr *p, struct rf_pr_result *a)
{
	if (!rf_pr_read_keys(p, a))
		return false; /* A storage outage does not end the lease. */
	rf_pr_settle_paths(p);
	if (!p->held_key) {
		rf_pr_restore_held_paths(p);
		return false;
	}
	if (!p->state.is_reserved)
		rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT,
				 "The reservation is lost, so no host is fenced. Check whether "
				 "the array was restarted without APTPL");
	else if (!rf_pr_count_key(p, p->held_key))
		rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT,
				 "The reservation is lost: key 0x%016" PRIx64
				 " was removed. This host rejoins when nothing uses the LUN",
				 p->held_key);
	else if (!maintain_paths(p))
		rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT,
				 "The reservation is lost: no session of this host is "
				 "registered. This host rejoins when nothing uses the LUN");
	else
		return false;
	a->epoch = rf_pr_key_epoch(p->held_key);
	end_epoch(p, a->epoch);
	return true;
}

/*
 * Adopt the key that an earlier fencer process has registered. This admits no write, so it
 * needs no command and succeeds during a storage outage. The next check reports a missing key.
 */
static void resume_epoch(struct rf_pr *p, uint64_t key, struct rf_pr_result *a)
{
	p->held_key = key;
	p->is_key_inherited = true;
	rf_pr_expect_late_register(p);
	if (!RF_RULE(PR_POOL_RESUME, true))
		exclude_older_epochs(p, key, a);
	else
		rf_pr_set_result(a, RF_FENCE_OK, 0, "This host keeps its registration");
}

/* Return true if this host has no key. If `may_unregister` is true, try to remove it first. */
static bool confirm_unregistered(struct rf_pr *p, bool may_unregister, struct rf_pr_result *a)
{
	if (!rf_pr_read_keys(p, a))
		return p->is_unsupported;
	if (may_unregister && has_lease_key(p))
		rf_pr_drop_paths(p);
	return !rf_pr_may_register_late(p) && rf_pr_read_state(p) && !has_lease_key(p);
}

/* End the write access of a host whose writes the array may still accept. */
static void leave_without_array(struct rf_pr *p, struct rf_pr_result *a)
{
	p->ops->set_read_only(p->dev, true);
	if (RF_RULE(PR_POOL_LEAVE, !check_no_writer(p, false, a)))
		return;
	if (p->is_state_valid && has_lease_key(p))
		rf_pr_drop_paths(p);
	rf_pr_set_result(
		a, RF_FENCE_OK, 0,
		"The LUN is unused and read-only on this host, which may still have a key");
}

/* End this host's write access. Epoch 0 selects any epoch that the host has registered. */
static void leave_pool(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	uint64_t held = rf_pr_key_epoch(p->held_key);

	if (epoch && epoch < held) {
		rf_pr_set_result(a, RF_FENCE_STALE, ESTALE,
				 "This host has already joined with the newer epoch %" PRIu64,
				 held);
		a->epoch = held;
		return;
	}
	end_epoch(p, epoch ? epoch : held);
	/*
	 * Only the first request unregisters under running I/O. After a failed attempt, an
	 * abort may have covered only some paths (rule PR_POOL_WHOLE).
	 */
	if (!confirm_unregistered(p, held, a) ||
	    (epoch && !p->state.is_reserved && !p->is_unsupported)) {
		leave_without_array(p, a);
	} else if (RF_RULE(PR_POOL_LEAVE, !rf_pr_wait_idle(p, REVOKE_DRAIN_MS))) {
		rf_pr_set_result(
			a, RF_FENCE_FAILED, EINPROGRESS,
			"This host is unregistered, but %s. Check the paths to the array",
			p->busy_reason);
	} else {
		rf_pr_set_result(a, RF_FENCE_OK, 0,
				 "This host is unregistered and has no write in flight");
	}
}

static void verify_registration(struct rf_pr *p, uint64_t key, struct rf_pr_result *a)
{
	if (!rf_pr_read_keys(p, a))
		return;
	if (p->state.is_reserved && rf_pr_count_key(p, key))
		rf_pr_set_result(a, RF_FENCE_OK, 0, "This host is registered");
	else
		rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT,
				 "Key 0x%016" PRIx64 " does not hold the reservation", key);
}

static void serve_own_lease(struct rf_pr *p, uint32_t verb, uint64_t key,
			    struct rf_pr_result *a)
{
	uint64_t epoch = rf_pr_key_epoch(key);

	if (epoch <= p->pool.ended_epoch || key < p->held_key) {
		rf_pr_set_result(
			a, RF_FENCE_FAILED, ENOENT,
			"Epoch %" PRIu64
			" of this host has ended, so the host must rejoin with a new epoch",
			epoch);
	} else if (verb == RF_FENCE_VERIFY || (verb == RF_FENCE_EVICT && key == p->held_key)) {
		verify_registration(p, key, a);
	} else if (key == p->held_key) {
		rf_pr_set_result(a, RF_FENCE_OK, 0, "This host is registered");
	} else if (verb == RF_FENCE_GRANT) {
		resume_epoch(p, key, a);
	} else {
		end_epoch(p, epoch - 1);
		if (check_no_writer(p, true, a))
			exclude_older_epochs(p, key, a);
	}
}

void rf_pr_pool_serve(struct rf_pr *p, uint32_t verb, uint64_t epoch, struct rf_pr_result *a)
{
	uint64_t key = rf_pr_key(p->tag, p->pool.host, epoch);
	bool is_foreign = rf_pr_is_foreign_lease(p);

	a->epoch = verb == RF_FENCE_STATUS ? 0 : epoch;
	if (is_foreign && (verb == RF_FENCE_STATUS || verb == RF_FENCE_REVOKE))
		rf_pr_set_result(a, RF_FENCE_OK, 0, "This fencer only evicts node %u",
				 p->pool.host);
	else if (is_foreign ? verb != RF_FENCE_EVICT : verb > RF_FENCE_VERIFY)
		rf_pr_set_result(
			a, RF_FENCE_UNSUPPORTED, EOPNOTSUPP,
			"Internal error: request %u is invalid for the host lease of node %u",
			verb, p->pool.host);
	else if (verb == RF_FENCE_REVOKE)
		leave_pool(p, epoch, a);
	else if (!rf_pr_check_epoch_range(epoch, a))
		return;
	else if (is_foreign)
		exclude_older_epochs(p, key, a);
	else
		serve_own_lease(p, verb, key, a);
}
