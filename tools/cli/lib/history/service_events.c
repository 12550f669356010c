/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Derives the outages and the users of service events. See service_events.h. */
#include "service_events.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/names.h"
#include "tools/common/tool.h"

/* A leadership that outlasts a request for its end by this time has refused the request. */
#define END_REQUEST_NS (900 * 1000000000ull)

/* Returns the index of an epoch's leadership, or p->count. */
static unsigned find_leadership(const struct history *p, uint64_t epoch)
{
	unsigned n = 0;

	while (n < p->count && p->entry[n].epoch != epoch)
		n++;
	return n;
}

static bool has_ended_as_requested(const struct history *p, unsigned n,
				   const struct rf_service_event *request)
{
	const struct rf_history *h = &p->entry[n];
	const bool is_handover = h->end_cause == RF_CAUSE_HANDOVER && !h->end_reason;

	if (history_end_ns(p, n) > request->unix_ns + END_REQUEST_NS)
		return false;
	if (request->action == RF_ACTION_MOVE)
		return is_handover || history_is_leading(p, n);
	return n + 1 == p->count || p->entry[n + 1].cause == RF_CAUSE_SILENCE;
}

const struct rf_service_event *history_find_end_request(const struct history *p, uint64_t epoch)
{
	const unsigned n = find_leadership(p, epoch);

	for (unsigned i = p->events; n < p->count && i--;) {
		const struct rf_service_event *e = &p->event[i].e;

		if (e->epoch == epoch && e->action >= RF_ACTION_MOVE)
			return has_ended_as_requested(p, n, e) ? e : NULL;
	}
	return NULL;
}

static bool is_running_event(const struct rf_service_event *e)
{
	return !strcmp(e->state, "running");
}

static bool is_stable_event(const struct rf_service_event *e)
{
	return is_running_event(e) || !strcmp(e->state, "stopped") ||
	       !strcmp(e->state, "failed");
}

/* Returns the change of state that precedes event `i` for the service, or NULL. */
static const struct history_event *find_previous_state(const struct history *p,
						       const struct history_event *i,
						       const char *service)
{
	while (i-- > p->event)
		if (!i->e.action && !strcmp(i->e.service, service))
			return i;
	return NULL;
}

/*
 * A request causes the changes of a service up to its next stable state. For a move or a
 * failover test, that is the first stable state on the next leader.
 */
static const struct rf_service_event *find_request(const struct history *p,
						   const struct history_event *change)
{
	const struct rf_service_event *e = &change->e;
	const struct rf_service_event *end = history_find_end_request(p, e->epoch);
	const unsigned n = find_leadership(p, e->epoch);
	bool is_settled = false;

	for (const struct history_event *i = change;
	     i-- > p->event && i->e.epoch == e->epoch;) {
		if (&i->e == end &&
		    (!strcmp(e->state, "stopping") || !strcmp(e->state, "stopped")))
			return end;
		if (*i->e.service && strcmp(i->e.service, e->service))
			continue;
		is_settled |= is_stable_event(&i->e);
		if (!is_settled && i->e.action && i->e.action < RF_ACTION_MOVE)
			return &i->e;
	}
	return is_settled || !n || n == p->count
		       ? NULL
		       : history_find_end_request(p, p->entry[n - 1].epoch);
}

/* Returns true if a leader between two epochs has recorded nothing, as release 0.4.0 does. */
static bool has_unrecorded_leader(const struct history *p, uint64_t after, uint64_t before)
{
	for (const struct rf_history *h = p->entry; h < p->entry + p->count; h++) {
		bool is_recorded = h->epoch <= after || h->epoch >= before;

		for (unsigned i = 0; i < p->events && !is_recorded; i++)
			is_recorded = p->event[i].e.epoch == h->epoch;
		if (!is_recorded)
			return true;
	}
	return false;
}

/*
 * Returns the event at which the service last ran before `running`, or NULL. Sets `first` to
 * the service's next change of state.
 */
static const struct history_event *find_previous_run(const struct history *p,
						     const struct history_event *running,
						     const struct history_event **first)
{
	const struct history_event *last;

	*first = running;
	while ((last = find_previous_state(p, *first, running->e.service)) &&
	       !is_running_event(&last->e))
		*first = last;
	return last;
}

/* An outage begins with the first other state, or else with the end of the leadership. */
static uint64_t measure_outage_ns(const struct history *p, const struct history_event *running)
{
	const struct history_event *first, *last = find_previous_run(p, running, &first);
	const uint64_t end_ns = history_valid_time_ns(running->e.unix_ns);
	uint64_t begin_ns = 0;

	if (!last || has_unrecorded_leader(p, last->e.epoch, running->e.epoch))
		return 0;
	if (first->e.epoch == last->e.epoch)
		begin_ns = history_valid_time_ns(first->e.unix_ns);
	else if (find_leadership(p, last->e.epoch) < p->count)
		begin_ns = history_end_ns(p, find_leadership(p, last->e.epoch));
	return begin_ns && end_ns > begin_ns ? end_ns - begin_ns : 0;
}

/* A change of state that is the first of its epoch explains itself and the one before it. */
static void note_leader_change(const struct history *p, struct history_event *change)
{
	const struct history_event *last = find_previous_state(p, change, change->e.service);
	const unsigned n = find_leadership(p, change->e.epoch);

	if (!last || last->e.epoch == change->e.epoch || n == p->count)
		return;
	change->leader_change = rf_cause_name(p->entry[n].cause);
	if (!n || p->entry[n - 1].epoch != last->e.epoch || !p->entry[n - 1].end_unix_ns)
		return;
	change->leader_change = history_end_reason(p, n - 1);
	if (!strcmp(last->e.state, "stopping"))
		p->event[last - p->event].leader_change = change->leader_change;
}

void history_load_events(struct history *p, const struct rf_service_log *log)
{
	struct rf_service_event e;
	unsigned left;

	for (uint32_t at = 0; rf_service_log_next(log, &at, &e);)
		p->events++;
	left = p->events;
	p->event = check_alloc(calloc(p->events + 1, sizeof(*p->event)));
	for (uint32_t at = 0; rf_service_log_next(log, &at, &e);)
		p->event[--left].e = e;
}

uint64_t history_find_oldest_cause(const struct history *p, uint64_t epoch)
{
	const struct history_event *first, *last;
	uint64_t oldest = epoch;

	for (const struct history_event *i = p->event; i < p->event + p->events; i++)
		if (i->e.epoch > epoch && is_running_event(&i->e) &&
		    (last = find_previous_run(p, i, &first)) && last->e.epoch < oldest)
			oldest = last->e.epoch;
	return oldest;
}

void history_explain_events(struct history *p)
{
	for (struct history_event *i = p->event; i < p->event + p->events; i++) {
		if (i->e.action)
			continue;
		i->request = find_request(p, i);
		note_leader_change(p, i);
		if (is_running_event(&i->e))
			i->outage_ns = measure_outage_ns(p, i);
	}
}
