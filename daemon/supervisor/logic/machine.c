/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Moves a service towards its wanted level, and restarts it after a failure. See machine.h. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "description.h"

#define FIRST_RETRY_MS 100
#define RETRY_MS 1000
/* A move that has been requested should not have to stop the next attempt. */
#define MOVE_WAIT_MS 3000
/* The signals of a failure or a shutdown may follow that of the stopped unit. */
#define HALT_DELAY_MS 300
#define KILL_INTERVAL_MS 1000
/* After a start, the check is repeated at growing intervals up to this one. */
#define FIRST_CHECK_DELAY_MS 10
#define QUICK_CHECK_MS 250
#define QUICK_CHECKS_FOR_MS 10000

struct step {
	struct machine *m;
	const struct machine_input *in;
	struct machine_actions *a;
	long long now_ms;
	bool is_leader; /* This host leads, and nothing is left of an earlier leadership. */
	bool is_maintenance;
};

/* Returns true if `time_ms` has come, and otherwise requests a step at that time. */
static bool is_due(const struct step *s, long long time_ms)
{
	if (s->now_ms >= time_ms)
		return true;
	s->a->wake_ms = s->a->wake_ms ? MIN(s->a->wake_ms, time_ms) : time_ms;
	return false;
}

static void forget_check(struct machine *m)
{
	m->is_passing = m->is_checking = false;
	m->check_failures = 0;
	m->check_ms = m->check_delay_ms = 0;
}

static void forget_failures(struct machine *m)
{
	m->failures = 0;
	m->is_exhausted = m->is_halted = m->is_package_stop = false;
	m->retry_ms = m->halt_ms = m->start_ms = 0;
	m->pending.problem = m->last.problem = RF_PROBLEM_NONE;
}

void machine_recycle(struct machine *m, enum rf_service_level level)
{
	if (level == RF_LEVEL_SERVICE)
		return;
	m->recycle_level = m->is_recycling ? MIN(m->recycle_level, level) : level;
	m->is_recycling = true;
}

void machine_init(struct machine *m)
{
	*m = (struct machine){.is_frozen = true};
}

void machine_revive(struct machine *m)
{
	/* The administrator may have unmounted a filesystem since it was last observed. */
	m->filesystems.is_outdated |= !m->is_passing;
	if (m->lost.problem)
		machine_recycle(m, m->lost.restart_level);
	m->needs_start = true;
	forget_failures(m);
}

void machine_override(struct machine *m, enum rf_service_level level)
{
	if (level > machine_get_goal(m))
		machine_revive(m);
	m->has_override = !m->has_wanted || level != m->wanted;
	m->override = level;
}

void machine_on_failure(struct machine *m, const struct failure *f)
{
	if (!m->pending.problem)
		m->pending = *f;
}

void machine_on_storage(struct machine *m, enum rf_service_level level, const char *text)
{
	m->lost = (struct failure){.problem = text ? RF_PROBLEM_LOST : RF_PROBLEM_NONE,
				   .restart_level = level,
				   .is_step = true};
	snprintf(m->lost.text, sizeof(m->lost.text), "%s", text ?: "");
}

void machine_on_progress(struct machine *m, long long now_ms)
{
	m->progress_ms = now_ms;
}

static void pass_check(struct machine *m, long long now_ms)
{
	if (!m->is_passing)
		m->passing_ms = now_ms;
	m->is_passing = m->has_run = true;
	m->check_failures = 0;
	m->start_ms = 0;
}

void machine_on_check(struct machine *m, const struct rf_service *s,
		      enum rf_check_result result, const char *text, long long now_ms)
{
	struct failure f = {.problem = RF_PROBLEM_CHECK, .restart_level = RF_LEVEL_ADDRESSES};

	if (!m->is_checking)
		return;
	m->is_checking = false;
	m->check_ms = now_ms + s->check_interval_ms;
	snprintf(m->note, sizeof(m->note), "%s", result == RF_CHECK_PASSED ? "" : text);
	if (result == RF_CHECK_PASSED || result == RF_CHECK_UNKNOWN) {
		pass_check(m, now_ms);
	} else if (result == RF_CHECK_BUSY && m->is_passing) {
		m->is_passing = false;
	} else if (m->is_passing) {
		snprintf(f.text, sizeof(f.text), "%s", text);
		if (++m->check_failures >= s->check_failures)
			machine_on_failure(m, &f);
	} else if (now_ms - m->start_ms < QUICK_CHECKS_FOR_MS) {
		m->check_delay_ms =
			MIN(2 * m->check_delay_ms, QUICK_CHECK_MS) ?: FIRST_CHECK_DELAY_MS;
		m->check_ms = now_ms + m->check_delay_ms;
	}
}

/* An override that precedes the first leadership that this process sees applies to it. */
static void begin_epoch(const struct step *s)
{
	struct machine *m = s->m;

	if (m->epoch) {
		m->has_override = false;
		s->a->ends_hold = true;
	}
	s->a->ends_hold |= m->state == RF_RUN_STANDBY;
	m->epoch = s->in->epoch;
	m->has_wanted = m->has_run = false;
	m->serial = m->restart_serial = 0;
	m->restarts = 0;
	m->lost.problem = RF_PROBLEM_NONE;
	forget_failures(m);
}

static void read_orders(const struct step *s)
{
	static const enum rf_service_level levels[] = {[RF_WANTED_RUNNING] = RF_LEVEL_SERVICE,
						       [RF_WANTED_STOPPED] = RF_LEVEL_MOUNTS,
						       [RF_WANTED_UNMOUNTED] =
							       RF_LEVEL_DEVICES};
	const struct rf_service_orders *o = s->in->orders;
	struct machine *m = s->m;
	const bool is_first = !m->has_wanted;

	if (o->epoch != m->epoch || !o->wanted || o->wanted > RF_WANTED_UNMOUNTED)
		return;
	m->has_wanted = true;
	m->wanted = levels[o->wanted];
	if (!o->serial || o->serial == m->serial)
		return;
	m->serial = o->serial;
	/* A request that precedes the first orders did not address this state. */
	if (!is_first) {
		m->has_override = false;
		s->a->ends_hold = m->wanted == RF_LEVEL_SERVICE;
		machine_revive(m);
		if (o->restart_serial && o->restart_serial != m->restart_serial)
			machine_recycle(m, RF_LEVEL_ADDRESSES);
	}
	m->restart_serial = o->restart_serial;
}

static long long get_retry_delay(const struct step *s, const struct failure *f)
{
	const struct machine *m = s->m;
	const uint32_t restarts = s->in->service->restarts;
	const unsigned excess = m->failures > restarts ? m->failures - restarts - 1 : 0;
	const long long delay_ms = MIN(RETRY_MS << MIN(excess, 8u), RETRY_MAX_MS);

	if (!m->is_exhausted)
		return m->failures == 1 ? FIRST_RETRY_MS : RETRY_MS;
	return f->is_hopeless || s->in->orders->flags & RF_ORDER_STAYS
		       ? delay_ms
		       : MAX(delay_ms, MOVE_WAIT_MS);
}

/* Units that have never run in this leadership get no restart, so that they move back at once.
 */
static void count_failure(const struct step *s, const struct failure *f)
{
	struct machine *m = s->m;

	m->last = *f;
	m->needs_start = true;
	m->is_passing = false;
	m->start_ms = 0;
	m->retry_ms = s->now_ms + RETRY_MS;
	if (s->is_maintenance)
		return;
	m->failures++;
	m->is_exhausted |= m->failures > s->in->service->restarts || f->is_final ||
			   f->is_hopeless || (!m->has_run && !f->is_step);
	m->restarts += !m->is_exhausted;
	m->retry_ms = s->now_ms + get_retry_delay(s, f);
	machine_recycle(m, f->restart_level);
}

/* While a unit is stopped on purpose, its administrator may do anything to the rest. */
static void handle_failures(const struct step *s)
{
	struct machine *m = s->m;
	const bool runs = machine_get_goal(m) == RF_LEVEL_SERVICE && !s->in->is_held &&
			  !m->is_halted && !m->halt_ms;
	const struct failure *f = &m->pending;

	if (m->lost.problem && !m->is_recycling && (runs || m->needs_start) &&
	    machine_get_goal(m) == RF_LEVEL_SERVICE)
		f = &m->lost;
	else if (!f->is_step && (!m->is_ready || m->is_halted || m->is_recycling))
		f = NULL;
	if (s->is_leader && f && f->problem)
		count_failure(s, f);
	m->pending.problem = RF_PROBLEM_NONE;
	if (m->is_recycling && m->recycle_level <= m->lost.restart_level)
		m->lost.problem = RF_PROBLEM_NONE;
}

static bool has_reached_recycle_level(const struct step *s)
{
	const struct machine *m = s->m;
	const enum rf_service_level level = m->recycle_level;

	return !s->in->units.has_running &&
	       (level >= RF_LEVEL_ADDRESSES || m->addresses.state == PART_DOWN) &&
	       (level >= RF_LEVEL_MOUNTS || m->filesystems.state == PART_DOWN) &&
	       (level >= RF_LEVEL_DEVICES || s->in->devices->state == PART_DOWN);
}

static void choose_level(const struct step *s)
{
	const struct machine_input *in = s->in;
	struct machine *m = s->m;
	enum rf_service_level level = machine_get_goal(m);

	if (m->is_recycling && (!s->is_leader || has_reached_recycle_level(s)))
		m->is_recycling = false;
	m->is_frozen = !m->has_override && (in->is_held || !m->has_wanted);
	if (in->is_held)
		level = MIN(level, RF_LEVEL_ADDRESSES);
	if (m->is_recycling) {
		level = MIN(level, m->recycle_level);
		m->is_frozen = false;
	}
	if (in->is_replaced) {
		level = RF_LEVEL_DEVICES;
		m->is_frozen = false;
	}
	if (!s->is_leader || in->is_removed) {
		level = in->leadership == LEAD_RELEASING ? RF_LEVEL_DEVICES : RF_LEVEL_NONE;
		m->is_frozen = in->leadership == LEAD_STOPPING;
	}
	m->level = level;
}

static bool may_retry(const struct step *s)
{
	return !(s->is_maintenance && s->m->last.problem) && is_due(s, s->m->retry_ms);
}

static void step_part(const struct step *s, struct part *p, struct part_goal goal,
		      enum part_action *action)
{
	*action = part_step(p, goal, s->now_ms);
	if (p->state == PART_DIRTY && goal.may_stop)
		is_due(s, p->retry_ms);
}

/* Without a leadership, the addresses go at once, because the next leader needs them. */
static void step_parts(const struct step *s)
{
	const struct machine_input *in = s->in;
	struct machine *m = s->m;
	const bool is_released = in->leadership == LEAD_RELEASING;
	const bool is_idle = in->units.is_known && !in->units.has_running;
	const bool may_start = s->is_leader && in->devices->state == PART_UP;

	if (m->is_frozen)
		return;
	/* A unit that runs without the filesystems uses local files, which a mount would hide.
	 */
	step_part(
		s, &m->filesystems,
		(struct part_goal){.is_wanted = m->level >= RF_LEVEL_MOUNTS,
				   .may_start = may_start && may_retry(s) &&
						(is_idle || m->filesystems.state == PART_UP),
				   .may_stop = is_released || (is_idle && !in->units.has_user)},
		&s->a->filesystems);
	step_part(s, &m->addresses,
		  (struct part_goal){.is_wanted = m->level >= RF_LEVEL_ADDRESSES,
				     .may_start = may_start && (m->addresses.state == PART_UP
									? is_due(s, m->retry_ms)
									: may_retry(s)),
				     .may_stop = !s->is_leader || is_idle ||
						 m->addresses.state == PART_DIRTY},
		  &s->a->addresses);
}

static void update_readiness(const struct step *s)
{
	struct machine *m = s->m;
	const bool was_ready = m->is_ready;
	/* Nothing repairs the storage of a unit that was stopped by hand, so no unit may use
	 * it. */
	const bool stays_ready = was_ready && !(m->is_halted && m->lost.problem);

	if (s->is_leader && m->is_frozen && !s->in->is_held)
		return;
	m->is_ready = s->is_leader && !m->is_frozen && m->level == RF_LEVEL_SERVICE &&
		      m->filesystems.state == PART_UP && m->addresses.state == PART_UP &&
		      (stays_ready || (part_is_current(&m->filesystems) && !m->lost.problem));
	if (m->is_ready == was_ready)
		return;
	m->needs_start = !m->is_halted;
	m->has_jobs = m->is_package_stop = false;
	m->halt_ms = m->is_halted ? m->halt_ms : 0;
	*m->note = 0;
	forget_check(m);
}

static long long get_stop_limit(const struct step *s)
{
	const struct machine *m = s->m;

	return s->in->service->stop_timeout_ms
		       ?: !s->is_leader                ? KILL_FENCED_MS
		  : m->is_recycling && m->last.problem ? KILL_HUNG_MS
						       : KILL_PLANNED_MS;
}

/* An orderly stop does this itself, in order with the units that no service lists. */
static void stop_units(const struct step *s)
{
	const struct machine_input *in = s->in;
	struct machine *m = s->m;
	const long long limit_ms = s->now_ms + get_stop_limit(s);

	if (m->is_ready || m->is_frozen || in->leadership == LEAD_RELEASING ||
	    (in->is_held && m->filesystems.state == PART_DOWN) || !in->units.has_running) {
		m->stop_ms = m->kill_ms = 0;
		m->has_delayed_kill = false;
		return;
	}
	if (!m->stop_ms)
		m->stop_ms = s->now_ms;
	if (!m->kill_ms || limit_ms < m->kill_ms)
		m->kill_ms = limit_ms;
	/* ExecStopPost= may have to end a workload outside the unit, such as a libvirt guest.
	 */
	if (in->units.is_cleaning_up && !m->has_delayed_kill && s->now_ms >= m->kill_ms) {
		m->has_delayed_kill = true;
		m->kill_ms = limit_ms;
	}
	s->a->stops_units = true;
	s->a->kills_units = is_due(s, m->kill_ms);
	if (s->a->kills_units)
		is_due(s, s->now_ms + KILL_INTERVAL_MS);
}

/* The units that are bound to a generated unit keep their own stop timeouts, which may be
 * infinite. */
static void bound_users(const struct step *s)
{
	const struct unit_summary *units = &s->in->units;
	struct machine *m = s->m;

	if (m->is_frozen || units->has_running || !units->has_user ||
	    m->filesystems.state == PART_DOWN ||
	    (m->level >= RF_LEVEL_MOUNTS && m->filesystems.state != PART_DIRTY))
		m->users_ms = 0;
	else if (!m->users_ms)
		m->users_ms = s->now_ms + MAX(get_stop_limit(s), PART_STOP_MS);
}

/* Decides what a unit means that has stopped without a failure that was seen. */
static void judge_stopped_unit(const struct step *s)
{
	const struct machine_input *in = s->in;
	struct machine *m = s->m;

	if (!m->halt_ms)
		m->halt_ms = s->now_ms;
	if (m->is_halted || !is_due(s, m->halt_ms + HALT_DELAY_MS))
		return;
	if (!m->is_package_stop) {
		m->is_halted = true;
	} else if (!in->is_package_busy) {
		m->is_package_stop = false;
		m->needs_start = true;
	}
}

static void start_units(const struct step *s)
{
	const struct unit_summary *units = &s->in->units;
	struct machine *m = s->m;

	if (units->are_active)
		m->is_halted = m->is_package_stop = false;
	if (units->has_stopped && !m->needs_start)
		judge_stopped_unit(s);
	else if (!m->is_halted)
		m->halt_ms = 0;
	if (!m->needs_start || units->awaits_service || !part_is_current(&m->filesystems) ||
	    m->lost.problem || !may_retry(s))
		return;
	/* A unit that is still stopping after its failure is started in a later step. */
	s->a->starts_units = true;
	m->needs_start = units->is_stopping;
	m->halt_ms = 0;
}

static void check_service(const struct step *s)
{
	struct machine *m = s->m;
	const bool lacks_address =
		m->last.problem == RF_PROBLEM_LOST && !part_is_current(&m->addresses);

	if (!s->in->units.are_active || m->lost.problem || lacks_address) {
		forget_check(m);
	} else if (!s->in->has_check) {
		pass_check(m, s->now_ms);
	} else if (!m->is_checking && is_due(s, m->check_ms)) {
		s->a->starts_check = m->is_checking = true;
	}
	if (!m->is_passing)
		return;
	s->a->starts_jobs = !m->has_jobs;
	m->has_jobs = true;
	if (m->is_exhausted && !is_due(s, m->passing_ms + STABLE_MS))
		return;
	m->is_exhausted = false;
	m->last.problem = RF_PROBLEM_NONE;
	m->retry_ms = 0;
	if (s->now_ms - m->passing_ms >= FORGET_FAILURES_MS)
		m->failures = 0;
}

static void fail_slow_start(const struct step *s)
{
	const struct machine_input *in = s->in;
	struct machine *m = s->m;
	/* A worker that is blocked in a step cannot be made to repeat it. */
	struct failure f = {.problem = RF_PROBLEM_TIMEOUT,
			    .restart_level = RF_LEVEL_ADDRESSES,
			    .is_final = !m->is_ready};

	if (m->is_ready && !in->units.are_active)
		snprintf(f.unit, sizeof(f.unit), "%s", in->units.name);
	snprintf(f.text, sizeof(f.text),
		 "The start of %.100s made no progress for %u s.%s%.160s",
		 *f.unit       ? f.unit
		 : m->is_ready ? "the service"
			       : "the devices, filesystems or addresses",
		 in->service->start_timeout_ms / 1000, *m->note ? " " : "", m->note);
	count_failure(s, &f);
	s->a->wake_ms = s->now_ms;
}

/* The time counts only while something is expected to start. */
static void bound_start(const struct step *s)
{
	const struct machine_input *in = s->in;
	struct machine *m = s->m;

	if (!s->is_leader || m->is_frozen || m->level != RF_LEVEL_SERVICE || m->is_passing ||
	    m->halt_ms || m->stop_ms || s->now_ms < m->retry_ms ||
	    (s->is_maintenance && m->last.problem)) {
		m->start_ms = 0;
		return;
	}
	if (!m->start_ms)
		m->start_ms = m->progress_ms = s->now_ms;
	if (in->units.is_stopping && s->now_ms - m->start_ms < KILL_PLANNED_MS)
		m->progress_ms = s->now_ms;
	if (is_due(s, m->progress_ms + in->service->start_timeout_ms))
		fail_slow_start(s);
}

void machine_step(struct machine *m, const struct machine_input *in, struct machine_actions *a)
{
	const struct step s = {.m = m,
			       .in = in,
			       .a = a,
			       .now_ms = in->now_ms,
			       .is_leader =
				       in->leadership == LEAD_ACTIVE && !in->has_old_devices,
			       .is_maintenance = in->orders->flags & RF_ORDER_MAINTENANCE};

	*a = (struct machine_actions){0};
	/* A failure and a restart that has begun wait for the daemon, and no start times out.
	 */
	if (in->leadership == LEAD_UNKNOWN) {
		m->is_frozen = true;
		m->progress_ms = in->now_ms;
		return;
	}
	if (in->leadership == LEAD_ACTIVE && in->epoch != m->epoch)
		begin_epoch(&s);
	if (in->leadership == LEAD_NONE || (m->was_held && !in->is_held))
		m->has_override = false;
	m->was_held = in->is_held;
	if (in->leadership == LEAD_ACTIVE)
		read_orders(&s);
	handle_failures(&s);
	choose_level(&s);
	step_parts(&s);
	update_readiness(&s);
	if (in->units.is_known)
		stop_units(&s);
	bound_users(&s);
	if (s.is_leader && m->is_ready && in->units.is_known) {
		start_units(&s);
		check_service(&s);
	}
	bound_start(&s);
	machine_describe(m, in);
}
