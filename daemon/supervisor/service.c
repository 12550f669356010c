/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects the machine of a service to its workers and units. See service.h. */
#include <string.h>

#include "background.h"
#include "fronts.h"
#include "run_files.h"
#include "service.h"
#include "units.h"
#include "volume.h"
#include "worker.h"

/* `ringfence setup` ends a hold by deleting its file. */
#define HOLD_POLL_MS 200
#define ADOPTION_RETRY_MS 1000

/*
 * A service that was ready stays so, whatever its parts look like. The next observation then
 * treats a broken part as it would have without the restart.
 */
static void adopt_service(struct service *s, const struct observation *o)
{
	struct machine *m = s->m;
	const bool has_devices = o->devices != RF_PART_ABSENT;
	/* The administrator may be repairing a filesystem that was unmounted after `systemctl
	 * stop`. */
	const bool is_left_alone =
		has_devices && m->is_halted && m->filesystems.state == PART_UP;

	s->is_adopted = s->needs_members = true;
	s->has_ready_file = run_file_exists(s, RF_SERVICE_READY_FILE);
	m->is_ready = s->has_ready_file && has_devices;
	m->is_checking = false;
	machine_on_progress(m, supervisor.now_ms);
	part_adopt(&m->filesystems,
		   m->is_ready || is_left_alone ? RF_PART_WORKING : o->filesystems);
	part_adopt(&m->addresses, m->is_ready ? RF_PART_WORKING : o->addresses);
	m->addresses.is_outdated = true;
	volume_adopt(s->volume, o->devices, o->devices_epoch ?: s->saved->devices_epoch);
}

static void finish_step(struct service *s, struct part *part, const struct task_reply *r)
{
	struct failure f = {.problem = RF_PROBLEM_START,
			    .restart_level = RF_LEVEL_SERVICE,
			    .is_step = true,
			    .is_hopeless = r->result == RF_STEP_FAILED_EVERYWHERE};

	s->change_ms = supervisor.now_ms;
	if (!part_finish(part, (enum rf_step_result)r->result, r->text, supervisor.now_ms))
		return;
	if (part->state == PART_UP) {
		f.problem = RF_PROBLEM_LOST;
		f.restart_level =
			part == &s->m->addresses ? RF_LEVEL_SERVICE : RF_LEVEL_DEVICES;
		part->is_outdated = true;
	}
	snprintf(f.text, sizeof(f.text), "%.319s", r->text);
	machine_on_failure(s->m, &f);
}

static void collect_steps(struct service *s)
{
	struct worker *storage = &s->worker[WORKER_STORAGE];
	const enum task_kind task = worker_collect(storage);

	if (task == TASK_ADOPT && !storage->reply.has_died)
		adopt_service(s, &storage->reply.observation);
	else if (task == TASK_PREPARE)
		s->is_prepared = true;
	else if (task == TASK_START_FILESYSTEMS || task == TASK_STOP_FILESYSTEMS)
		finish_step(s, &s->m->filesystems, &storage->reply);
	else if (task == TASK_LOAD_STAMPS && s->m->is_ready)
		units_start_timers(s);
	if (worker_collect(&s->worker[WORKER_ADDRESSES]))
		finish_step(s, &s->m->addresses, &s->worker[WORKER_ADDRESSES].reply);
}

/* The worker has the members of its fork, so the tasks of the timers need a current one. */
static void submit_stamp_task(struct service *s, struct task_request request)
{
	worker_kill(&s->worker[WORKER_STORAGE]);
	service_submit(s, WORKER_STORAGE, request);
}

/* A step that the machine has begun waits here while the worker does something else. */
static void submit_storage_task(struct service *s)
{
	const struct machine *m = s->m;
	const struct part *p = &m->filesystems;

	if (!worker_is_idle(&s->worker[WORKER_STORAGE]))
		return;
	if (p->state == PART_STARTING || p->is_updating) {
		service_submit(s, WORKER_STORAGE,
			       (struct task_request){.kind = TASK_START_FILESYSTEMS,
						     .has_filesystems = p->is_updating});
	} else if (p->state == PART_STOPPING) {
		service_submit(s, WORKER_STORAGE,
			       (struct task_request){.kind = TASK_STOP_FILESYSTEMS});
	} else if (s->needs_timers && m->is_ready && units_find_idle_timers(s)) {
		submit_stamp_task(s,
				  (struct task_request){.kind = TASK_LOAD_STAMPS,
							.timers = units_find_idle_timers(s)});
		s->needs_timers = false;
	} else if (s->has_new_stamps && m->is_ready && m->has_jobs &&
		   !units_find_idle_timers(s)) {
		submit_stamp_task(s, (struct task_request){.kind = TASK_SAVE_STAMPS});
		s->has_new_stamps = false;
	} else if (!s->is_prepared) {
		service_submit(s, WORKER_STORAGE, (struct task_request){.kind = TASK_PREPARE});
		service_spawn(s, WORKER_ADDRESSES);
	}
	s->needs_timers &= m->is_ready && units_find_idle_timers(s);
}

static uint32_t get_takeover_ms(const struct service *s)
{
	return s->orders.flags & RF_ORDER_HAS_STANDBY ? s->orders.suspect_ms : 0;
}

static void carry_out(struct service *s, const struct machine_actions *a)
{
	struct machine *m = s->m;

	if (a->ends_hold) {
		run_files_end_hold(s);
		supervisor.has_news = true;
	}
	if (m->is_ready != s->has_ready_file && run_files_set_ready(s, m->is_ready))
		s->has_ready_file = m->is_ready;
	units_act(s, a);
	if (a->filesystems || a->addresses)
		s->change_ms = supervisor.now_ms;
	s->needs_timers |= a->starts_jobs;
	submit_storage_task(s);
	if (a->addresses) {
		s->saved->takeover_ms = get_takeover_ms(s);
		service_submit(s, WORKER_ADDRESSES,
			       (struct task_request){.kind = a->addresses == PART_START
								     ? TASK_START_ADDRESSES
								     : TASK_STOP_ADDRESSES,
						     .takeover_ms = s->saved->takeover_ms});
	}
	if (a->starts_check)
		s->check_request_ms = supervisor.now_ms;
	s->move_ms = m->wants_move ? s->move_ms ?: supervisor.now_ms : 0;
	if (a->wake_ms && has_time_come(a->wake_ms))
		supervisor.has_news = true;
	if (m->deadline_ms)
		has_time_come(m->deadline_ms);
}

/* Maintenance mode or a stop may have been requested while no supervisor ran. */
static enum leadership get_confirmed_leadership(const struct service *s)
{
	const struct volume *v = s->volume;

	return v->leadership == LEAD_ACTIVE && s->m->epoch == v->epoch &&
			       s->orders.epoch != v->epoch
		       ? LEAD_UNKNOWN
		       : v->leadership;
}

static void step_machine(struct service *s)
{
	const struct volume *v = s->volume;
	struct machine_input in = {.now_ms = supervisor.now_ms,
				   .service = &s->context.service,
				   .leadership = get_confirmed_leadership(s),
				   .epoch = v->epoch,
				   .orders = &s->orders,
				   .is_held = s->is_held,
				   .has_check = s->has_check,
				   .is_replaced = s->is_replaced,
				   .is_removed = s->is_removed,
				   .has_old_devices = volume_has_old_devices(v),
				   .devices = &v->devices};
	struct machine_actions actions;

	fronts_examine(s);
	units_examine(s, &in.units);
	in.is_package_busy = s->m->is_package_stop && units_is_package_manager_busy(true);
	if (s->orders.epoch == v->epoch && s->saved->takeover_ms != get_takeover_ms(s))
		s->m->addresses.is_outdated = true;
	machine_step(s->m, &in, &actions);
	carry_out(s, &actions);
}

void service_act(struct service *s)
{
	const struct worker *storage = &s->worker[WORKER_STORAGE];

	collect_steps(s);
	if (!s->is_adopted) {
		if (worker_is_idle(storage) &&
		    (!storage->start_ms ||
		     has_time_come(storage->start_ms + ADOPTION_RETRY_MS)))
			service_submit(s, WORKER_STORAGE,
				       (struct task_request){.kind = TASK_ADOPT});
		return;
	}
	s->is_held = run_file_exists(s, RF_SERVICE_HOLD_FILE);
	if (s->is_held && s->volume->leadership == LEAD_ACTIVE)
		has_time_come(supervisor.now_ms + HOLD_POLL_MS);
	background_collect(s);
	step_machine(s);
	background_submit(s);
	fronts_follow_service(s);
}
