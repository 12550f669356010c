/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists the processes of this host that hold a lock, wait for one, or delay the host. */
#include "service.h"

/* A cursor runs through the owners, the requests and the sessions. */
#define FIRST_REQUEST RF_HOST_LOCKS_MAX
#define FIRST_SESSION (FIRST_REQUEST + RF_CONTROL_CLIENTS_MAX)
#define CURSOR_END (FIRST_SESSION + RF_CONTROL_SLOTS)

static bool describe_holder(const struct rf_locks *l, uint32_t index, struct rf_ctl_holder *row,
			    enum rf_ctl_state *state)
{
	const struct rf_lock_owners *t = l->arbiter.owners;
	const struct rf_lock_session *s;
	const struct rf_guard *g;

	if (index >= t->end || t->owner[index].mode == RF_MODE_NONE)
		return false;
	*row = rf_locks_describe_owner(l, &t->owner[index]);
	s = rf_owners_find_session(t, t->owner[index].session);
	g = s ? &l->guards.guard[s - t->session] : NULL;
	if (!g)
		*state = RF_CTL_STATE_ORPHAN;
	else if (g->is_closing && s->flags & RF_SESSION_JOB && !g->closing_done)
		*state = RF_CTL_STATE_UNSUPERVISED;
	else if (!g->needs_holders && (g->is_closing || g->link.work & RF_GUARD_SETTLE))
		*state = RF_CTL_STATE_WRITES_BACK;
	else
		*state = RF_CTL_STATE_HOLDS;
	/* The program has exited, so only its guard is left. */
	if (*state != RF_CTL_STATE_UNSUPERVISED && g && g->is_closing)
		row->pid = g->link.pid;
	return true;
}

static bool describe_request(const struct rf_locks *l, uint32_t client,
			     struct rf_ctl_holder *row, enum rf_ctl_state *state)
{
	const struct rf_lock_waiter *w = &l->arbiter.waiter[client];
	const struct daemon *d = l->area->daemon;

	if (!w->is_queued || w->lock.mode == RF_MODE_NONE || w->sync_work & RF_SYNC_SETTLE)
		return false;
	*row = rf_locks_describe_host(l, d->config.node, w->lock.name, w->lock.mode);
	row->pid = rf_control_get_pid(d->control, client);
	*state = w->sync_work ? RF_CTL_STATE_DROPS_CACHE : RF_CTL_STATE_WAITS;
	return true;
}

static bool describe_lost_session(const struct rf_locks *l, uint32_t slot,
				  struct rf_ctl_holder *row, enum rf_ctl_state *state)
{
	const struct rf_lock_session *s = &l->arbiter.owners->session[slot];
	const struct daemon *d = l->area->daemon;

	if (!s->id || !rf_control_has_begun(d->control, slot) ||
	    (rf_locks_get_epoch(l) && !rf_locks_get_lease(l, d->config.node).stop_cause))
		return false;
	*row = rf_locks_describe_host(l, d->config.node, "", RF_MODE_NONE);
	row->pid = rf_locks_get_session_pid(l, s);
	*state = RF_CTL_STATE_DELAYS_REJOIN;
	return true;
}

/* Returns false if the cursor selects an unused entry. */
static bool describe_process(const struct rf_locks *l, uint32_t cursor,
			     struct rf_ctl_holder *row, enum rf_ctl_state *state)
{
	if (cursor < FIRST_REQUEST)
		return describe_holder(l, cursor, row, state);
	return cursor < FIRST_SESSION
		       ? describe_request(l, cursor - FIRST_REQUEST, row, state)
		       : describe_lost_session(l, cursor - FIRST_SESSION, row, state);
}

void rf_processes_list(const struct rf_locks *l, uint32_t client,
		       const struct rf_ctl_lock_arg *query)
{
	const bool lists_all = query->flags & RF_CTL_LOCK_PROCESSES;
	const uint32_t end = lists_all ? CURSOR_END : l->arbiter.owners->end;
	uint32_t i = query->cursor;

	for (uint32_t rows = 0; i < end && rows < RF_LISTING_PAGE_ROWS; i++) {
		struct rf_ctl_holder row;
		enum rf_ctl_state state;

		if (!describe_process(l, i, &row, &state) ||
		    !rf_locks_is_queried(query, row.name))
			continue;
		row.flags |= lists_all ? state << RF_CTL_STATE_SHIFT : 0;
		rf_control_send_row(l->area->daemon->control, client, &row, sizeof(row));
		rows++;
	}
	rf_locks_send_result(l, client, 0, i < end ? i : 0, NULL);
}
