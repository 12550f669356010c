/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps of acquire.c and monitor.c: see there what they are for. */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "commands.h"
#include "ringfence/rule.h"

#define TRIES 5u /* a path may have several unit attentions queued */
#define PAUSE_MS 50u

void rf_pr_say(struct rf_pr_answer *a, enum rf_fence_result result, int error, const char *fmt,
	       ...)
{
	va_list ap;

	a->result = result;
	a->error = error;
	va_start(ap, fmt);
	vsnprintf(a->text, sizeof(a->text), fmt, ap);
	va_end(ap);
}

bool rf_pr_fits(uint64_t epoch, struct rf_pr_answer *a)
{
	if (epoch && epoch <= RF_PR_EPOCH_MAX)
		return true;
	rf_pr_say(a, RF_FENCE_FAILED, EOVERFLOW,
		  "epoch %" PRIu64 " does not fit in a key: keys end at %" PRIu64
		  ", use another fence or format the area anew",
		  epoch, (uint64_t)RF_PR_EPOCH_MAX);
	return false;
}

/* ---- the state of aborts; see aborts.c ---- */

bool rf_pr_is_aborting(struct rf_pr *p)
{
	for (unsigned i = 0; i < p->paths; i++)
		if (p->path[i].waits && p->path[i].verb == RF_PR_PREEMPT_ABORT &&
		    !rf_pr_heard(p, i))
			return RF_RULE(PR_OWN_ABORT, true);
	return false;
}

void rf_pr_note_abort_result(struct rf_pr *p, uint64_t victim, enum rf_pr_status status)
{
	uint64_t now_ms = p->ops->now_ms(p->dev);

	/* The victim was still registered, so the earlier abort had not been executed. */
	if ((status == RF_PR_OK || status == RF_PR_UNSUPPORTED) && p->lost.victim == victim)
		p->lost.until_ms = 0;
	if (!RF_RULE(PR_UNCLEAR, status == RF_PR_FAILED || status == RF_PR_UNCLEAR))
		return;
	p->lost.victim = now_ms >= p->lost.until_ms || p->lost.victim == victim ? victim : 0;
	p->lost.until_ms = now_ms + p->abort_ms;
}

/* Update p->watch after the keys were read. `previous` is the reading before. */
static void watch_holder(struct rf_pr *p, const struct rf_pr_look *previous)
{
	const struct rf_pr_look *now = &p->seen;
	bool is_unsettled = now->held && now->holder & RF_PR_UNSETTLED;

	if (!is_unsettled || now->holder != p->watch.key) {
		p->watch.key = is_unsettled ? now->holder : 0;
		p->watch.since_ms = p->seen_ms;
		p->watch.signs = 0;
	} else if (p->watch.signs < RF_PR_SIGNS_NEEDED &&
		   now->generation != previous->generation && now->count == previous->count &&
		   !memcmp(now->key, previous->key, now->count * sizeof(*now->key))) {
		p->watch.signs++;
	}
}

/* ---- commands, with patience ---- */

bool rf_pr_pause(struct rf_pr *p, uint64_t end_ms)
{
	if (p->ops->now_ms(p->dev) >= end_ms || p->ops->urgent(p->dev))
		return false;
	p->ops->rest(p->dev, PAUSE_MS);
	return true;
}

/* Record the result of a command whose sender had stopped waiting for it. */
static void note_late_result(struct rf_pr *p, struct rf_pr_path *w, enum rf_pr_status s)
{
	w->waits = false;
	if (w->verb == RF_PR_REGISTER) {
		w->key = s == RF_PR_OK ? w->to : w->key;
		return;
	}
	rf_pr_note_abort_result(p, w->to, s);
	if (s != RF_PR_OK)
		rf_pr_doubt(p, "an abort has no clear answer");
}

bool rf_pr_heard(struct rf_pr *p, unsigned path)
{
	struct rf_pr_path *w = &p->path[path];
	enum rf_pr_status s;

	if (!w->waits)
		return true;
	s = p->ops->command(p->dev, w->id, w->verb, w->from, w->to);
	if (s != RF_PR_WAITS)
		note_late_result(p, w, s);
	return !w->waits;
}

void rf_pr_ahead(struct rf_pr *p, unsigned path, uint64_t mine)
{
	const struct rf_pr_path *w = &p->path[path];

	if (!w->waits && w->key != mine && !rf_pr_is_aborting(p))
		p->ops->ahead(p->dev, w->id, RF_PR_REGISTER, w->key, mine);
}

enum rf_pr_status rf_pr_send(struct rf_pr *p, unsigned path, enum rf_pr_verb verb, uint64_t own,
			     uint64_t other)
{
	struct rf_pr_path *w = &p->path[path];
	enum rf_pr_status s = RF_PR_ATTENTION;
	bool is_abort = verb == RF_PR_PREEMPT_ABORT;

	if (rf_pr_is_aborting(p) || !rf_pr_heard(p, path))
		return RF_PR_FAILED;
	for (unsigned i = 0; i < TRIES && s == RF_PR_ATTENTION; i++) {
		p->commands++;
		s = p->ops->command(p->dev, w->id, verb, own, other);
	}
	if (is_abort)
		rf_pr_note_abort_result(p, other, s);
	if (s != RF_PR_WAITS)
		return s;
	w->waits = verb == RF_PR_REGISTER || is_abort;
	w->verb = verb;
	w->from = own;
	w->to = other;
	return is_abort ? RF_PR_WAITS : RF_PR_FAILED;
}

bool rf_pr_look(struct rf_pr *p)
{
	const struct rf_pr_look previous = p->seen;
	enum rf_pr_status s = RF_PR_FAILED;

	for (unsigned n = 0; n < p->paths; n++) {
		unsigned i = (p->first + n) % p->paths;

		if (!rf_pr_heard(p, i))
			continue;
		s = RF_PR_ATTENTION;
		for (unsigned k = 0; k < TRIES && s == RF_PR_ATTENTION; k++)
			s = p->ops->look(p->dev, p->path[i].id, &p->seen, &p->commands);
		if (s == RF_PR_OK) {
			p->first = i;
			p->seen_ms = p->ops->now_ms(p->dev);
			p->no_pr = false;
			watch_holder(p, &previous);
			return p->seen_good = true;
		}
	}
	p->no_pr = s == RF_PR_UNSUPPORTED;
	return p->seen_good = false;
}

/* ---- paths ---- */

bool rf_pr_find_paths(struct rf_pr *p, struct rf_pr_answer *a)
{
	struct rf_pr_path now[RF_PR_PATHS_MAX] = {0};
	uint64_t id[RF_PR_PATHS_MAX];
	int n = p->ops->paths(p->dev, id, a->text, sizeof(a->text));

	for (int i = 0; i < n; i++) {
		now[i].id = id[i];
		for (unsigned k = 0; k < p->paths; k++)
			if (p->path[k].id == id[i]) {
				now[i] = p->path[k];
				p->path[k].waits = false;
			}
	}
	for (unsigned k = 0; k < p->paths; k++)
		if (p->path[k].waits) /* The path has disappeared with a command pending. */
			note_late_result(p, &p->path[k], RF_PR_FAILED);
	memcpy(p->path, now, sizeof(now));
	p->paths = n > 0 ? (unsigned)n : 0;
	if (n > 0)
		return true;
	a->result = RF_FENCE_FAILED;
	a->error = n < 0 ? -n : ENODEV;
	return false;
}

static bool move_key(struct rf_pr *p, unsigned path, uint64_t from, uint64_t mine,
		     enum rf_pr_status *s)
{
	*s = rf_pr_send(p, path, RF_PR_REGISTER, from, mine);
	if (*s == RF_PR_OK)
		p->path[path].key = mine;
	return *s == RF_PR_OK;
}

/* A key of this node that may stand on a path, and may be replaced; or one that a doctor left
 * on this host. Of another host it is no match here, and refused. */
static bool own_before(const struct rf_pr *p, uint64_t key, uint64_t mine)
{
	return rf_pr_key_test(key) ||
	       (rf_pr_key_ours(key, p->tag) && rf_pr_key_node(key) == p->node &&
		rf_pr_key_epoch(key) <= rf_pr_key_epoch(mine) && key != mine);
}

/* An older key of this node is moved in place, which keeps the reservation if it is the
 * holder's. Only keys that are certainly older are named. */
bool rf_pr_register(struct rf_pr *p, unsigned path, uint64_t mine)
{
	enum rf_pr_status s;
	uint64_t before;

	if (!rf_pr_heard(p, path))
		return false;
	before = p->path[path].key;
	if (before == mine || move_key(p, path, before, mine, &s))
		return true;
	if (s != RF_PR_CONFLICT && s != RF_PR_UNCLEAR) /* some report a conflict as any error */
		return false;
	for (unsigned i = 0; p->seen_good && i < p->seen.count; i++) {
		uint64_t key = p->seen.key[i];

		if (own_before(p, key, mine) && key != before &&
		    move_key(p, path, key, mine, &s))
			return true;
	}
	if (before && move_key(p, path, 0, mine, &s))
		return true;
	/* an error that hid success: it stands there already */
	return move_key(p, path, mine, mine, &s);
}

/* ---- judging a look ---- */

bool rf_pr_there(const struct rf_pr *p, uint64_t key)
{
	for (unsigned i = 0; i < rf_pr_keys_seen(p); i++)
		if (rf_pr_key_same(rf_pr_key_seen(p, i), key))
			return true;
	return false;
}

bool rf_pr_alone(const struct rf_pr *p, uint64_t mine)
{
	if (!p->seen_good || !p->seen.held || !rf_pr_key_same(p->seen.holder, mine) ||
	    p->seen.type != RF_PR_REGISTRANTS_ONLY)
		return false;
	for (unsigned i = 0; i < p->seen.count; i++)
		if (!rf_pr_key_same(p->seen.key[i], mine))
			return false;
	return p->seen.count > 0;
}

static bool foreign(const struct rf_pr *p, uint64_t *key)
{
	for (unsigned i = 0; i < p->seen.count; i++)
		if (!rf_pr_key_ours(p->seen.key[i], p->tag) &&
		    !rf_pr_key_test(p->seen.key[i])) {
			*key = p->seen.key[i];
			return true;
		}
	return false;
}

static bool bad_holder(const struct rf_pr *p)
{
	return p->seen.held && (p->seen.type != RF_PR_REGISTRANTS_ONLY ||
				!rf_pr_key_ours(p->seen.holder, p->tag));
}

/* The newest epoch that is registered. */
static uint64_t newest(const struct rf_pr *p, uint64_t mine)
{
	uint64_t epoch = rf_pr_key_epoch(mine);

	for (unsigned i = 0; i < rf_pr_keys_seen(p); i++) {
		uint64_t key = rf_pr_key_seen(p, i);

		if (rf_pr_key_ours(key, p->tag) && rf_pr_key_epoch(key) > epoch)
			epoch = rf_pr_key_epoch(key);
	}
	return epoch;
}

bool rf_pr_get_visible_epoch(const struct rf_pr *p, uint64_t *epoch)
{
	*epoch = newest(p, 0);
	return p->seen_good && p->ops->now_ms(p->dev) - p->seen_ms < p->fresh_ms / 2;
}

/* Another node with the same epoch; 0 = none. */
static uint32_t rival(const struct rf_pr *p, uint64_t mine)
{
	for (unsigned i = 0; i < rf_pr_keys_seen(p); i++) {
		uint64_t key = rf_pr_key_seen(p, i);

		if (rf_pr_key_ours(key, p->tag) &&
		    rf_pr_key_epoch(key) == rf_pr_key_epoch(mine) && !rf_pr_key_same(key, mine))
			return rf_pr_key_node(key);
	}
	return 0;
}

bool rf_pr_may_go_on(const struct rf_pr *p, uint64_t mine, struct rf_pr_answer *a)
{
	uint64_t epoch = newest(p, mine), key;

	if (rival(p, mine)) {
		rf_pr_say(a, RF_FENCE_FAILED, EBUSY,
			  "node %u is registered with epoch %" PRIu64
			  " too: two hosts with one node id, or two areas of one id?",
			  rival(p, mine), (uint64_t)rf_pr_key_epoch(mine));
		return false;
	}
	if (epoch > rf_pr_key_epoch(mine)) {
		rf_pr_say(a, RF_FENCE_STALE, ESTALE,
			  "reservation: epoch %" PRIu64 " is registered", epoch);
		a->epoch = epoch;
		return false;
	}
	if (!foreign(p, &key) && !bad_holder(p))
		return true;
	if (foreign(p, &key))
		rf_pr_say(a, RF_FENCE_FAILED, EBUSY,
			  "foreign key 0x%016" PRIx64
			  " is registered on the device: find out whose "
			  "it is (sg_persist --in -k) and remove it",
			  key);
	else
		rf_pr_say(a, RF_FENCE_FAILED, EBUSY,
			  "the device is reserved by key 0x%016" PRIx64
			  " with type %u, not by ringfence: remove that reservation",
			  p->seen.holder, p->seen.type);
	return false;
}

/* ---- stale ---- */

/*
 * Not before the newer leader was granted, as its key says once it holds the reservation.
 * Writes of this host may be in flight that passed because of this registration. Whoever
 * takes over must find it, for only a preempt aborts them. And never as the holder: everybody
 * could write.
 */
void rf_pr_step_back(struct rf_pr *p)
{
	p->held = 0;
	p->left = false;
	for (unsigned i = 0; p->seen_good && i < p->paths; i++) {
		uint64_t key = p->path[i].key, holder = p->seen.held ? p->seen.holder : 0;
		bool granted = rf_pr_key_epoch(holder) > rf_pr_key_epoch(key) &&
			       !(holder & RF_PR_UNSETTLED);

		if (key && rf_pr_there(p, key)) {
			if (RF_RULE(PR_STEP_BACK, !granted)) {
				p->left |= !rf_pr_key_same(holder, key);
				continue;
			}
			rf_pr_send(p, i, RF_PR_REGISTER, key, 0);
		}
		p->path[i].key = 0;
	}
}

void rf_pr_not_taken(const struct rf_pr *p, struct rf_pr_answer *a)
{
	if (p->no_pr)
		rf_pr_say(a, RF_FENCE_UNSUPPORTED, EOPNOTSUPP,
			  "the device knows no persistent reservations: use another fence");
	else if (p->refused)
		rf_pr_say(a, RF_FENCE_UNCERTAIN, EIO,
			  "no path of %u accepts the registration, commands=%u", p->paths,
			  p->commands);
	else if (p->seen_good)
		rf_pr_say(a, RF_FENCE_UNCERTAIN,
			  p->seen.held && !rf_pr_key_same(p->seen.holder, p->taking) ? EBADE
										     : EAGAIN,
			  "the reservation does not settle: %u keys, holder 0x%016" PRIx64
			  ", commands=%u",
			  p->seen.count, p->seen.held ? p->seen.holder : 0, p->commands);
	else
		rf_pr_say(a, RF_FENCE_UNCERTAIN, EIO,
			  "none of %u paths answers a reservation command", p->paths);
}
