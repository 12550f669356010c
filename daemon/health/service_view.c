/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Derives the state and the finding of a service. See service_view.h. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/status/service_table.h"
#include "daemon/service/definition.h"
#include "service_view.h"

#define SILENCE_NS (RF_SUPERVISE_SILENCE_MS * RF_MS_NS)
#define SILENCE_TEXT "ringfence-supervisor has not reported for 30 s."
static_assert(RF_SUPERVISE_SILENCE_MS == 30000, "SILENCE_TEXT states this time.");

enum rf_wanted rf_derive_wanted(const struct rf_wanted_state *record)
{
	return record->action == RF_ACTION_STOP      ? RF_WANTED_STOPPED
	       : record->action == RF_ACTION_UNMOUNT ? RF_WANTED_UNMOUNTED
						     : RF_WANTED_RUNNING;
}

static void set_view_state(struct rf_service_view *v, enum rf_run_state state,
			   enum rf_run_problem problem, const char *text)
{
	v->state = state;
	v->problem = problem;
	snprintf(v->text, sizeof(v->text), "%s", text);
}

static bool is_overdue(const struct rf_service_report *r, uint64_t now_ns)
{
	return now_ns > (r->deadline_ns ? r->deadline_ns + RF_DEADLINE_MARGIN_MS * RF_MS_NS
					: r->since_ns + RF_TRANSIENT_MAX_MS * RF_MS_NS);
}

/* Handles a supervisor that has not yet reported the service for this leadership. */
static void derive_without_report(struct rf_service_view *v, const struct rf_local_service *s,
				  const struct rf_leader_facts *f)
{
	if (f->now_ns > MAX(MAX(f->since_ns, s->request_ns), s->taken_up_ns) + SILENCE_NS)
		set_view_state(
			v, RF_RUN_FAILED, RF_PROBLEM_SILENT,
			"ringfence-supervisor has not taken up the service within 30 s.");
	else if (s->taken_up_ns > f->since_ns || (!f->is_starting && !s->is_requested))
		set_view_state(v, RF_RUN_UNKNOWN, 0,
			       ""); /* One of the two programs has restarted. */
	else
		set_view_state(v,
			       f->wanted > RF_WANTED_RUNNING ? RF_RUN_STOPPED : RF_RUN_STARTING,
			       0, "");
}

/* Returns the state, in which a report that precedes the wanted state counts as transient. */
static enum rf_run_state get_reported_state(const struct rf_service_report *r,
					    const struct rf_leader_facts *f)
{
	if (f->wanted > RF_WANTED_RUNNING && r->problem == RF_PROBLEM_STOP)
		return r->state;
	/* A stopped service stays stopped while a new leader mounts its filesystems. */
	if (f->wanted > RF_WANTED_RUNNING)
		return r->state == RF_RUN_STOPPED ||
				       (!f->record.serial && r->state != RF_RUN_RUNNING)
			       ? RF_RUN_STOPPED
			       : RF_RUN_STOPPING;
	if (r->state != RF_RUN_STOPPED)
		return r->state;
	/* `ringfence setup` and the failover test hold a service that should run. */
	return f->record.serial && f->record.serial != r->serial ? RF_RUN_STARTING
								 : RF_RUN_STOPPING;
}

static void derive_from_report(struct rf_service_view *v, const struct rf_local_service *s,
			       const struct rf_leader_facts *f)
{
	const struct rf_service_report *r = &s->report;
	const bool is_stop_wanted = f->wanted > RF_WANTED_RUNNING;
	/* The report of a stable state does not show the time since a new request. */
	const bool is_request_new = f->now_ns < s->request_ns + SILENCE_NS;

	set_view_state(v, get_reported_state(r, f), r->problem, r->text);
	/* A stopped service needs its filesystems too. After a takeover, no request has a
	 * serial. */
	if (is_stop_wanted && r->state == RF_RUN_FAILED && r->problem != RF_PROBLEM_STOP &&
	    (!f->record.serial || r->serial == f->record.serial)) {
		set_view_state(v, RF_RUN_FAILED, RF_PROBLEM_STOP, "");
		snprintf(v->text, sizeof(v->text),
			 "It does not run, but its storage is not ready. %.270s", r->text);
	}
	if (rf_service_is_settled(v) || (is_stop_wanted && v->problem != RF_PROBLEM_STOP))
		v->problem = RF_PROBLEM_NONE;
	if (v->state == RF_RUN_FAILED) {
		v->problem = v->problem ?: RF_PROBLEM_START;
	} else if (!rf_service_is_settled(v) && !is_request_new && is_overdue(r, f->now_ns)) {
		snprintf(v->text, sizeof(v->text), "It is still %s.%s%.290s",
			 rf_run_state_types[r->state].name, *r->text ? " " : "", r->text);
		v->state = RF_RUN_FAILED;
		v->problem = RF_PROBLEM_TIMEOUT;
	} else if (v->state == RF_RUN_RUNNING && f->is_command_failing &&
		   !(r->flags & RF_REPORT_HAS_CHECK)) {
		set_view_state(v, RF_RUN_FAILED, RF_PROBLEM_CHECK,
			       "The `leader-command` of the [health] section fails.");
	}
}

/*
 * A failure lasts until the service runs, so that retries cause no further events, and a failed
 * service never looks as if it were only starting. A new request ends it too.
 */
static void keep_failure(struct rf_service_view *v, const struct rf_local_service *s)
{
	const struct rf_service_view *old = &s->view;

	if (rf_service_is_settled(v) || old->epoch != v->epoch || !rf_service_has_failed(old) ||
	    s->is_requested)
		return;
	if (!rf_service_has_failed(v))
		set_view_state(v, v->state, old->problem, old->text);
	if (old->state == RF_RUN_FAILED)
		v->state = RF_RUN_FAILED;
}

static bool is_move_due(const struct rf_service_view *v, const struct rf_local_service *s,
			const struct rf_leader_facts *f)
{
	const struct rf_service_report *r = &s->report;

	if (f->wanted != RF_WANTED_RUNNING || rf_service_is_settled(v))
		return false;
	if (r->epoch == f->epoch && r->flags & RF_REPORT_WANTS_MOVE)
		return true;
	/* The supervisor cannot ask for a move if it is the part that hangs. */
	return !(r->flags & RF_REPORT_PINNED) &&
	       (v->problem == RF_PROBLEM_SILENT ||
		(v->problem == RF_PROBLEM_TIMEOUT && r->problem != RF_PROBLEM_PACKAGE &&
		 (r->state == RF_RUN_STARTING || r->state == RF_RUN_RESTARTING)));
}

/* During an orderly stop, the supervisor does not report the progress of a request. */
static bool has_completed_stop(const struct rf_local_service *s,
			       const struct rf_leader_facts *f)
{
	return s->view.state == RF_RUN_STOPPED && s->view.wanted == f->wanted;
}

static const char *get_requesting_user(const struct rf_local_service *s,
				       const struct rf_leader_facts *f)
{
	return f->wanted > RF_WANTED_RUNNING || s->is_requested ? f->record.user : "";
}

bool rf_derive_view(struct rf_service_view *v, const struct rf_local_service *s,
		    const struct rf_leader_facts *f)
{
	const struct rf_service_report *r = &s->report;
	bool wants_move;

	v->epoch = f->epoch;
	v->wanted = f->wanted;
	if (f->record.is_unreadable)
		set_view_state(v, RF_RUN_FAILED, RF_PROBLEM_RECORDS,
			       "The record of the stopped services is unreadable.");
	else if (f->is_stopping)
		set_view_state(v, has_completed_stop(s, f) ? RF_RUN_STOPPED : RF_RUN_STOPPING,
			       0, "");
	else if (f->now_ns > s->reported_ns + SILENCE_NS)
		set_view_state(v, RF_RUN_FAILED, RF_PROBLEM_SILENT, SILENCE_TEXT);
	else if (r->epoch != f->epoch || r->state <= RF_RUN_STANDBY)
		derive_without_report(v, s, f);
	else
		derive_from_report(v, s, f);
	if (!v->state)
		return false;
	wants_move = is_move_due(v, s, f);
	keep_failure(v, s);
	if (rf_service_is_settled(v) || rf_service_has_failed(v))
		v->is_planned = false;
	else if (f->is_stopping)
		v->is_planned = f->is_move_planned;
	else
		v->is_planned = s->is_requested || v->state != RF_RUN_STARTING;
	snprintf(v->user, sizeof(v->user), "%s",
		 v->is_planned || v->state == RF_RUN_STOPPED ? get_requesting_user(s, f) : "");
	if (v->state == RF_RUN_STOPPED)
		snprintf(v->text, sizeof(v->text), "%s", f->record.reason);
	return wants_move;
}

static void compare_with_leader(struct rf_service_finding *f, const struct rf_service_report *r,
				const struct rf_service_view *leader, const char *host)
{
	if (leader->definition && r->definition != leader->definition) {
		f->kind = RF_FINDING_OTHER_DEFINITION;
		snprintf(f->text, sizeof(f->text),
			 RF_SERVICES_DIR "/%s.conf differs from the copy on %s.", r->name,
			 host);
		return;
	}
	for (unsigned i = 0; i < MIN(r->files, leader->files); i++)
		if (r->file[i].digest != leader->digest[i]) {
			f->kind = RF_FINDING_OTHER_FILES;
			snprintf(f->text, sizeof(f->text), "%s differs from the copy on %s.",
				 r->file[i].path, host);
			return;
		}
}

void rf_derive_finding(struct rf_service_finding *f, const struct rf_local_service *s,
		       bool is_leader, const struct rf_service_view *leader,
		       const char *leader_host, uint64_t now_ns)
{
	const struct rf_service_report *r = &s->report;
	const char *text = r->finding_text;

	f->kind = r->state ? r->finding : RF_FINDING_PENDING;
	if (now_ns > s->reported_ns + SILENCE_NS) {
		f->kind = RF_FINDING_SILENT;
		text = SILENCE_TEXT;
	} else if (!is_leader && r->state > RF_RUN_STANDBY &&
		   (r->epoch || r->state == RF_RUN_STOPPING)) {
		f->kind = RF_FINDING_STOPPING;
		text = r->state == RF_RUN_RUNNING ? "" : r->text;
	}
	/* A probe means nothing while the service is down, and the state reports a silence. */
	if ((f->kind == RF_FINDING_PROBE && (!leader || leader->state != RF_RUN_RUNNING)) ||
	    (is_leader && (f->kind == RF_FINDING_PENDING || f->kind == RF_FINDING_SILENT)))
		f->kind = RF_FINDING_NONE;
	snprintf(f->text, sizeof(f->text), "%s", f->kind ? text : "");
	if (leader && !f->kind)
		compare_with_leader(f, r, leader, leader_host);
}
