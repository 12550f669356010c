/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the periodic tasks of a service. See background.h. */
#include <string.h>

#include "background.h"
#include "definitions.h"
#include "hurry.h"
#include "run_files.h"
#include "units.h"
#include "worker.h"

#define MONITOR_INTERVAL_MS 1000
#define REHEARSAL_INTERVAL_MS 5000
#define PROBE_INTERVAL_MS 2000
#define PREPARATION_INTERVAL_MS 60000
/* A task that blocks for this long beyond its own limits loses its process. */
#define STUCK_MS 60000

static const char *const worker_names[WORKER_ROLES] = {
	[WORKER_STORAGE] = "ringfence-mount",  [WORKER_ADDRESSES] = "ringfence-ip",
	[WORKER_MONITOR] = "ringfence-watch",  [WORKER_CHECK] = "ringfence-ping",
	[WORKER_REHEARSAL] = "ringfence-test",
};

void service_submit(struct service *s, enum worker_role role, struct task_request request)
{
	request.orders = s->orders;
	worker_submit(&s->worker[role], worker_names[role], &s->context, &request);
}

void service_spawn(struct service *s, enum worker_role role)
{
	worker_spawn(&s->worker[role], worker_names[role], &s->context);
}

/* A worker that was forked with the previous list must not examine it. */
static void apply_members(struct service *s, const struct task_reply *r)
{
	if (r->result) {
		if (strcmp(s->members_error, r->text))
			journal(SD_ERR, "%s: %s", service_name(s), r->text);
		strcpy(s->members_error, r->text);
		s->needs_members = true;
		return;
	}
	*s->members_error = 0;
	s->has_check = r->has_check;
	if (!s->has_members || memcmp(&s->context.members, &r->members, sizeof(r->members))) {
		units_set_members(s, &r->members);
		worker_kill(&s->worker[WORKER_MONITOR]);
	}
	run_files_list_units(s);
}

static void report_dead_daemons(struct service *s, uint64_t dead)
{
	struct failure f = {.problem = RF_PROBLEM_EXIT, .restart_level = RF_LEVEL_ADDRESSES};

	/* A check knows better, because the daemon may run where it cannot be found. */
	dead &= s->has_check || !s->m->is_passing ? 0 : units_find_exited(s);
	if (!dead)
		return;
	strcpy(f.unit, s->member[__builtin_ctzll(dead)]->name);
	snprintf(f.text, sizeof(f.text),
		 "%.150s is not running. The unit is active, but its daemon has exited.",
		 f.unit);
	machine_on_failure(s->m, &f);
}

static void apply_observation(struct service *s, const struct worker *w)
{
	const struct observation *o = &w->reply.observation;
	const char *text = *w->reply.text ? w->reply.text : "The storage has disappeared.";

	s->observed = *o;
	s->monitor_ms = w->start_ms;
	s->m->is_full = o->flags & RF_REPORT_FULL;
	if (o->has_progress)
		machine_on_progress(s->m, supervisor.now_ms);
	/* A part that has changed meanwhile may have been seen in any state. */
	if (w->start_ms <= s->change_ms)
		return;
	if (o->devices != RF_PART_WORKING)
		machine_on_storage(s->m, RF_LEVEL_NONE, text);
	else
		machine_on_storage(s->m, RF_LEVEL_DEVICES,
				   o->filesystems == RF_PART_WORKING ? NULL : text);
	s->m->addresses.is_outdated |= o->addresses != RF_PART_WORKING;
	report_dead_daemons(s, o->dead);
}

static void collect_check(struct service *s)
{
	struct worker *w = &s->worker[WORKER_CHECK];
	const enum task_kind task = worker_collect(w);

	if (task && !w->reply.has_died)
		s->has_check = w->reply.has_check;
	if (task == TASK_CHECK && w->start_ms >= s->check_request_ms)
		machine_on_check(s->m, &s->context.service,
				 w->reply.has_died ? RF_CHECK_UNKNOWN
						   : (enum rf_check_result)w->reply.result,
				 w->reply.text, supervisor.now_ms);
}

static void collect_rehearsal(struct service *s)
{
	const struct task_reply *r = &s->worker[WORKER_REHEARSAL].reply;
	const enum task_kind task = worker_collect(&s->worker[WORKER_REHEARSAL]);

	/* During a change, the units no longer match the definition that was rehearsed. */
	if (task == TASK_REHEARSE && !r->result && definitions_are_current() && !s->changed) {
		s->findings = r->findings;
		s->rehearsal_ms = supervisor.now_ms;
	} else if (task == TASK_PROBE) {
		s->probe_failures = r->result && !r->has_died ? s->probe_failures + 1 : 0;
		snprintf(s->probe_text, sizeof(s->probe_text), "%.319s", r->text);
	}
	if (!(s->orders.flags & RF_ORDER_RUNS_ELSEWHERE))
		s->probe_failures = 0;
}

static void end_stuck_task(struct service *s, enum worker_role role)
{
	struct worker *w = &s->worker[role];
	const long long limit_ms = STUCK_MS + s->context.service.check_timeout_ms;

	if (worker_is_idle(w) || supervisor.now_ms - w->start_ms < limit_ms)
		return;
	journal(SD_WARNING, "%s: The process %s has not replied for %lld s, and is replaced.",
		service_name(s), worker_names[role], limit_ms / 1000);
	s->needs_members |= w->task == TASK_FIND_MEMBERS;
	if (w->task == TASK_CHECK)
		machine_on_check(s->m, &s->context.service, RF_CHECK_FAILED,
				 "The check has timed out.", supervisor.now_ms);
	worker_kill(w);
}

void background_collect(struct service *s)
{
	struct worker *monitor = &s->worker[WORKER_MONITOR];
	const enum task_kind task = worker_collect(monitor);

	if (task == TASK_FIND_MEMBERS)
		apply_members(s, &monitor->reply);
	else if (task == TASK_OBSERVE && !monitor->reply.has_died)
		apply_observation(s, monitor);
	collect_rehearsal(s);
	collect_check(s);
	for (enum worker_role role = WORKER_MONITOR; role < WORKER_ROLES; role++)
		end_stuck_task(s, role);
}

static bool is_task_due(const struct service *s, enum worker_role role, long long interval_ms)
{
	const struct worker *w = &s->worker[role];

	return worker_is_idle(w) && !service_is_in_a_hurry(s) &&
	       (!w->start_ms || has_time_come(w->start_ms + interval_ms));
}

static void submit_monitor_task(struct service *s)
{
	const struct worker *w = &s->worker[WORKER_MONITOR];
	const struct machine *m = s->m;
	const bool is_leader = s->volume->leadership == LEAD_ACTIVE;

	if (!worker_is_idle(w))
		return;
	if (s->needs_members &&
	    (!*s->members_error || has_time_come(w->start_ms + MONITOR_INTERVAL_MS))) {
		s->needs_members = false;
		service_submit(s, WORKER_MONITOR,
			       (struct task_request){.kind = TASK_FIND_MEMBERS,
						     .keeps_former = machine_has_parts(m) ||
								     m->stop_ms});
	} else if (s->move_ms > w->start_ms ||
		   is_task_due(s, WORKER_MONITOR, MONITOR_INTERVAL_MS)) {
		service_submit(
			s, WORKER_MONITOR,
			(struct task_request){
				.kind = TASK_OBSERVE,
				.has_devices =
					is_leader && part_is_current(&s->volume->devices),
				.has_filesystems = is_leader && m->filesystems.state == PART_UP,
				.has_addresses = is_leader && part_is_current(&m->addresses),
				.is_starting = m->start_ms,
				.exited = m->is_ready ? units_find_exited(s) : 0});
	}
}

/* The preparation also finds a profile that was added. */
static void submit_check_task(struct service *s)
{
	if (!worker_is_idle(&s->worker[WORKER_CHECK]))
		return;
	if (s->m->is_checking)
		service_submit(s, WORKER_CHECK, (struct task_request){.kind = TASK_CHECK});
	else if (s->has_members && is_task_due(s, WORKER_CHECK, PREPARATION_INTERVAL_MS))
		service_submit(s, WORKER_CHECK,
			       (struct task_request){.kind = TASK_PREPARE_CHECK});
}

static void submit_rehearsal_task(struct service *s)
{
	if (!s->is_prepared || supervisor.is_shutdown ||
	    !worker_is_idle(&s->worker[WORKER_REHEARSAL]) || service_is_in_a_hurry(s))
		return;
	if (has_time_come(s->next_rehearsal_ms)) {
		s->next_rehearsal_ms = supervisor.now_ms + REHEARSAL_INTERVAL_MS;
		service_submit(s, WORKER_REHEARSAL,
			       (struct task_request){.kind = TASK_REHEARSE});
	} else if (s->orders.flags & RF_ORDER_RUNS_ELSEWHERE && s->volume->role == LEAD_NONE &&
		   s->context.service.addresses &&
		   is_task_due(s, WORKER_REHEARSAL, PROBE_INTERVAL_MS)) {
		service_submit(s, WORKER_REHEARSAL, (struct task_request){.kind = TASK_PROBE});
	}
}

void background_submit(struct service *s)
{
	submit_monitor_task(s);
	submit_check_task(s);
	submit_rehearsal_task(s);
}
