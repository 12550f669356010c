/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects the members of a service to its machine. See units.h. */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "bus.h"
#include "daemon/lib/sys/file_lock.h"
#include "units.h"
#include "worker.h"

/* A stop that systemd has refused, and a kill, are repeated at this interval. */
#define REPEAT_MS 1000

#define each_member(s, i) for (unsigned i = 0; i < (s)->context.members.count; i++)

static enum member_role get_role(const struct service *s, unsigned i)
{
	return s->context.members.member[i].role;
}

static bool has_member(const struct service *s, const struct watch *w)
{
	each_member (s, i)
		if (s->member[i] == w)
			return true;
	return false;
}

void units_set_members(struct service *s, const struct members *list)
{
	s->context.members = *list;
	each_member (s, i)
		s->member[i] = bus_watch("%s", list->member[i].name);
	for (unsigned i = 0; i < list->bindings; i++)
		bus_watch("%s", list->binding[i]);
	if (s->has_members && !s->m->is_halted) {
		s->m->needs_start = true;
		s->m->has_jobs = false;
	}
	s->has_members = true;
}

/* The job with which BindsTo= stops a unit looks like that of `systemctl stop`. */
static void report_lost_binding(struct service *s, const struct watch *w)
{
	struct failure f = {.problem = RF_PROBLEM_EXIT, .restart_level = RF_LEVEL_SERVICE};

	strcpy(f.unit, w->name);
	for (unsigned i = 0; i < s->context.members.bindings; i++) {
		const struct watch *other = bus_watch("%s", s->context.members.binding[i]);

		if (other->exit_ms <= s->m->passing_ms || !s->m->is_passing)
			continue;
		snprintf(f.text, sizeof(f.text),
			 "%.120s is not running, because it is bound to %.120s, which has "
			 "exited.",
			 w->name, other->name);
		machine_on_failure(s->m, &f);
	}
}

static void report_unit_event(struct service *s, unsigned i)
{
	struct watch *w = s->member[i];
	struct failure f = {.problem = RF_PROBLEM_START, .restart_level = RF_LEVEL_SERVICE};

	if (w->event == UNIT_STOP_REQUESTED && s->m->is_ready) {
		s->m->is_package_stop |= units_is_package_manager_busy(false);
		report_lost_binding(s, w);
	}
	/* The administrator wants the unit again, but has left its filesystem unmounted. */
	if (w->event == UNIT_START_REFUSED && s->m->halt_ms)
		machine_revive(s->m);
	if (w->event == UNIT_SKIPPED && s->context.members.member[i].is_optional)
		w->state.has_completed = true;
	if (!w->event || w->event > UNIT_EXITED || w->state.has_completed)
		return;
	if (w->event == UNIT_EXITED) {
		f.problem = RF_PROBLEM_EXIT;
		snprintf(f.text, sizeof(f.text),
			 "%.150s is not running, because it has exited (%s).", w->name,
			 w->cause);
	} else {
		snprintf(f.text, sizeof(f.text), "%.150s has failed to start (%s).", w->name,
			 w->event == UNIT_SKIPPED ? "a condition of the unit is not met"
						  : w->cause);
	}
	strcpy(f.unit, w->name);
	machine_on_failure(s->m, &f);
}

/* The drop-ins of both services guard a unit that they share. */
static bool awaits_other_service(const struct service *s, const struct watch *w)
{
	each_service (other)
		if (other != s && !other->m->is_ready && has_member(other, w))
			return true;
	return false;
}

static void examine_main_unit(struct service *s, unsigned i, struct unit_summary *sum)
{
	struct watch *w = s->member[i];
	const struct unit_state *u = &w->state;

	if (!s->m->is_ready)
		w->state.has_completed = false;
	report_unit_event(s, i);
	if (u->has_completed || (u->now.activity == UNIT_ACTIVE && !u->own_job && !u->calls))
		return;
	if (sum->are_active || (unit_is_down(u) && !sum->has_stopped))
		sum->name = w->name;
	sum->are_active = false;
	sum->has_stopped |= unit_is_down(u);
	/* A unit still looks active while the request for its stop is on its way. */
	sum->is_stopping |= u->now.activity == UNIT_DEACTIVATING ||
			    (w->is_stop_requested && (u->own_job || u->calls));
	sum->awaits_service |= s->m->needs_start && awaits_other_service(s, w);
}

/* A stop of the target by the administrator awaits its users itself, and then the unmount. */
static bool may_have_user(const struct front_unit *f)
{
	const struct watch *w = f->watch;

	if (f->level == RF_LEVEL_MOUNTS)
		return w->state.now.activity == UNIT_ACTIVE;
	return w->is_stop_requested && (w->state.own_job || w->state.calls);
}

void units_examine(struct service *s, struct unit_summary *sum)
{
	*sum = (struct unit_summary){
		.is_known = s->has_members, .are_active = true, .name = ""};
	each_member (s, i) {
		const struct watch *w = s->member[i];

		sum->is_known &= w->state.now.activity != UNIT_UNKNOWN;
		/* At boot, the start job of a unit waits for the daemon, and is then skipped.
		 */
		if (w->state.now.activity > UNIT_FAILED || w->state.own_job || w->state.calls) {
			sum->has_running = true;
			sum->is_cleaning_up |= w->state.now.is_cleaning_up;
			sum->running = w->name;
			sum->pid = w->state.now.pid;
		}
		if (get_role(s, i) == MEMBER_MAIN)
			examine_main_unit(s, i, sum);
		s->has_new_stamps |= get_role(s, i) == MEMBER_TIMER && w->has_changed;
	}
	/* A shutdown stops the dependents, but leaves the generated units active. */
	for (const struct front_unit *f = s->front; f < s->front + s->fronts; f++)
		sum->has_user |= !supervisor.is_shutdown && may_have_user(f);
}

static void start_unit(struct watch *w)
{
	const enum unit_activity activity = w->state.now.activity;

	if (activity == UNIT_ACTIVE || activity == UNIT_DEACTIVATING || w->state.has_completed)
		return;
	if (activity == UNIT_FAILED)
		bus_reset_unit(w);
	bus_start_unit(w);
}

static void start_units(struct service *s)
{
	each_member (s, i)
		if (get_role(s, i) <= MEMBER_ACTIVATOR)
			start_unit(s->member[i]);
}

static void stop_unit(struct watch *w, bool kills)
{
	const bool may_repeat = supervisor.now_ms - w->request_ms >= REPEAT_MS;

	if (!w->state.now.activity || unit_is_down(&w->state))
		return;
	if (!w->is_stop_requested || (!w->state.own_job && !w->state.calls && may_repeat))
		bus_stop_unit(w);
	else if (kills && may_repeat)
		bus_kill_unit(w);
}

/* A former member is stopped while the rest runs, and the next search then omits it. */
static void stop_units(struct service *s, const struct machine_actions *a)
{
	for (unsigned i = s->context.members.count; i--;) {
		const bool is_former = get_role(s, i) == MEMBER_FORMER;

		if (a->stops_units || (is_former && s->m->is_ready))
			stop_unit(s->member[i], a->kills_units);
		s->needs_members |= is_former && unit_is_down(&s->member[i]->state) &&
				    worker_is_idle(&s->worker[WORKER_MONITOR]);
	}
}

void units_act(struct service *s, const struct machine_actions *a)
{
	if (a->starts_units)
		start_units(s);
	stop_units(s, a);
	/* The units are expected to fail when the fence rejects their writes. */
	each_member (s, i)
		if (s->m->state == RF_RUN_STANDBY && !s->is_held &&
		    s->member[i]->state.now.activity == UNIT_FAILED)
			bus_reset_unit(s->member[i]);
}

uint64_t units_find_idle_timers(const struct service *s)
{
	uint64_t timers = 0;

	each_member (s, i)
		if (get_role(s, i) == MEMBER_TIMER &&
		    s->member[i]->state.now.activity != UNIT_ACTIVE)
			timers |= 1ull << i;
	return timers;
}

void units_start_timers(struct service *s)
{
	each_member (s, i)
		if (get_role(s, i) == MEMBER_TIMER)
			start_unit(s->member[i]);
}

uint64_t units_find_exited(const struct service *s)
{
	uint64_t exited = 0;

	each_member (s, i)
		if (get_role(s, i) == MEMBER_MAIN && s->member[i]->state.now.is_exited)
			exited |= 1ull << i;
	return exited;
}

/* All of these programs lock their files with fcntl(2). */
bool units_is_package_manager_busy(bool includes_apt)
{
	static const char *const locks[] = {"/var/lib/dpkg/lock-frontend", "/var/lib/dpkg/lock",
					    "/var/lib/rpm/.rpm.lock",
					    "/usr/lib/sysimage/rpm/.rpm.lock"};
	bool is_busy = false;

	for (size_t i = !includes_apt; !is_busy && i < sizeof(locks) / sizeof(*locks); i++) {
		const int fd = open(locks[i], O_RDONLY | O_CLOEXEC);

		if (fd < 0)
			continue;
		is_busy = rf_file_byte_is_locked(fd, 0);
		close(fd);
	}
	return is_busy;
}
