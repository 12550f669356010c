/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts and stops the generated units. See fronts.h. */
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bus.h"
#include "fronts.h"

/* Each of these units runs a process, which should not compete with a takeover for the CPU. */
#define STOP_DELAY_MS 2000
#define START_DELAY_MS 3000
#define RETRY_MS 30000

static void add_front(struct service *s, enum rf_service_level level, struct watch *w)
{
	s->front[s->fronts++] = (struct front_unit){w, level};
}

void fronts_init(struct service *s)
{
	const struct rf_service *d = &s->context.service;
	char group[sizeof(d->vg)];

	s->fronts = 0;
	strcpy(group, d->vg);
	for (char *plus; (plus = strchr(group, '+'));)
		*plus = '_'; /* LVM allows "+" in names, but systemd does not. */
	if (*group)
		add_front(s, RF_LEVEL_MOUNTS,
			  bus_watch("ringfence-%s-vg-%s.service", d->volume, group));
	for (unsigned i = 0; i < d->mounts; i++)
		add_front(s, RF_LEVEL_MOUNTS,
			  bus_watch("ringfence-%s-mount%.0u.service", d->name, i ? i + 1 : 0));
	if (d->addresses)
		add_front(s, RF_LEVEL_ADDRESSES,
			  bus_watch("ringfence-%s-address.service", d->name));
	add_front(s, RF_LEVEL_SERVICE, bus_watch("ringfence-%s-control.service", d->name));
	s->target = bus_watch("ringfence-%s.target", d->name);
}

/* The control unit stays the last one. */
static void add_second_front(struct service *s, struct watch *w)
{
	const struct front_unit control = s->front[s->fronts - 1];

	for (const struct front_unit *f = s->front; f < s->front + s->fronts; f++)
		if (f->watch == w)
			return;
	if (s->fronts == FRONTS_MAX)
		return;
	s->front[s->fronts - 1] = (struct front_unit){w, RF_LEVEL_MOUNTS};
	s->front[s->fronts++] = control;
}

void fronts_prepare_removal(struct service *s)
{
	add_second_front(s, s->target);
	add_second_front(s, bus_watch("ringfence-%s-teardown.service", service_name(s)));
	add_second_front(s, bus_watch("ringfence-%s-announce.service", service_name(s)));
}

void fronts_examine(struct service *s)
{
	struct watch *leader = s->volume->target;
	struct machine *m = s->m;

	if (s->volume->leadership != LEAD_ACTIVE) {
		s->saved->has_stopped_target &= s->volume->leadership == LEAD_UNKNOWN;
		return;
	}
	if (s->target->event == UNIT_START_REPEATED && m->state == RF_RUN_FAILED)
		machine_revive(m);
	if (leader->event == UNIT_STOP_REQUESTED) {
		s->saved->has_stopped_target = true;
		machine_override(m, RF_LEVEL_NONE);
	} else if (s->saved->has_stopped_target && leader->state.now.activity == UNIT_ACTIVE) {
		s->saved->has_stopped_target = false;
		if (m->has_override && m->override == RF_LEVEL_NONE) {
			m->has_override = false;
			machine_revive(m);
		}
	} else if (s->saved->has_stopped_target && !m->has_override) {
		s->saved->has_stopped_target = false;
		bus_start_unit(leader);
	}
}

static void set_marker(const struct watch *w, const char *suffix, bool exists)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), SYNC_DIRECTORY "/%s.%s", w->name, suffix);
	if (exists)
		mknod(path, S_IFREG | 0600, 0);
	else
		unlink(path);
}

static void request_front_job(struct watch *w, bool is_stop)
{
	if (w->is_stop_requested == is_stop && w->request_ms &&
	    !has_time_come(w->request_ms + RETRY_MS))
		return;
	set_marker(w, is_stop ? "down" : "up", true);
	w->is_marked = true;
	if (is_stop)
		bus_stop_unit(w);
	else
		bus_start_unit(w);
}

/* A unit with a job of the administrator is left alone, because its command waits for a reply.
 */
static void follow_part(struct watch *w, bool should_start, bool should_stop)
{
	const enum unit_activity activity = w->state.now.activity;

	if (w->event == UNIT_START_FAILED && w->is_marked)
		journal(SD_WARNING, "%s has failed to start (%s). Run `ringfence doctor`.",
			w->name, w->cause);
	if (!activity || unit_has_job(&w->state))
		return;
	if (w->is_marked) {
		set_marker(w, "up", false);
		set_marker(w, "down", false);
		w->is_marked = false;
	}
	if (supervisor.is_shutdown)
		return;
	if ((activity == UNIT_ACTIVE) != w->is_stop_requested ||
	    (!should_start && !should_stop))
		w->request_ms = 0;
	if (activity == UNIT_FAILED)
		bus_reset_unit(w);
	if (activity == UNIT_ACTIVE ? should_stop : should_start)
		request_front_job(w, activity == UNIT_ACTIVE);
}

/* A stop of an inactive unit does nothing, so the units must not lag behind a running service.
 */
static bool has_settled(const struct service *s)
{
	return s->m->state != RF_RUN_STARTING || has_time_come(s->m->since_ms + START_DELAY_MS);
}

static bool may_stop_fronts(const struct volume *v, bool has_parts)
{
	return v->leadership == LEAD_ACTIVE ||
	       (v->leadership == LEAD_NONE &&
		(has_parts || has_time_come(v->role_ms + STOP_DELAY_MS)));
}

static bool is_level_provided(const struct service *s, enum rf_service_level level)
{
	const struct machine *m = s->m;
	const struct part *part = level == RF_LEVEL_MOUNTS ? &m->filesystems : &m->addresses;

	/* The target stays active after a failure, so that it can still be stopped. */
	if (level == RF_LEVEL_SERVICE)
		return s->volume->leadership == LEAD_ACTIVE && !s->is_held && !s->is_removed &&
		       (m->has_wanted ? machine_get_goal(m) == RF_LEVEL_SERVICE : m->is_ready);
	return part->state == PART_UP && (m->is_frozen || m->level >= level);
}

/* Several services can share the unit of a volume group. */
static bool is_front_provided(const struct watch *w)
{
	each_service (s)
		for (const struct front_unit *f = s->front; f < s->front + s->fronts; f++)
			if (f->watch == w && is_level_provided(s, f->level))
				return true;
	return false;
}

void fronts_follow_service(struct service *s)
{
	const bool may_start = s->volume->leadership == LEAD_ACTIVE && has_settled(s);
	const bool may_stop = may_stop_fronts(s->volume, machine_has_parts(s->m));
	const struct watch *control = s->front[s->fronts - 1].watch;

	for (const struct front_unit *f = s->front; f < s->front + s->fronts; f++) {
		const bool is_provided = is_level_provided(s, f->level);

		follow_part(f->watch, may_start && is_provided,
			    may_stop && !is_provided && !is_front_provided(f->watch));
	}
	/* Each start of the target also starts the units that are wanted by it. */
	if (!s->m->is_ready || control->state.now.activity != UNIT_ACTIVE) {
		s->saved->has_started_target = false;
	} else if (may_start && !s->saved->has_started_target &&
		   !unit_has_job(&control->state) && !unit_has_job(&s->target->state)) {
		s->saved->has_started_target = true;
		bus_start_unit(s->target);
	}
}

void fronts_follow_volume(struct volume *v)
{
	const bool is_provided = v->devices.state == PART_UP && v->is_wanted;
	bool may_start = v->leadership == LEAD_ACTIVE;

	each_service_of (v, s)
		may_start = may_start && has_settled(s);
	follow_part(v->device_unit, may_start && is_provided,
		    !is_provided && may_stop_fronts(v, v->devices.stops > 1));
	follow_part(v->cutoff_unit, false,
		    !is_provided && unit_is_down(&v->device_unit->state));
}

bool fronts_are_stopped(const struct service *s)
{
	for (const struct front_unit *f = s->front; f < s->front + s->fronts; f++)
		if (!unit_is_down(&f->watch->state) && !is_front_provided(f->watch))
			return false;
	return true;
}
