/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a lock while its job has left a user on the LUNs (rule LOCK_LEFTOVER), and reports that
 * user. The guard of the session searches for it (daemon/guard/job_users.h).
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "service.h"

/* The kernel removes a lazily unmounted filesystem or a detached loop device asynchronously. */
#define GRACE_NS (1000 * RF_MS_NS)
#define RECHECK_NS (1000 * RF_MS_NS)
/* A user that may belong to another holder becomes a fault after this time. */
#define DOUBT_NS (60000 * RF_MS_NS)

static_assert(RF_GUARD_HOLDERS_MAX >= RF_CONTROL_SLOTS + RF_CONTROL_CLIENTS_MAX);

/* lvmlockd holds persistent locks, one of them for as long as a volume group is started. */
static bool has_persistent_locks(const struct rf_lock_owners *t, uint64_t except_session)
{
	for (const struct rf_lock_owner *o = t->owner; o < t->owner + t->end; o++)
		if (o->mode != RF_MODE_NONE && o->is_persistent && o->session != except_session)
			return true;
	return false;
}

/* A program can open a LUN before it waits for its lock, and may have no session meanwhile. */
static void list_holders(const struct rf_locks *l, uint32_t own_slot,
			 struct rf_guard_request *q)
{
	const struct rf_lock_owners *t = l->arbiter.owners;
	const struct rf_lock_waiter *w;

	q->holders = 0;
	for (uint32_t slot = 0; slot < RF_CONTROL_SLOTS; slot++) {
		const struct rf_lock_session *s = &t->session[slot];
		const struct rf_guard *g = &l->guards.guard[slot];
		const bool has_ended =
			s->flags & RF_SESSION_JOB
				? g->closing_done & RF_GUARD_CHECK_JOB || g->needs_holders
				: g->is_closing;

		if (s->id && slot != own_slot && !has_ended)
			q->holder[q->holders++] = (struct rf_other_holder){
				.job = s->flags & RF_SESSION_JOB ? s->id : 0,
				.pid = g->is_closing ? 0 : s->pid,
				.is_working = rf_owners_has_locks(t, slot, false)};
	}
	TAILQ_FOREACH(w, &l->arbiter.queue, link)
	if (w->lock.mode != RF_MODE_NONE)
		q->holder[q->holders++] = (struct rf_other_holder){
			.pid = rf_control_get_pid(l->area->daemon->control,
						  (uint32_t)(w - l->arbiter.waiter))};
}

size_t rf_leftovers_complete_request(const struct rf_locks *l, const struct rf_guard *g,
				     struct rf_guard_request *q)
{
	const uint32_t slot = (uint32_t)(g - l->guards.guard);

	if (q->flags & (RF_GUARD_START_JOB | RF_GUARD_FIND_USERS) &&
	    has_persistent_locks(l->arbiter.owners, l->arbiter.owners->session[slot].id))
		q->flags |= RF_GUARD_SKIPS_LVS;
	if (!(q->flags & RF_GUARD_FIND_USERS) || !g->needs_holders)
		return offsetof(struct rf_guard_request, device) +
		       q->devices * sizeof(*q->device);
	q->flags |= RF_GUARD_HAS_HOLDERS;
	list_holders(l, slot, q);
	return offsetof(struct rf_guard_request, holder) + q->holders * sizeof(*q->holder);
}

static const char *find_lock_name(const struct rf_locks *l, const struct rf_guard *g)
{
	const struct rf_lock_owners *t = l->arbiter.owners;

	for (uint32_t i = 0; i < t->end; i++)
		if (t->owner[i].mode != RF_MODE_NONE &&
		    t->owner[i].session == t->session[g - l->guards.guard].id)
			return t->name[i];
	return "";
}

/* Sets the fault of one session, and publishes that of the first session which has one. */
static void set_leftover_fault(struct rf_locks *l, struct rf_guard *g, const char *text)
{
	if (!text && !g->leftover)
		return;
	if (text && !g->leftover)
		rf_log(RF_LOG_ERR, "pool %s: %s", l->name, text);
	free(g->leftover);
	g->leftover = text ? strdup(text) : NULL;
	for (g = l->guards.guard; !g->leftover && g < l->guards.guard + RF_CONTROL_SLOTS - 1;)
		g++;
	l->area->lock_leftover = g->leftover;
}

void rf_leftovers_clear(struct rf_locks *l, struct rf_guard *g)
{
	set_leftover_fault(l, g, NULL);
	g->leftover_ns = 0;
	g->needs_holders = false;
}

static void refuse_unlock(struct rf_locks *l, uint32_t client, const struct rf_guard_reply *r)
{
	struct rf_ctl_result row = {.h.kind = RF_CTL_ROW_RESULT, .error = r->error};
	struct rf_control *c = l->area->daemon->control;

	rf_arbiter_on_synced(&l->arbiter, client, true);
	rf_control_send_row(c, client, &row, sizeof(row));
	rf_control_finish_request(
		c, client, RF_EXIT_IO, "The lock stays held until %.120s is gone.%s", r->text,
		r->error == RF_CTL_MAY_BE_LEFT ? " It may belong to another lock." : "");
}

bool rf_leftovers_on_reply(struct rf_locks *l, struct rf_guard *g,
			   const struct rf_guard_reply *r)
{
	const bool is_doubtful = r->error == RF_CTL_MAY_BE_LEFT;
	const uint64_t now_ns = rf_loop_clock_ns();
	char text[RF_CTL_TROUBLE_BYTES];
	uint64_t age_ns;

	if (!(g->link.work & RF_GUARD_FIND_USERS) || r->error == EBUSY)
		return false;
	if (r->error != RF_GUARD_NEEDS_HOLDERS && r->error != RF_CTL_IS_LEFT && !is_doubtful) {
		rf_leftovers_clear(l, g);
		return false;
	}
	g->needs_holders = true;
	if (r->error == RF_GUARD_NEEDS_HOLDERS)
		return true;
	g->leftover_ns = g->leftover_ns ?: now_ns;
	age_ns = now_ns - g->leftover_ns;
	snprintf(text, sizeof(text),
		 "The lock %.64s stays held after its command, because %.120s still uses a "
		 "LUN. Stop or remove it%s.",
		 find_lock_name(l, g), r->text,
		 is_doubtful ? ", unless it belongs to another lock of this host" : "");
	if (age_ns >= (is_doubtful ? DOUBT_NS : GRACE_NS))
		set_leftover_fault(l, g, text);
	if (g->client && (is_doubtful || age_ns >= GRACE_NS))
		refuse_unlock(l, g->client - 1, r);
	else
		g->retry_ns = now_ns + (age_ns < GRACE_NS ? RF_GUARD_CHECK_NS : RECHECK_NS);
	return true;
}
