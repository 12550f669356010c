/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends persistent reservation commands to the array, and decides from the registered keys
 * whether this node may lead. acquire.c and monitor.c use these functions.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "commands.h"
#include "ringfence/rule.h"

#define ATTEMPTS 5u /* A path may have several unit attentions queued. */
#define PAUSE_MS 50u
#define BACKOFF_MIN_MS 100u
#define BACKOFF_MAX_MS 60000u

void rf_pr_set_result(struct rf_pr_result *a, enum rf_fence_result result, int error,
		      const char *fmt, ...)
{
	va_list ap;

	a->result = result;
	a->error = error;
	va_start(ap, fmt);
	vsnprintf(a->text, sizeof(a->text), fmt, ap);
	va_end(ap);
}

bool rf_pr_check_epoch_range(uint64_t epoch, struct rf_pr_result *a)
{
	if (epoch && epoch <= RF_PR_EPOCH_MAX)
		return true;
	rf_pr_set_result(a, RF_FENCE_FAILED, EOVERFLOW,
			 "Epoch %" PRIu64 " does not fit in a reservation key (maximum %" PRIu64
			 "). Use another fence or reformat the quorum area",
			 epoch, (uint64_t)RF_PR_EPOCH_MAX);
	return false;
}

bool rf_pr_is_aborting(struct rf_pr *p)
{
	for (unsigned i = 0; i < p->path_count; i++)
		if (p->path[i].is_pending && rf_pr_is_abort_verb(p->path[i].verb) &&
		    !rf_pr_collect_pending(p, i))
			return RF_RULE(PR_OWN_ABORT, true);
	return false;
}

void rf_pr_record_abort_result(struct rf_pr *p, uint64_t victim, enum rf_pr_status status)
{
	bool is_definite = status == RF_PR_OK || status == RF_PR_UNSUPPORTED;
	uint64_t now_ms = p->ops->now_ms(p->dev);

	/*
	 * If this PREEMPT AND ABORT succeeded or was rejected as unsupported, the reservation
	 * key `victim` was still registered. The array therefore never executed an earlier,
	 * unconfirmed PREEMPT AND ABORT of that key, so stop waiting for the earlier command
	 * (rule PR_UNCLEAR).
	 */
	if (is_definite && p->lost_abort.victim == victim)
		p->lost_abort.until_ms = 0;
	if (!RF_RULE(PR_UNCLEAR, status == RF_PR_FAILED || status == RF_PR_AMBIGUOUS))
		return;
	p->lost_abort.victim =
		now_ms >= p->lost_abort.until_ms || p->lost_abort.victim == victim ? victim : 0;
	p->lost_abort.until_ms = now_ms + p->abort_ms;
}

/*
 * Track a node that holds the reservation but has not finished taking over the device.
 * p->unsettled_holder records when that state was first seen, and how often the node has since
 * signalled that it has no PREEMPT AND ABORT command running. Call this after each read of the
 * reservation keys. `previous` is the result of the preceding read.
 */
static void track_unsettled_holder(struct rf_pr *p, const struct rf_pr_state *previous)
{
	const struct rf_pr_state *now = &p->state;
	bool is_unsettled = now->is_reserved && now->holder & RF_PR_UNSETTLED;

	if (!is_unsettled || now->holder != p->unsettled_holder.key) {
		p->unsettled_holder.key = is_unsettled ? now->holder : 0;
		p->unsettled_holder.since_ms = p->state_read_ms;
		p->unsettled_holder.idle_signals = 0;
	} else if (p->unsettled_holder.idle_signals < RF_PR_IDLE_SIGNALS_NEEDED &&
		   now->generation != previous->generation && now->count == previous->count &&
		   !memcmp(now->key, previous->key, now->count * sizeof(*now->key))) {
		p->unsettled_holder.idle_signals++;
		/*
		 * Restart the abort limit, because the generation also changes if the holder
		 * has registered again and begun another abort (rule PR_OTHER_ABORT).
		 */
		p->unsettled_holder.since_ms = p->state_read_ms;
	}
}

bool rf_pr_pause(struct rf_pr *p, uint64_t end_ms)
{
	if (p->ops->now_ms(p->dev) >= end_ms || p->ops->has_urgent_request(p->dev))
		return false;
	p->ops->sleep_ms(p->dev, PAUSE_MS);
	return true;
}

/* Record what the result of a REGISTER shows about the session of a path. */
static void record_session(struct rf_pr *p, struct rf_pr_path *w, uint64_t from, uint64_t to,
			   enum rf_pr_status s)
{
	if (s == RF_PR_OK) {
		w->confirmed_events = w->sent_events;
		w->is_rejected = false;
		w->backoff_ms = 0;
	} else if (s == RF_PR_CONFLICT) {
		w->is_rejected |= from == to && to == w->key;
	} else if (s == RF_PR_AMBIGUOUS || s == RF_PR_UNSUPPORTED) {
		w->backoff_ms = MIN(MAX(2 * w->backoff_ms, BACKOFF_MIN_MS), BACKOFF_MAX_MS);
		w->retry_ms = p->ops->now_ms(p->dev) + w->backoff_ms;
	}
}

/*
 * Record the result of a reservation command that completed after the fencer had stopped
 * waiting for it.
 */
static void record_late_result(struct rf_pr *p, struct rf_pr_path *w, enum rf_pr_status s)
{
	w->is_pending = false;
	if (w->verb == RF_PR_REGISTER) {
		record_session(p, w, w->from, w->to, s);
		w->key = s == RF_PR_OK ? w->to : w->key;
		if (w->from != w->to)
			rf_pr_expect_late_register(p);
		return;
	}
	p->late_abort_status = s;
	rf_pr_record_abort_result(p, w->to, s);
	if (s != RF_PR_OK)
		rf_pr_require_grace(p, "the result of a PREEMPT AND ABORT is unknown");
}

bool rf_pr_collect_pending(struct rf_pr *p, unsigned path)
{
	struct rf_pr_path *w = &p->path[path];
	enum rf_pr_status s;

	if (!w->is_pending)
		return true;
	s = p->ops->run_command(p->dev, w->id, w->verb, w->from, w->to);
	if (s != RF_PR_PENDING)
		record_late_result(p, w, s);
	return !w->is_pending;
}

void rf_pr_submit_register(struct rf_pr *p, unsigned path, uint64_t own_key)
{
	const struct rf_pr_path *w = &p->path[path];

	if (!w->is_pending && w->key != own_key && !rf_pr_is_aborting(p))
		p->ops->submit_command(p->dev, w->id, RF_PR_REGISTER, w->key, own_key);
}

enum rf_pr_status rf_pr_send(struct rf_pr *p, unsigned path, enum rf_pr_verb verb, uint64_t own,
			     uint64_t other)
{
	struct rf_pr_path *w = &p->path[path];
	enum rf_pr_status s = RF_PR_ATTENTION;
	bool is_abort = rf_pr_is_abort_verb(verb);

	if (rf_pr_is_aborting(p) || !rf_pr_collect_pending(p, path))
		return RF_PR_FAILED;
	w->sent_events = w->condition.events;
	for (unsigned i = 0; i < ATTEMPTS && s == RF_PR_ATTENTION; i++) {
		p->commands++;
		s = p->ops->run_command(p->dev, w->id, verb, own, other);
	}
	if (is_abort)
		rf_pr_record_abort_result(p, other, s);
	if (verb == RF_PR_REGISTER)
		record_session(p, w, own, other, s);
	/* A late result does not count, because the old key may have been removed since. */
	w->needs_renewal &= verb != RF_PR_REGISTER || s != RF_PR_OK || own || !other;
	if (s != RF_PR_PENDING)
		return s;
	w->is_pending = verb == RF_PR_REGISTER || is_abort;
	w->verb = verb;
	w->from = own;
	w->to = other;
	return is_abort ? RF_PR_PENDING : RF_PR_FAILED;
}

enum rf_pr_status rf_pr_read_path(struct rf_pr *p, unsigned path, struct rf_pr_state *state)
{
	enum rf_pr_status s = RF_PR_ATTENTION;

	if (!rf_pr_collect_pending(p, path))
		return RF_PR_PENDING;
	for (unsigned k = 0; k < ATTEMPTS && s == RF_PR_ATTENTION; k++)
		s = p->ops->read_state(p->dev, p->path[path].id, state, &p->commands);
	return s;
}

bool rf_pr_read_state(struct rf_pr *p)
{
	const struct rf_pr_state previous = p->state;
	enum rf_pr_status s = RF_PR_FAILED;
	bool is_reading[RF_PR_PATHS_MAX] = {false};

	/* A slow array answers after the driver has left the path, so later rounds return to
	 * it. */
	for (unsigned n = 0; n < ATTEMPTS * p->path_count; n++) {
		unsigned i = (p->preferred_path + n) % p->path_count;

		if (n >= p->path_count && !is_reading[i])
			continue;
		s = rf_pr_read_path(p, i, &p->state);
		is_reading[i] = s == RF_PR_PENDING && !p->path[i].is_pending;
		if (s == RF_PR_OK) {
			p->preferred_path = i;
			p->state_read_ms = p->ops->now_ms(p->dev);
			p->is_unsupported = false;
			track_unsettled_holder(p, &previous);
			return p->is_state_valid = true;
		}
	}
	p->is_unsupported = s == RF_PR_UNSUPPORTED;
	return p->is_state_valid = false;
}

bool rf_pr_refresh_paths(struct rf_pr *p, struct rf_pr_result *a)
{
	struct rf_pr_path now[RF_PR_PATHS_MAX] = {0};
	uint64_t id[RF_PR_PATHS_MAX];
	int n = p->ops->list_paths(p->dev, id, a->text, sizeof(a->text));

	for (int i = 0; i < n; i++) {
		now[i].id = id[i];
		for (unsigned k = 0; k < p->path_count; k++)
			if (p->path[k].id == id[i]) {
				now[i] = p->path[k];
				p->path[k].is_pending = false;
			}
		now[i].condition = p->ops->get_condition(p->dev, id[i]);
		if (now[i].condition.is_offline)
			now[i].retry_ms = now[i].backoff_ms = 0;
	}
	/* A command fails if its path has disappeared before the response arrived. */
	for (unsigned k = 0; k < p->path_count; k++)
		if (p->path[k].is_pending)
			record_late_result(p, &p->path[k], RF_PR_FAILED);
	memcpy(p->path, now, sizeof(now));
	p->path_count = n > 0 ? (unsigned)n : 0;
	if (n > 0)
		return true;
	a->result = RF_FENCE_FAILED;
	a->error = n < 0 ? -n : ENODEV;
	return false;
}

bool rf_pr_read_keys(struct rf_pr *p, struct rf_pr_result *a)
{
	if (!rf_pr_refresh_paths(p, a))
		return false;
	if (!rf_pr_read_state(p))
		rf_pr_report_not_acquired(p, a);
	return p->is_state_valid;
}

static bool replace_path_key(struct rf_pr *p, unsigned path, uint64_t from, uint64_t own_key,
			     enum rf_pr_status *s)
{
	*s = rf_pr_send(p, path, RF_PR_REGISTER, from, own_key);
	if (*s == RF_PR_OK)
		p->path[path].key = own_key;
	return *s == RF_PR_OK;
}

bool rf_pr_is_own_older_key(const struct rf_pr *p, uint64_t key, uint64_t own_key)
{
	return rf_pr_key_test(key) ||
	       (rf_pr_key_ours(key, p->tag) && rf_pr_key_node(key) == p->node &&
		rf_pr_key_epoch(key) <= rf_pr_key_epoch(own_key) && key != own_key);
}

/*
 * Register `own_key` on one path, and return true on success. If the path still has an older
 * key of this node, replace that key. A reservation that the older key holds passes to the new
 * key.
 */
bool rf_pr_register(struct rf_pr *p, unsigned path, uint64_t own_key)
{
	enum rf_pr_status s;
	uint64_t before;

	if (!rf_pr_collect_pending(p, path))
		return false;
	before = p->path[path].key;
	if (before == own_key || replace_path_key(p, path, before, own_key, &s))
		return true;
	/* Some arrays report a reservation conflict as an unspecific error. */
	if (s != RF_PR_CONFLICT && s != RF_PR_AMBIGUOUS)
		return false;
	for (unsigned i = 0; p->is_state_valid && i < p->state.count; i++) {
		uint64_t key = p->state.key[i];

		if (rf_pr_is_own_older_key(p, key, own_key) && key != before &&
		    replace_path_key(p, path, key, own_key, &s))
			return true;
	}
	if (before && replace_path_key(p, path, 0, own_key, &s))
		return true;
	/*
	 * Test whether this path is already registered with the reservation key `own_key`. A
	 * REGISTER that replaces the key with itself succeeds only in that case. The test is
	 * needed because an earlier REGISTER may have taken effect although it returned an
	 * error.
	 */
	return replace_path_key(p, path, own_key, own_key, &s);
}

unsigned rf_pr_count_key(const struct rf_pr *p, uint64_t key)
{
	unsigned count = 0;

	for (unsigned i = 0; i < rf_pr_count_state_keys(p); i++)
		count += rf_pr_key_same(rf_pr_get_state_key(p, i), key);
	return count;
}

int rf_pr_find_path(const struct rf_pr *p, uint64_t key)
{
	for (unsigned i = 0; key && i < p->path_count; i++)
		if (p->path[i].key == key)
			return (int)i;
	return -1;
}

unsigned rf_pr_count_paths(const struct rf_pr *p, uint64_t key)
{
	unsigned count = 0;

	for (unsigned i = 0; i < p->path_count; i++)
		count += rf_pr_key_same(p->path[i].key, key);
	return count;
}

bool rf_pr_is_sole_registrant(const struct rf_pr *p, uint64_t own_key)
{
	if (!p->is_state_valid || !p->state.is_reserved ||
	    !rf_pr_key_same(p->state.holder, own_key) ||
	    p->state.type != RF_PR_REGISTRANTS_ONLY)
		return false;
	for (unsigned i = 0; i < p->state.count; i++)
		if (!rf_pr_key_same(p->state.key[i], own_key))
			return false;
	return p->state.count > 0;
}

bool rf_pr_is_reserved_by_other(const struct rf_pr *p)
{
	return !p->pool.host && p->state.is_reserved &&
	       (!rf_pr_key_ours(p->state.holder, p->tag) ||
		rf_pr_key_node(p->state.holder) != p->node);
}

bool rf_pr_find_foreign_key(const struct rf_pr *p, uint64_t *key)
{
	for (unsigned i = 0; i < p->state.count; i++)
		if (!rf_pr_key_ours(p->state.key[i], p->tag) &&
		    !rf_pr_key_test(p->state.key[i])) {
			*key = p->state.key[i];
			return true;
		}
	return false;
}

static bool has_foreign_holder(const struct rf_pr *p)
{
	if (p->pool.host)
		return p->state.is_reserved && p->state.type != RF_PR_ALL_REGISTRANTS;
	return p->state.is_reserved && (p->state.type != RF_PR_REGISTRANTS_ONLY ||
					!rf_pr_key_ours(p->state.holder, p->tag));
}

bool rf_pr_is_lease_key(const struct rf_pr *p, uint64_t key)
{
	return rf_pr_key_ours(key, p->tag) &&
	       (!p->pool.host || rf_pr_key_node(key) == p->pool.host);
}

uint64_t rf_pr_get_newest_epoch(const struct rf_pr *p, uint64_t own_key)
{
	uint64_t epoch = rf_pr_key_epoch(own_key);

	for (unsigned i = 0; i < rf_pr_count_state_keys(p); i++) {
		uint64_t key = rf_pr_get_state_key(p, i);

		if (rf_pr_is_lease_key(p, key) && rf_pr_key_epoch(key) > epoch)
			epoch = rf_pr_key_epoch(key);
	}
	return epoch;
}

bool rf_pr_get_visible_epoch(const struct rf_pr *p, uint64_t *epoch)
{
	*epoch = rf_pr_get_newest_epoch(p, 0);
	return p->is_state_valid &&
	       p->ops->now_ms(p->dev) - p->state_read_ms < p->state_max_age_ms / 2;
}

/*
 * Each ringfence reservation key encodes a node ID and an epoch. Return the ID of another node
 * whose key on the array has the same epoch as `own_key`, or 0 if there is none.
 */
static uint32_t find_rival_node(const struct rf_pr *p, uint64_t own_key)
{
	for (unsigned i = 0; i < rf_pr_count_state_keys(p); i++) {
		uint64_t key = rf_pr_get_state_key(p, i);

		if (rf_pr_is_lease_key(p, key) &&
		    rf_pr_key_epoch(key) == rf_pr_key_epoch(own_key) &&
		    !rf_pr_key_same(key, own_key))
			return rf_pr_key_node(key);
	}
	return 0;
}

bool rf_pr_may_proceed(const struct rf_pr *p, uint64_t own_key, struct rf_pr_result *a)
{
	uint64_t epoch = rf_pr_get_newest_epoch(p, own_key), key;

	if (find_rival_node(p, own_key)) {
		rf_pr_set_result(a, RF_FENCE_FAILED, EBUSY,
				 "Node %u is also registered with epoch %" PRIu64
				 ". Check for duplicate node IDs and for a cloned quorum area",
				 find_rival_node(p, own_key),
				 (uint64_t)rf_pr_key_epoch(own_key));
		return false;
	}
	if (epoch > rf_pr_key_epoch(own_key)) {
		rf_pr_set_result(a, RF_FENCE_STALE, ESTALE,
				 "A key of the newer epoch %" PRIu64
				 " is registered on the device, so this node's epoch is stale",
				 epoch);
		a->epoch = epoch;
		return false;
	}
	if (!rf_pr_find_foreign_key(p, &key) && !has_foreign_holder(p))
		return true;
	if (rf_pr_find_foreign_key(p, &key))
		rf_pr_set_result(a, RF_FENCE_FAILED,
				 rf_pr_is_reserved_by_other(p) ? EBADE : EBUSY,
				 "A foreign key 0x%016" PRIx64
				 " is registered on the device (see `sg_persist --in -k`). "
				 "Find its owner and remove it",
				 key);
	else if (!rf_pr_is_valid_type(p->state.type))
		rf_pr_set_result(
			a, RF_FENCE_FAILED, EBUSY,
			"The array reports a corrupt reservation (type %u), so it cannot "
			"fence. Restart the array or its iSCSI service",
			p->state.type);
	else
		rf_pr_set_result(a, RF_FENCE_FAILED, EBUSY,
				 "The device has a foreign reservation (key 0x%016" PRIx64
				 ", type %u). Find its owner and release it",
				 p->state.holder, p->state.type);
	return false;
}

/*
 * Unregister this node's key after it has lost the leadership.
 *
 * The key stays until a new leader holds the reservation and has finished its takeover. The new
 * leader needs the key to abort this host's writes in flight. The key also stays while it holds
 * the reservation, because removing it would release the reservation and let every host write.
 */
void rf_pr_unregister_stale(struct rf_pr *p)
{
	p->held_key = 0;
	p->has_stale_key = false;
	for (unsigned i = 0; p->is_state_valid && i < p->path_count; i++) {
		uint64_t key = p->path[i].key,
			 holder = p->state.is_reserved ? p->state.holder : 0;
		bool granted = rf_pr_key_epoch(holder) > rf_pr_key_epoch(key) &&
			       !(holder & RF_PR_UNSETTLED);

		if (key && rf_pr_count_key(p, key)) {
			if (RF_RULE(PR_STAY_REGISTERED, !granted)) {
				p->has_stale_key |= !rf_pr_key_same(holder, key);
				continue;
			}
			rf_pr_send(p, i, RF_PR_REGISTER, key, 0);
		}
		p->path[i].key = 0;
	}
}

void rf_pr_report_not_acquired(const struct rf_pr *p, struct rf_pr_result *a)
{
	if (p->is_unsupported)
		rf_pr_set_result(a, RF_FENCE_UNSUPPORTED, EOPNOTSUPP,
				 "The device does not support persistent reservations. Use "
				 "another fence");
	else if (p->registration_refused)
		rf_pr_set_result(
			a, RF_FENCE_UNCERTAIN, EIO,
			"REGISTER failed on all %u paths (reservation commands=%u). Check the "
			"paths and run `ringfence doctor`",
			p->path_count, p->commands);
	else if (p->is_state_valid)
		rf_pr_set_result(a, RF_FENCE_UNCERTAIN,
				 p->state.is_reserved && !rf_pr_key_same(p->state.holder,
									 p->takeover_key)
					 ? EBADE
					 : EAGAIN,
				 "Failed to become the only registrant: %u keys are "
				 "registered, the holder is 0x%016" PRIx64
				 " (reservation commands=%u)",
				 p->state.count, p->state.is_reserved ? p->state.holder : 0,
				 p->commands);
	else
		rf_pr_set_result(a, RF_FENCE_UNCERTAIN, EIO,
				 "Failed to read the reservation keys on all %u paths. Check "
				 "the paths to the array",
				 p->path_count);
}
