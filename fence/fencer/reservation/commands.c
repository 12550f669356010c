/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements commands.h. A command can take effect and still return an error. */
#include <errno.h>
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

enum rf_pr_progress rf_pr_wait_for(struct rf_pr_result *a, const char *fmt, ...)
{
	va_list ap;

	a->result = RF_FENCE_FAILED;
	a->error = EINPROGRESS;
	va_start(ap, fmt);
	vsnprintf(a->text, sizeof(a->text), fmt, ap);
	va_end(ap);
	return RF_PR_RETRY;
}

bool rf_pr_pause(struct rf_pr *p, uint64_t end_ms)
{
	if (rf_pr_now_ms(p) >= end_ms || p->ops->has_urgent_request(p->dev))
		return false;
	p->ops->sleep_ms(p->dev, PAUSE_MS);
	return true;
}

void rf_pr_back_off(struct rf_pr *p, struct rf_pr_path *w)
{
	w->backoff_ms = MIN(MAX(2 * w->backoff_ms, BACKOFF_MIN_MS), BACKOFF_MAX_MS);
	w->retry_ms = rf_pr_now_ms(p) + w->backoff_ms;
}

void rf_pr_set_verdict(struct rf_pr *p, struct rf_pr_path *w, enum rf_pr_verdict verdict)
{
	if (p->key && w->verdict == RF_PR_PASSED && verdict == RF_PR_REJECTED) {
		p->has_lost_session = true;
		p->has_rejected_writes |= !w->condition.is_failed && !w->condition.is_withdrawn;
	}
	if (verdict == RF_PR_PASSED)
		w->backoff_ms = 0;
	w->verdict = verdict;
	w->verdict_events = w->condition.events;
	w->is_test_due = false;
}

/* Some arrays accept an empty write from every host, or do not support it. */
bool rf_pr_trusts_test_write(const struct rf_pr *p)
{
	return rf_pr_get_array(p)->test.answer[RF_ARRAY_EMPTY_WRITE] == RF_ARRAY_REJECTED;
}

/* A command whose path has failed may still reach the array within G (rule PR_LATE). */
static uint64_t get_last_arrival_ms(const struct rf_pr *p, enum rf_pr_status s)
{
	return rf_pr_now_ms(p) + (RF_RULE(PR_LATE, s == RF_PR_FAILED) ? p->grace_ms + 1 : 0);
}

static void record_register(struct rf_pr *p, struct rf_pr_path *w, enum rf_pr_status s)
{
	if (w->from != w->to && s != RF_PR_CONFLICT && s != RF_PR_ATTENTION)
		w->changed_ms = MAX(w->changed_ms, get_last_arrival_ms(p, s));
	if (s == RF_PR_OK) {
		w->key = w->to;
		w->key_events = w->sent_events;
	} else if (s == RF_PR_CONFLICT && w->from == w->key) {
		w->key = 0;
	}
}

static void record_test_write(struct rf_pr *p, struct rf_pr_path *w, enum rf_pr_status s)
{
	bool is_unsupported =
		(s == RF_PR_UNSUPPORTED || s == RF_PR_AMBIGUOUS) && !rf_pr_trusts_test_write(p);

	if (s != RF_PR_OK && s != RF_PR_CONFLICT && !is_unsupported) {
		rf_pr_back_off(p, w);
	} else if (w->sent_events == w->condition.events) {
		rf_pr_set_verdict(p, w, s == RF_PR_CONFLICT ? RF_PR_REJECTED : RF_PR_PASSED);
	}
}

static void record_result(struct rf_pr *p, struct rf_pr_path *w, enum rf_pr_status s)
{
	w->is_pending = s == RF_PR_PENDING;
	if (w->is_pending)
		return;
	if (w->verb == RF_PR_REGISTER)
		record_register(p, w, s);
	else if (w->verb == RF_PR_TEST_WRITE)
		record_test_write(p, w, s);
	else if (w->exclusion)
		w->exclusion->status = s;
	/* The session may have lost its key, so it must show the key before it preempts. */
	for (unsigned i = 0; w->exclusion && i < p->path_count; i++)
		if (s == RF_PR_CONFLICT && p->key && p->path[i].id == w->id)
			p->path[i].key = 0;
	w->exclusion = NULL;
}

static bool collect_command(struct rf_pr *p, struct rf_pr_path *w)
{
	if (w->is_pending)
		record_result(p, w,
			      p->ops->run_command(p->dev, w->id, w->verb, w->from, w->to));
	return !w->is_pending;
}

bool rf_pr_collect_pending(struct rf_pr *p, unsigned path)
{
	return collect_command(p, &p->path[path]);
}

bool rf_pr_is_preempting(struct rf_pr *p, const struct rf_pr_exclusion *e)
{
	for (unsigned i = 0; i < p->path_count; i++)
		if (p->path[i].exclusion && (!e || p->path[i].exclusion == e) &&
		    !rf_pr_collect_pending(p, i))
			return true;
	if (e)
		return !collect_command(p, &p->abort[e - p->exclusion]);
	for (unsigned i = 0; i < RF_NODES_MAX; i++)
		if (!collect_command(p, &p->abort[i]))
			return true;
	return false;
}

bool rf_pr_has_orphan(struct rf_pr *p)
{
	if (!p->ops->has_orphaned_command(p->dev))
		return false;
	p->orphan_ms = UINT64_MAX;
	return true;
}

static enum rf_pr_status send_command(struct rf_pr *p, struct rf_pr_path *w,
				      enum rf_pr_verb verb, uint64_t own, uint64_t other)
{
	enum rf_pr_status s = RF_PR_ATTENTION;

	if (!collect_command(p, w))
		return s;
	w->verb = verb;
	w->from = own;
	w->to = other;
	w->sent_events = w->condition.events;
	for (unsigned i = 0; i < ATTEMPTS && s == RF_PR_ATTENTION; i++) {
		p->commands++;
		s = p->ops->run_command(p->dev, w->id, verb, own, other);
	}
	record_result(p, w, s);
	return s;
}

enum rf_pr_status rf_pr_send(struct rf_pr *p, unsigned path, enum rf_pr_verb verb, uint64_t own,
			     uint64_t other)
{
	return send_command(p, &p->path[path], verb, own, other);
}

enum rf_pr_status rf_pr_send_for_exclusion(struct rf_pr *p, unsigned path,
					   struct rf_pr_exclusion *e, uint64_t own,
					   uint64_t victim)
{
	struct rf_pr_path *w = &p->path[path];

	if (rf_pr_is_separate_abort(p->is_pool, e->verb)) {
		w = &p->abort[e - p->exclusion];
		*w = p->path[path];
	}
	w->exclusion = e;
	return send_command(p, w, e->verb, own, victim);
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

static void track_holder(struct rf_pr *p)
{
	const uint64_t holder = p->state.is_reserved ? p->state.holder : 0;
	bool is_alone = true;

	for (unsigned i = 0; i < p->state.count; i++)
		is_alone &= p->state.key[i] == holder;
	if (holder != p->holder || (is_alone && !p->is_holder_alone))
		p->holder_since_ms = p->state_read_ms;
	p->holder = holder;
	p->is_holder_alone = is_alone;
}

bool rf_pr_read_state(struct rf_pr *p)
{
	enum rf_pr_status s = RF_PR_FAILED;
	bool is_reading[RF_PR_PATHS_MAX] = {false};

	/* A slow array answers after the driver has left the path, so later rounds return. */
	for (unsigned n = 0; n < ATTEMPTS * p->path_count; n++) {
		unsigned i = (p->preferred_path + n) % p->path_count;

		if (n >= p->path_count && !is_reading[i])
			continue;
		s = rf_pr_read_path(p, i, &p->state);
		is_reading[i] = s == RF_PR_PENDING && !p->path[i].is_pending;
		if (s == RF_PR_OK) {
			p->preferred_path = i;
			p->state_read_ms = rf_pr_now_ms(p);
			p->is_unsupported = false;
			track_holder(p);
			return p->is_state_valid = true;
		}
	}
	p->is_unsupported = s == RF_PR_UNSUPPORTED;
	return p->is_state_valid = false;
}

/* The registration of a vanished disk can return with the next disk of its I_T nexus. */
static void forget_path(struct rf_pr *p, struct rf_pr_path *w)
{
	if (w->is_pending)
		record_result(p, w, RF_PR_FAILED);
	p->vanished_ms = MAX(p->vanished_ms, w->changed_ms);
}

static void update_paths(struct rf_pr *p, const uint64_t *id, int n)
{
	struct rf_pr_path now[RF_PR_PATHS_MAX] = {0};

	for (int i = 0; i < n; i++) {
		for (unsigned k = 0; k < p->path_count; k++)
			if (p->path[k].id == id[i]) {
				now[i] = p->path[k];
				p->path[k] = (struct rf_pr_path){0};
			}
		now[i].condition = p->ops->get_condition(p->dev, id[i]);
		if (now[i].condition.is_offline)
			now[i].retry_ms = now[i].backoff_ms = 0;
	}
	for (unsigned k = 0; k < p->path_count; k++)
		forget_path(p, &p->path[k]);
	for (int i = 0; i < n; i++)
		if (!now[i].id)
			now[i] = (struct rf_pr_path){.id = id[i],
						     .condition = now[i].condition,
						     .changed_ms = p->vanished_ms};
	memcpy(p->path, now, sizeof(now));
	p->path_count = (unsigned)n;
}

/* A failed listing keeps the paths, because their commands may still be running. */
bool rf_pr_refresh_paths(struct rf_pr *p, struct rf_pr_result *a)
{
	uint64_t id[RF_PR_PATHS_MAX];
	const int n = p->ops->list_paths(p->dev, id, a->text, sizeof(a->text));

	if (n >= 0)
		update_paths(p, id, n);
	for (unsigned i = 0; i < p->path_count; i++)
		rf_pr_collect_pending(p, i);
	/* The commands of an earlier process count as one REGISTER without an answer. */
	if (p->orphan_ms == UINT64_MAX && n > 0 && !rf_pr_has_orphan(p))
		p->orphan_ms = get_last_arrival_ms(p, RF_PR_FAILED);
	if (n > 0)
		return true;
	a->result = RF_FENCE_FAILED;
	a->error = n < 0 ? -n : ENODEV;
	return p->is_state_valid = p->is_unsupported = false;
}

bool rf_pr_read_keys(struct rf_pr *p, struct rf_pr_result *a)
{
	p->listed_ms = rf_pr_now_ms(p);
	if (!rf_pr_refresh_paths(p, a))
		return false;
	if (rf_pr_read_state(p))
		return true;
	if (p->is_unsupported)
		rf_pr_set_result(a, RF_FENCE_UNSUPPORTED, EOPNOTSUPP,
				 "The device does not support persistent reservations. Use "
				 "another fence");
	else if (rf_pr_is_preempting(p, NULL))
		rf_pr_wait_for(a, "The only working path waits for a pending abort or reset");
	else
		rf_pr_set_result(a, RF_FENCE_UNCERTAIN, EIO,
				 "Failed to read the reservation keys on all %u paths. Check "
				 "the paths to the array",
				 p->path_count);
	return false;
}

void rf_pr_start(struct rf_pr *p)
{
	p->orphan_ms = UINT64_MAX;
	p->is_read_only = true; /* A killed fencer leaves the flag set. */
}
