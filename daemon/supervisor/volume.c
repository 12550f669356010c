/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the device steps of a volume, and ends its guard session. See volume.h. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bus.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/service/stop/units.h"
#include "daemon/service/stop/writeback.h"
#include "session.h"
#include "volume.h"
#include "worker.h"

#define DEVICES_WORKER "ringfence-dev"
/* No signal reports the end of a hold, because it ends with a process. */
#define HOLD_POLL_MS 200
/* The next leader waits at most this long for the addresses and the cut. */
#define RELEASE_MS 6000

struct volume *volume_find(const char *name)
{
	each_volume (v)
		if (!strcmp(v->name, name))
			return v;
	return NULL;
}

struct volume *volume_get(const char *name)
{
	struct volume *v = volume_find(name);

	if (v)
		return v;
	v = require_memory(calloc(1, sizeof(*v)));
	strcpy(v->name, name);
	v->role_ms = rf_boot_ms();
	v->target = bus_watch("ringfence-leader@%s.target", name);
	v->device_unit = bus_watch("ringfence-%s-device.service", name);
	v->cutoff_unit = bus_watch("ringfence-%s-cutoff.service", name);
	v->next = supervisor.volumes;
	supervisor.volumes = v;
	return v;
}

static const struct task_context *get_volume_context(const struct volume *v)
{
	static struct task_context context;

	strcpy(context.service.volume, v->name);
	return &context;
}

void volume_adopt(struct volume *v, enum rf_part_state devices, uint64_t epoch)
{
	if (v->is_adopted)
		return;
	v->is_adopted = true;
	part_adopt(&v->devices, devices);
	/* Release 0.4.0 has recorded no epoch for the devices of a running service. */
	if (!epoch && v->role >= LEAD_ACTIVE)
		epoch = v->epoch;
	v->devices_epoch = devices == RF_PART_BROKEN ? UINT64_MAX : epoch;
	worker_spawn(&v->worker, DEVICES_WORKER, get_volume_context(v));
}

static bool is_held(const struct volume *v)
{
	char path[sizeof(RF_UNITS_HOLD_PREFIX) + RF_NAME_BYTES];

	snprintf(path, sizeof(path), RF_UNITS_HOLD_PREFIX "%s", v->name);
	if (access(path, F_OK))
		return false;
	has_time_come(supervisor.now_ms + HOLD_POLL_MS);
	return true;
}

static void report_device_failure(struct volume *v)
{
	struct failure f = {.problem = RF_PROBLEM_START,
			    .restart_level = RF_LEVEL_SERVICE,
			    .is_step = true,
			    .is_hopeless = v->worker.reply.result == RF_STEP_FAILED_EVERYWHERE};

	snprintf(f.text, sizeof(f.text), "%.319s", v->devices.text);
	each_service_of (v, s)
		machine_on_failure(s->m, &f);
}

static void collect_device_step(struct volume *v)
{
	const enum task_kind task = worker_collect(&v->worker);
	const bool was_update = v->devices.is_updating;
	bool has_failed;

	if (task == TASK_STOP_GROUPS)
		part_finish(&v->groups, (enum rf_step_result)v->worker.reply.result,
			    v->worker.reply.text, supervisor.now_ms);
	if (!task || task == TASK_STOP_GROUPS)
		return;
	has_failed = part_finish(&v->devices, (enum rf_step_result)v->worker.reply.result,
				 v->worker.reply.text, supervisor.now_ms);
	v->updates += was_update;
	v->has_update_failed = has_failed;
	if (has_failed && !was_update)
		report_device_failure(v);
	/* A cut may have missed what a concurrent start has created. */
	if (task == TASK_START_DEVICES)
		v->is_cut = false;
	each_service_of (v, s)
		s->change_ms = supervisor.now_ms;
}

void volume_examine(struct volume *v)
{
	session_maintain(v);
	v->leadership = v->role;
	if (v->role == LEAD_ACTIVE && (supervisor.is_shutdown || is_held(v)))
		v->leadership = LEAD_STOPPING;
	if (v->leadership != LEAD_STOPPING)
		v->is_releasing = false;
	else if (v->is_releasing)
		v->leadership = LEAD_RELEASING;
	if (!v->devices_epoch && v->role >= LEAD_ACTIVE)
		v->devices_epoch = v->epoch;
	collect_device_step(v);
	if (worker_collect(&v->cutter) && v->cutter.reply.result)
		journal(SD_WARNING, "%s", v->cutter.reply.text);
}

/* If one service needs new devices, all others must leave the old ones too. */
static bool spread_recycle(const struct volume *v)
{
	bool is_recycled = false;

	each_service_of (v, s)
		is_recycled |= s->m->is_recycling && s->m->recycle_level == RF_LEVEL_NONE;
	each_service_of (v, s) {
		if (!is_recycled || v->devices.state == PART_DOWN ||
		    (s->m->is_recycling && s->m->recycle_level == RF_LEVEL_NONE))
			continue;
		machine_recycle(s->m, RF_LEVEL_NONE);
		supervisor.has_news |= s->is_adopted;
	}
	return is_recycled;
}

/* A service that only stays as it is does not make the devices start. */
static struct part_goal find_device_goal(const struct volume *v)
{
	struct part_goal goal = {.may_stop = worker_is_idle(&v->cutter)};
	const bool is_recycled = spread_recycle(v);

	each_service_of (v, s) {
		const struct machine *m = s->m;
		const bool is_needed = !m->is_frozen && m->level >= RF_LEVEL_DEVICES;

		goal.is_wanted |= is_needed || m->is_frozen || !s->is_adopted;
		goal.may_start |= is_needed && has_time_come(m->retry_ms);
		goal.may_stop &= s->is_adopted && !machine_has_parts(m) && !m->stop_ms;
	}
	goal.may_start &=
		v->leadership == LEAD_ACTIVE && !is_recycled && worker_is_idle(&v->cutter);
	return goal;
}

static void start_cut(struct volume *v)
{
	if (v->is_cut || !worker_is_idle(&v->cutter))
		return;
	v->is_cut = true;
	worker_submit(&v->cutter, "ringfence-cut", get_volume_context(v),
		      &(struct task_request){.kind = TASK_CUT_DEVICES});
}

/* The fencer and the daemon can fail together, as when their control group is frozen. */
static void enforce_map_deadline(struct volume *v)
{
	const uint64_t deadline_ns = rf_devices_get_deadline(v->name);

	if (deadline_ns && has_time_come((long long)(deadline_ns / 1000000u) + 1))
		start_cut(v);
}

/*
 * The cut fails the I/O that waits for lost storage. After a complete unmount, nothing can
 * wait, so the daemon need not wait either.
 */
static void end_leadership(struct volume *v)
{
	/* The adoption may wait for an earlier worker that only the cut can unblock. */
	const bool has_devices = v->is_adopted ? v->devices.state != PART_DOWN
					       : rf_writeback_has_service(v->name);
	bool has_addresses = false, is_used = false;

	each_service_of (v, s) {
		has_addresses |= s->m->addresses.state != PART_DOWN;
		is_used |= s->m->filesystems.state != PART_DOWN || s->m->stop_ms;
	}
	if (has_devices && (!is_used || has_time_come(v->cut_ms)))
		start_cut(v);
	if (v->is_begun && ((!has_addresses && (!is_used || worker_is_idle(&v->cutter))) ||
			    has_time_come(v->role_ms + RELEASE_MS)))
		session_release(v);
}

/*
 * Deactivates the volume groups while the volume is writable. Thin pools, caches and RAID
 * volumes record a clean shutdown only then. Returns true while that step occupies the worker.
 */
static bool release_groups(struct volume *v)
{
	struct part_goal goal = {.may_stop = worker_is_idle(&v->worker)};
	bool has_group = false;

	each_service_of (v, s) {
		has_group |= *s->context.service.vg && v->devices.state != PART_DOWN;
		goal.may_stop &= s->is_adopted && s->m->filesystems.state == PART_DOWN;
	}
	if (v->groups.state == PART_STOPPING)
		return true;
	if (v->leadership != LEAD_RELEASING)
		part_adopt(&v->groups, has_group ? RF_PART_WORKING : RF_PART_ABSENT);
	else if (part_step(&v->groups, goal, supervisor.now_ms))
		worker_submit(&v->worker, DEVICES_WORKER, get_volume_context(v),
			      &(struct task_request){.kind = TASK_STOP_GROUPS});
	if (v->groups.state == PART_DIRTY)
		has_time_come(v->groups.retry_ms);
	return v->groups.state == PART_STOPPING;
}

void volume_act(struct volume *v)
{
	struct part_goal goal;
	enum part_action action;

	if (v->role == LEAD_NONE)
		end_leadership(v);
	enforce_map_deadline(v);
	if (!v->is_adopted || release_groups(v))
		return;
	goal = find_device_goal(v);
	v->is_wanted = goal.is_wanted;
	if (v->devices.state == PART_DOWN) {
		v->is_cut = false;
		v->devices_epoch = v->epoch;
	}
	each_service_of (v, s)
		s->saved->devices_epoch = v->devices_epoch;
	action = part_step(&v->devices, goal, supervisor.now_ms);
	if (v->devices.state == PART_DIRTY)
		has_time_come(v->devices.retry_ms);
	if (action)
		worker_submit(&v->worker, DEVICES_WORKER, get_volume_context(v),
			      &(struct task_request){.kind = action == PART_START
								     ? TASK_START_DEVICES
								     : TASK_STOP_DEVICES});
}

static bool is_volume_unused(const struct volume *v)
{
	each_service_of (v, s)
		return false;
	return v->devices.state == PART_DOWN && unit_is_down(&v->device_unit->state) &&
	       unit_is_down(&v->cutoff_unit->state);
}

void volume_free_unused(void)
{
	for (struct volume **link = &supervisor.volumes, *v; (v = *link);) {
		if (!is_volume_unused(v)) {
			link = &v->next;
			continue;
		}
		*link = v->next;
		session_close(v);
		worker_kill(&v->worker);
		worker_kill(&v->cutter);
		free(v);
	}
}
