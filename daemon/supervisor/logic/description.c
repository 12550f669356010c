/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes a service after a step. See description.h. */
#include <stdarg.h>
#include <stdio.h>

#include "description.h"

__attribute__((format(printf, 4, 5))) static void set_state(struct machine *m,
							    enum rf_run_state state,
							    enum rf_run_problem problem,
							    const char *format, ...)
{
	va_list ap;

	m->state = state;
	m->problem = problem;
	va_start(ap, format);
	vsnprintf(m->text, sizeof(m->text), format, ap);
	va_end(ap);
}

static void set_unit(struct machine *m, const char *unit)
{
	snprintf(m->unit, sizeof(m->unit), "%s", unit);
}

/* Returns the first part that has not stopped yet although it should, or NULL. */
static const struct part *find_stopping_part(const struct machine *m,
					     const struct machine_input *in)
{
	const struct part *const parts[] = {&m->filesystems, &m->addresses, in->devices};
	const enum rf_service_level levels[] = {RF_LEVEL_MOUNTS, RF_LEVEL_ADDRESSES,
						RF_LEVEL_DEVICES};

	for (unsigned i = 0; i < 3; i++)
		if (parts[i]->stop_ms ||
		    (!m->is_frozen && m->level < levels[i] && parts[i]->state != PART_DOWN &&
		     (parts[i] != in->devices || in->leadership != LEAD_ACTIVE)))
			return parts[i];
	return NULL;
}

static void describe_stopping_unit(struct machine *m, const struct machine_input *in,
				   enum rf_run_state state, bool is_late)
{
	char process[32] = "";

	if (in->units.pid)
		snprintf(process, sizeof(process), " (process %u)", in->units.pid);
	set_unit(m, in->units.running);
	set_state(m, state, is_late ? RF_PROBLEM_STOP : RF_PROBLEM_NONE, "%s%s %s.", m->unit,
		  process, is_late ? "has not exited after SIGKILL" : "has not stopped yet");
}

/* The daemon bounds this stop. */
static void describe_orderly_stop(struct machine *m, const struct machine_input *in)
{
	if (in->units.has_running)
		describe_stopping_unit(m, in, RF_RUN_STOPPING, false);
	else
		set_state(m, RF_RUN_STOPPING, RF_PROBLEM_NONE, "%s",
			  m->filesystems.stop_ms ? m->filesystems.text : "");
}

/* Returns false if nothing is stopping. A stop beyond its bound gets a problem. */
static bool describe_stop(struct machine *m, const struct machine_input *in,
			  enum rf_run_state state)
{
	const struct part *part = find_stopping_part(m, in);
	bool is_late;

	if (!m->stop_ms && !m->users_ms && !part)
		return false;
	m->deadline_ms = m->stop_ms ? m->kill_ms + KILLED_WAIT_MS
				    : m->users_ms ?: (part->stop_ms ?: in->now_ms) + PART_STOP_MS;
	is_late = in->now_ms >= m->deadline_ms;
	if (m->stop_ms) {
		describe_stopping_unit(m, in, state, is_late);
	} else if (m->users_ms && is_late) {
		set_state(m, state, RF_PROBLEM_STOP,
			  "A unit that is bound to the service has not stopped. Run `systemctl "
			  "list-jobs`.");
	} else {
		set_state(m, state, is_late ? RF_PROBLEM_STOP : RF_PROBLEM_NONE, "%s",
			  part->stops > 1 || part->state == PART_DIRTY ? part->text
			  : is_late ? "The stop of the storage has timed out."
				    : "");
	}
	return true;
}

static void describe_failure(struct machine *m, const struct machine_input *in)
{
	const bool is_maintenance = in->orders->flags & RF_ORDER_MAINTENANCE;
	const bool has_failed = m->is_exhausted || is_maintenance;

	set_unit(m, m->last.unit);
	set_state(m,
		  has_failed   ? RF_RUN_FAILED
		  : m->has_run ? RF_RUN_RESTARTING
			       : RF_RUN_STARTING,
		  m->last.problem, "%s%s", m->last.text,
		  m->is_full       ? " A filesystem of the service is full."
		  : is_maintenance ? " Maintenance mode suspends its restart."
				   : "");
	m->wants_move = has_failed && !m->last.is_hopeless && !m->is_full;
}

/* Neither a slow start nor a slow package manager is a reason to move or to kill. */
static void describe_start(struct machine *m, const struct machine_input *in)
{
	const long long limit_ms = in->service->start_timeout_ms;
	const long long took_ms = in->now_ms - (m->halt_ms ?: m->start_ms ?: in->now_ms);
	const bool is_late = took_ms >= SLOW_START_FACTOR * limit_ms;
	const enum rf_run_state state = is_late      ? RF_RUN_FAILED
					: m->has_run ? RF_RUN_RESTARTING
						     : RF_RUN_STARTING;

	if (m->is_ready && !in->units.are_active)
		set_unit(m, in->units.name);
	if (m->is_package_stop)
		set_state(m, state, RF_PROBLEM_PACKAGE,
			  "A package manager has stopped %s, and has not finished yet.",
			  m->unit);
	else if (took_ms >= limit_ms && !m->halt_ms)
		set_state(m, state, is_late ? RF_PROBLEM_TIMEOUT : RF_PROBLEM_NONE,
			  "The start has taken more than %lld s, but it makes progress. %s",
			  (is_late ? SLOW_START_FACTOR : 1) * limit_ms / 1000, m->note);
	else if (m->last.problem)
		describe_failure(m, in);
	else if (*m->unit)
		set_state(m, state, RF_PROBLEM_NONE, "%s has not started yet.", m->unit);
	else
		set_state(m, state, RF_PROBLEM_NONE, "%s", m->note);
	if (m->state != RF_RUN_FAILED)
		m->deadline_ms = (m->start_ms ? m->progress_ms : in->now_ms) + limit_ms;
}

static void describe_wanted_service(struct machine *m, const struct machine_input *in)
{
	if (m->is_passing && !m->is_exhausted) {
		set_state(m, RF_RUN_RUNNING, RF_PROBLEM_NONE, "%s", m->note);
	} else if (m->is_halted) {
		set_unit(m, in->units.name);
		set_state(m, RF_RUN_FAILED, RF_PROBLEM_HALTED, "%s was stopped with systemctl.",
			  m->unit);
	} else if (describe_stop(m, in, m->has_run ? RF_RUN_RESTARTING : RF_RUN_STARTING) &&
		   m->problem) {
		m->state = RF_RUN_FAILED;
		m->wants_move = true;
	} else if (m->is_exhausted || (m->last.problem && !m->start_ms)) {
		describe_failure(m, in);
	} else if (!m->deadline_ms) {
		describe_start(m, in);
	}
}

static void describe_unwanted_service(struct machine *m, const struct machine_input *in)
{
	const bool is_halted = m->wanted == RF_LEVEL_SERVICE && !in->is_held && !in->is_removed;
	const bool lacks_storage =
		m->last.problem && m->last.is_step && !m->is_frozen &&
		(m->level >= RF_LEVEL_MOUNTS ? m->filesystems.state : in->devices->state) !=
			PART_UP;

	/* The cleanup after a failed attempt does not interrupt the report of the failure. */
	if (describe_stop(m, in, RF_RUN_STOPPING) &&
	    (m->problem || !lacks_storage || !m->level)) {
		m->state = m->problem ? RF_RUN_FAILED : m->state;
	} else if (lacks_storage) {
		describe_failure(m, in);
		m->wants_move = false;
	} else if (is_halted) {
		set_state(m, RF_RUN_FAILED, RF_PROBLEM_HALTED,
			  "A unit that ringfence provides was stopped with systemctl.");
	} else if (m->serial && !m->is_frozen && m->level >= RF_LEVEL_MOUNTS &&
		   m->filesystems.state != PART_UP) {
		/* Only a command waits for this. After a takeover, the service stays stopped.
		 */
		set_state(m, RF_RUN_STOPPING, RF_PROBLEM_NONE,
			  "The filesystems are being mounted.");
	} else {
		set_state(m, RF_RUN_STOPPED, RF_PROBLEM_NONE, "%s",
			  in->is_held ? "`ringfence setup` has not started the service." : "");
	}
}

static void describe_leftovers(struct machine *m, const struct machine_input *in,
			       enum rf_run_state previous)
{
	const bool was_waiting = previous == RF_RUN_STARTING || previous == RF_RUN_FAILED;
	const long long deadline_ms = (was_waiting ? m->since_ms : in->now_ms) + LEFTOVERS_MS;
	const bool is_late = previous == RF_RUN_FAILED || in->now_ms >= deadline_ms;
	char cause[sizeof(m->text)];

	describe_stop(m, in, RF_RUN_STARTING);
	snprintf(cause, sizeof(cause), "%s", m->text);
	set_state(m, is_late ? RF_RUN_FAILED : RF_RUN_STARTING,
		  is_late ? RF_PROBLEM_STOP : RF_PROBLEM_NONE,
		  "The services of the previous leadership have not stopped. %s", cause);
	m->deadline_ms = deadline_ms;
	m->wants_move = is_late;
}

/* Returns true while a service that another release has started awaits its first check. */
static bool is_unexamined(const struct machine *m, const struct machine_input *in)
{
	return m->state == RF_RUN_UNKNOWN && m->is_ready && in->units.are_active &&
	       (!m->has_wanted ||
		(m->is_checking && in->now_ms - m->start_ms < FIRST_CHECK_WAIT_MS));
}

void machine_describe(struct machine *m, const struct machine_input *in)
{
	const enum rf_run_state previous = m->state;
	const bool is_leader = in->leadership == LEAD_ACTIVE;

	if (is_leader && ((!in->units.is_known && m->is_ready) || is_unexamined(m, in)))
		return;
	*m->unit = *m->text = 0;
	m->deadline_ms = 0;
	m->wants_move = false;
	if (in->leadership == LEAD_NONE) {
		if (!describe_stop(m, in, RF_RUN_STOPPING))
			set_state(m, RF_RUN_STANDBY, RF_PROBLEM_NONE, "%s", "");
	} else if (!is_leader) {
		describe_orderly_stop(m, in);
	} else if (in->has_old_devices) {
		describe_leftovers(m, in, previous);
	} else if (!m->has_wanted && !m->has_override && !in->is_held) {
		set_state(m, RF_RUN_STARTING, RF_PROBLEM_NONE, "%s", "");
	} else if (machine_get_goal(m) == RF_LEVEL_SERVICE && !in->is_held && !in->is_removed) {
		describe_wanted_service(m, in);
	} else {
		describe_unwanted_service(m, in);
	}
	if (m->state == RF_RUN_FAILED)
		m->deadline_ms = 0;
	m->wants_move &= (in->service->failover & RF_SERVICE_FAILOVER_UNIT) &&
			 !(in->orders->flags & RF_ORDER_MAINTENANCE);
	if (m->state != previous)
		m->since_ms = in->now_ms;
}
