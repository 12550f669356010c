/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sequences the steps of an orderly stop in the event loop. See sequence.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/control/server.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/service/stop/writeback.h"
#include "daemon/node/fencer_args.h"
#include "sequence.h"

#define STOP_POLL_NS (100 * RF_MS_NS)
/* `ringfence run` and the hook runner get this time to kill a program at its deadline. */
#define KILL_MARGIN_NS (1000 * RF_MS_NS)
/* The stop process is replaced after this silence, which exceeds its timeout for systemd. */
#define STOPPER_SILENCE_NS (20000 * RF_MS_NS)

enum stop_step { STEP_NONE, STEP_BEGIN, STEP_PROGRAMS, STEP_WRITEBACK, STEP_WRITTEN };

struct rf_volume_stop {
	struct daemon *daemon;
	uint32_t volume;
	struct rf_timer timer;
	enum stop_step step;
	uint64_t epoch; /* The epoch of the current or the last stop; 0 = there was none. */
	bool is_planned;
	bool awaits_clients, awaits_hook, awaits_units;
	/* The times at which the clients are killed, and at which the hook is left behind. */
	uint64_t clients_ns, hook_ns;
	uint64_t restart_ns; /* The time at which a silent stop process is replaced. */
	bool has_failed;
	char outcome[RF_CTL_TEXT_BYTES]; /* The failure, a warning, or "". */
	char awaited[RF_CTL_TEXT_BYTES]; /* What the stop process waits for, or "". */
};

#define for_each_in_stop_group(s, m)                                            \
	for (const struct volume_state *m = get_stopping_volume(s)->group.first \
						    ?: get_stopping_volume(s);  \
	     m; m = m->group.next)

static struct volume_state *get_stopping_volume(const struct rf_volume_stop *s)
{
	return &s->daemon->volume_state[s->volume];
}

static struct rf_volume_stop *get_volume_stop(const struct volume_state *m)
{
	const struct daemon *d = m->area_state->daemon;

	return &d->stop[m - d->volume_state];
}

static void advance_stop_soon(struct rf_volume_stop *s)
{
	for_each_in_stop_group (s, m)
		if (get_volume_stop(m)->step)
			rf_loop_set_timer(s->daemon->loop, &get_volume_stop(m)->timer,
					  rf_loop_clock_ns());
}

static void record_outcome(struct rf_volume_stop *s, bool is_failure, const char *text)
{
	if (!*text)
		return;
	rf_log(is_failure ? RF_LOG_ERR : RF_LOG_WARNING, "%s volume=%s epoch=%llu msg=\"%s%s\"",
	       is_failure ? "writeback-failed" : "unclean-stop",
	       rf_config_of(get_stopping_volume(s))->name, (unsigned long long)s->epoch, text,
	       is_failure ? " Data that was not synced may be lost." : "");
	if (!*s->outcome || (is_failure && !s->has_failed))
		snprintf(s->outcome, sizeof(s->outcome), "%s", text);
	s->has_failed |= is_failure;
}

/* A fault of one volume is a fault of its whole group. */
static bool is_planned_stop(const struct rf_volume_stop *s)
{
	for_each_in_stop_group (s, m) {
		struct rf_core_volume v;
		uint32_t cause;

		rf_volume_core_view(m, &v);
		cause = v.role == RF_ROLE_CLOSING ? v.cause : v.stop_cause;
		if (cause && cause != RF_CAUSE_RESIGNED && cause != RF_CAUSE_HANDOVER &&
		    cause != RF_CAUSE_SHUTDOWN)
			return false;
	}
	return true;
}

/* Stores at most RF_DEVICES_MAX paths as an argz(3) vector, and returns its end. */
static char *list_quorum_disks(const struct rf_config *c, char *end)
{
	uint32_t count = 0;

	for (const struct rf_config_area *a = c->area; a < c->area + c->areas; a++)
		for (uint32_t i = 0; i < a->disks && count++ < RF_DEVICES_MAX; i++)
			end = stpcpy(end, a->disk[i]) + 1;
	return end;
}

/* The stop process repeats all of its steps, each of which is idempotent. */
static void start_stop_process(struct rf_volume_stop *s, uint64_t now_ns)
{
	static char devices[RF_DEVICES_MAX * RF_CONFIG_PATH_BYTES];
	const struct volume_state *m = get_stopping_volume(s);
	const struct rf_config_volume *v = rf_config_of(m);
	const uint32_t inflight_ms = m->area_state->area.super.timing.inflight_ms;
	struct rf_stop_order order = {
		.volume = s->volume,
		.epoch = s->epoch,
		.kill_ns = s->is_planned ? 0 : s->clients_ns,
		.stall_ms = MAX(RF_WRITEBACK_STALL_MS, s->is_planned ? inflight_ms : 0),
		.has_units = s->daemon->has_units,
		.uses_server = rf_config_find_fence(v, RF_CAP_USES_SERVER) != NULL};
	char *end = devices;

	strcpy(order.name, v->name);
	for (uint32_t i = 0; rf_fencer_has_cache(v) && i < v->devices; i++)
		end = stpcpy(end, rf_config_device(&s->daemon->config, v, i)) + 1;
	if (order.uses_server)
		end = list_quorum_disks(&s->daemon->config, devices);
	order.devices_bytes = (uint32_t)(end - devices);
	s->step = STEP_PROGRAMS;
	s->awaits_units = true;
	s->restart_ns =
		now_ns + (rf_hooks_send_stop(s->daemon->hooks, RF_STOP_BEGIN, &order, devices)
				  ? STOP_POLL_NS
				  : STOPPER_SILENCE_NS);
}

static void stop_programs(struct rf_volume_stop *s, uint64_t now_ns)
{
	struct daemon *d = s->daemon;
	const struct rf_hooks_config *c = &d->config.hooks;
	uint32_t hook_ms = c->timeout_ms;

	s->is_planned = is_planned_stop(s);
	if (!s->is_planned)
		hook_ms = MIN(hook_ms, c->stop_ms);
	s->clients_ns = now_ns + MAX(c->stop_ms, s->is_planned ? RF_STOP_MAX_MS : 0) * RF_MS_NS;
	/* A promote hook that still runs is killed first. */
	s->hook_ns = now_ns + KILL_MARGIN_NS +
		     (hook_ms + (s->is_planned ? 2ull * c->kill_ms : 0)) * RF_MS_NS;
	s->awaits_clients = true;
	rf_control_request_stop(d->control, s->volume, s->clients_ns);
	rf_hooks_cancel(d->hooks, s->volume, 0);
	s->awaits_hook = !rf_hook_dispatch_pre_demote(d, s->volume, hook_ms);
	start_stop_process(s, now_ns);
}

/* A program that does not stop never prevents the writeback. */
static void abandon_late_programs(struct rf_volume_stop *s, uint64_t now_ns)
{
	if (s->awaits_clients && now_ns >= s->clients_ns + KILL_MARGIN_NS) {
		rf_control_kill_clients(s->daemon->control, s->volume);
		record_outcome(s, false,
			       "A program that uses libringfence did not stop in time.");
		s->awaits_clients = false;
	}
	if (s->awaits_hook && now_ns >= s->hook_ns) {
		record_outcome(s, false, "A script of the event pre-demote timed out.");
		s->awaits_hook = false;
	}
}

static bool has_group_finished_step(const struct rf_volume_stop *s)
{
	for_each_in_stop_group (s, m) {
		const struct rf_volume_stop *o = get_volume_stop(m);

		if (o->step && o->step != STEP_WRITTEN &&
		    (s->step == STEP_WRITTEN || o->step == STEP_BEGIN || o->awaits_clients ||
		     o->awaits_hook || o->awaits_units))
			return false;
	}
	return true;
}

static void report_stop_to_core(const struct rf_volume_stop *s, bool is_done)
{
	const struct volume_state *m = get_stopping_volume(s);

	rf_area_dispatch(
		m->area_state,
		&(struct rf_event){.kind = RF_EV_STOP, .stop = {m->number, s->epoch, is_done}});
}

/* A command names one volume, and must report the failure of any volume that it moves. */
static void share_outcome_with_group(const struct rf_volume_stop *s)
{
	for_each_in_stop_group (s, m) {
		struct rf_volume_stop *o = get_volume_stop(m);

		if (o == s || !o->step || o->has_failed || (*o->outcome && !s->has_failed))
			continue;
		o->has_failed = s->has_failed;
		strcpy(o->outcome, s->outcome);
	}
}

static void on_stop_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_volume_stop *s = t->owner;

	if (s->step == STEP_BEGIN)
		stop_programs(s, now_ns);
	if (!s->step)
		return;
	rf_loop_set_timer(s->daemon->loop, t, now_ns + STOP_POLL_NS);
	if (s->step != STEP_WRITTEN && now_ns >= s->restart_ns)
		start_stop_process(s, now_ns);
	abandon_late_programs(s, now_ns);
	if (!has_group_finished_step(s))
		return;
	if (s->step == STEP_WRITTEN)
		report_stop_to_core(s, true);
	else if (s->step == STEP_PROGRAMS &&
		 !rf_hooks_send_stop(s->daemon->hooks, RF_STOP_WRITE_BACK,
				     &(struct rf_stop_order){.volume = s->volume}, NULL))
		s->step = STEP_WRITEBACK;
}

void rf_stop_start(struct daemon *d, uint32_t volume, uint64_t epoch)
{
	struct rf_volume_stop *s = &d->stop[volume];

	s->step = STEP_BEGIN;
	s->epoch = epoch;
	s->has_failed = false;
	*s->outcome = *s->awaited = 0;
	advance_stop_soon(s);
}

void rf_stop_end(struct daemon *d, uint32_t volume)
{
	struct rf_volume_stop *s = &d->stop[volume];

	if (!s->step)
		return;
	if (s->step != STEP_WRITTEN) {
		record_outcome(s, true,
			       "The leadership ended before the writeback was complete.");
		share_outcome_with_group(s);
	}
	s->step = STEP_NONE;
	rf_hooks_send_stop(d->hooks, RF_STOP_END, &(struct rf_stop_order){.volume = volume},
			   NULL);
	advance_stop_soon(s);
}

/*
 * The caller is a generated unit. It does not wait for the other units here, because one of
 * them may be ordered to stop after it.
 */
uint32_t rf_stop_leave(void *daemon)
{
	struct daemon *d = daemon;
	uint32_t code = RF_EXIT_YES;

	rf_dispatch_to_all_areas(
		d, &(struct rf_event){.kind = RF_EV_ADMIN, .admin.verb = RF_ADMIN_LEAVE});
	for (const struct rf_volume_stop *s = d->stop; s < d->stop + d->config.volumes; s++)
		if (s->step == STEP_BEGIN || (s->step && (s->awaits_hook || s->awaits_clients)))
			code = RF_EXIT_TIMED_OUT;
	return code;
}

void rf_stop_on_clients_stopped(struct daemon *d, uint32_t volume)
{
	d->stop[volume].awaits_clients = false;
	advance_stop_soon(&d->stop[volume]);
}

void rf_stop_on_hook_done(struct daemon *d, uint32_t volume, uint64_t epoch, int32_t status)
{
	struct rf_volume_stop *s = &d->stop[volume];

	/* A restarted daemon cancels the hook of the previous daemon, and runs it again. */
	if (!s->step || !s->awaits_hook || epoch != s->epoch || status == -ECANCELED)
		return;
	s->awaits_hook = false;
	if (status)
		record_outcome(s, false,
			       status == -ETIME
				       ? "A script of the event pre-demote timed out."
				       : "A script of the event pre-demote has failed.");
	advance_stop_soon(s);
}

void rf_stop_on_report(void *daemon, uint32_t volume, uint64_t epoch, enum rf_stop_stage stage,
		       const char *text)
{
	struct daemon *d = daemon;
	struct rf_volume_stop *s = volume < d->config.volumes ? &d->stop[volume] : NULL;

	if (!s || s->step < STEP_PROGRAMS || epoch != s->epoch)
		return;
	if (stage == RF_STOP_EXITED) {
		s->restart_ns = 0;
		return;
	}
	s->restart_ns = rf_loop_clock_ns() + STOPPER_SILENCE_NS;
	snprintf(s->awaited, sizeof(s->awaited), "%s", stage == RF_STOP_WAITING ? text : "");
	if (stage == RF_STOP_UNITS_STOPPED) {
		s->awaits_units = false;
	} else if (stage != RF_STOP_WAITING && s->step == STEP_WRITEBACK) {
		s->step = STEP_WRITTEN;
		record_outcome(s, stage == RF_STOP_FAILED, text);
		share_outcome_with_group(s);
	}
	advance_stop_soon(s);
	report_stop_to_core(s, false);
}

void rf_stop_on_runner_restart(struct daemon *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++)
		d->stop[i].restart_ns = 0;
}

uint32_t rf_stop_get_result(const struct daemon *d, uint32_t volume, uint64_t epoch,
			    char text[RF_CTL_TEXT_BYTES])
{
	const struct rf_volume_stop *s = &d->stop[volume];

	*text = 0;
	if (!epoch || epoch != s->epoch)
		return RF_EXIT_CANNOT_TELL;
	if (!s->step) {
		strcpy(text, s->outcome);
		return s->has_failed ? RF_EXIT_IO : RF_EXIT_YES;
	}
	strcpy(text, *s->awaited         ? s->awaited
		     : s->awaits_hook    ? "the scripts of the event pre-demote"
		     : s->awaits_clients ? "the programs that use libringfence to stop"
					 : "the stop to complete");
	return RF_EXIT_TIMED_OUT;
}

int rf_stop_init(struct daemon *d)
{
	d->stop = calloc(d->config.volumes, sizeof(*d->stop));
	for (uint32_t i = 0; d->stop && i < d->config.volumes; i++)
		d->stop[i] = (struct rf_volume_stop){
			.daemon = d,
			.volume = i,
			.timer = {.fire = on_stop_timer, .owner = &d->stop[i]}};
	return d->stop ? 0 : -ENOMEM;
}
