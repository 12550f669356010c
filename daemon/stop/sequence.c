/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sequences the steps of an orderly stop, and keeps its result. See stop.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/hooks/client.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "state.h"

/* `ringfence run` and the hook runner get this time to kill a program at its deadline. */
#define KILL_MARGIN_NS (1000 * RF_MS_NS)
/* The programs are notified after this time, even if the guard is not ready. */
#define PREPARE_NS (2000 * RF_MS_NS)
/* A backup may freeze a filesystem after the stop has begun. */
#define THAW_INTERVAL_NS (2000 * RF_MS_NS)
#define INCOMPLETE_TEXT "The leadership ended before the writeback was complete."

#define for_each_in_stop_group(s, o)                                                        \
	for (struct volume_state *m_ = rf_stop_volume(s)->group.first ?: rf_stop_volume(s); \
	     m_; m_ = m_->group.next)                                                       \
		for (struct rf_volume_stop *o = get_volume_stop(m_); o; o = nullptr)

static struct rf_volume_stop *get_volume_stop(const struct volume_state *m)
{
	const struct daemon *d = m->area_state->daemon;

	return &d->stops->volume[m - d->volume_state];
}

/* The first failure replaces any warning. */
static void keep_outcome(struct rf_volume_stop *s, bool is_failure, const char *text)
{
	struct rf_epoch_record *r = &s->record;

	if (!*text || r->has_failed || (*r->outcome && !is_failure))
		return;
	snprintf(r->outcome, sizeof(r->outcome), "%s", text);
	r->has_failed = is_failure;
	rf_epoch_record_save(s);
}

/* A command names one volume, and must report the failure of any volume that it moves. */
static void record_outcome(struct rf_volume_stop *s, bool is_failure, const char *text)
{
	if (!*text)
		return;
	rf_log(is_failure ? RF_LOG_ERR : RF_LOG_WARNING, "%s volume=%s epoch=%llu msg=\"%s%s\"",
	       is_failure ? "writeback-failed" : "unclean-stop",
	       rf_config_of(rf_stop_volume(s))->name, (unsigned long long)s->record.epoch, text,
	       is_failure ? " Data that was not synced may be lost." : "");
	for_each_in_stop_group (s, o)
		if (rf_stop_is_orderly(o))
			keep_outcome(o, is_failure, text);
}

static void enter_epoch(struct rf_volume_stop *s, const struct rf_stop_order *order)
{
	rf_epoch_enter(s, order->epoch);
	s->record.cause = order->cause;
	s->prev_epoch = order->prev_epoch;
	s->prev_owner = order->prev_owner;
	s->reconcile.hook.epoch = 0;
	s->is_hurried = false;
}

void rf_stop_start(struct daemon *d, uint32_t volume, const struct rf_stop_order *order)
{
	struct rf_volume_stop *s = &d->stops->volume[volume];

	enter_epoch(s, order);
	/* A stop that an earlier daemon has begun keeps its outcome so far. */
	if (s->record.stopped_epoch != order->epoch) {
		s->record.stopped_epoch = order->epoch;
		s->record.has_failed = s->record.is_stop_complete = false;
		*s->record.outcome = 0;
	}
	rf_epoch_record_save(s);
	s->is_planned = order->is_planned;
	s->runs_hooks = order->runs_hooks;
	s->awaits_clients = s->awaits_hook = false;
	*s->awaited = 0;
	rf_stop_set_step(s, RF_EPOCH_STEP_PREPARE);
}

static void stop_programs(struct rf_volume_stop *s, uint64_t now_ns)
{
	struct daemon *d = s->daemon;
	const struct rf_hooks_config *c = &d->config.hooks;
	uint32_t hook_ms = c->timeout_ms;

	for_each_in_stop_group (s, o)
		s->is_planned &= !rf_stop_is_orderly(o) || o->is_planned;
	if (!s->is_planned)
		hook_ms = MIN(hook_ms, c->stop_ms);
	s->clients_ns = now_ns + MAX(c->stop_ms, s->is_planned ? RF_STOP_MAX_MS : 0) * RF_MS_NS;
	/* A promote hook that still runs is killed first. */
	s->hook_ns = now_ns + KILL_MARGIN_NS +
		     (hook_ms + (s->is_planned ? 2ull * c->kill_ms : 0)) * RF_MS_NS;
	s->awaits_clients = true;
	s->thaw_ns = now_ns + THAW_INTERVAL_NS;
	rf_stop_set_step(s, RF_EPOCH_STEP_PROGRAMS);
	d->stops->ops->stop_clients(d, s->volume, s->clients_ns);
	if (!s->runs_hooks)
		return;
	rf_hooks_cancel(d->hooks, s->volume, 0);
	s->awaits_hook = !rf_epoch_run_hook(s, RF_HOOK_EVENT_PRE_DEMOTE, hook_ms);
}

void rf_stop_hurry(struct daemon *d, uint32_t volume)
{
	struct rf_volume_stop *s = &d->stops->volume[volume];

	if (s->step == RF_EPOCH_STEP_PREPARE)
		stop_programs(s, rf_loop_clock_ns());
	if (s->step != RF_EPOCH_STEP_PROGRAMS || s->is_hurried)
		return;
	if (s->awaits_clients || s->awaits_hook)
		record_outcome(s, false,
			       "A program or a script was killed, because the lease was about "
			       "to end.");
	s->is_hurried = true;
	s->clients_ns = MIN(s->clients_ns, rf_loop_clock_ns());
	s->awaits_hook = false;
	rf_epoch_guard_notify(s, RF_GUARD_KILL);
	rf_stop_wake(s);
}

/* `ringfence run` gets a moment to report the end of its command with its own exit status. */
static uint64_t get_client_limit_ns(const struct rf_volume_stop *s)
{
	const uint64_t hurried_ns = rf_timing_stop_reserve_ns(rf_stop_timing(s)) / 8;

	return s->clients_ns +
	       (s->is_hurried ? MIN(hurried_ns, KILL_MARGIN_NS) : KILL_MARGIN_NS);
}

/* A program that does not stop never prevents the writeback. */
static void abandon_late_programs(struct rf_volume_stop *s, uint64_t now_ns)
{
	if (s->awaits_hook && now_ns >= s->hook_ns) {
		record_outcome(s, false, "A script of the event pre-demote timed out.");
		s->awaits_hook = false;
	}
	if (!s->awaits_clients || s->awaits_hook || now_ns < get_client_limit_ns(s))
		return;
	record_outcome(s, false, "A program that uses libringfence did not stop in time.");
	s->daemon->stops->ops->kill_clients(s->daemon, s->volume);
	s->awaits_clients = false;
	rf_epoch_guard_notify(s, RF_GUARD_KILL);
}

static bool has_group_finished_step(const struct rf_volume_stop *s)
{
	for_each_in_stop_group (s, o) {
		const bool has_programs = o->step == RF_EPOCH_STEP_PREPARE ||
					  (o->step == RF_EPOCH_STEP_PROGRAMS &&
					   (o->awaits_clients || o->awaits_hook ||
					    !(o->done & RF_GUARD_STOP_UNITS)));

		if (rf_stop_is_orderly(o) && o->step != RF_EPOCH_STEP_WRITTEN &&
		    (s->step == RF_EPOCH_STEP_WRITTEN || has_programs))
			return false;
	}
	return true;
}

/* Returns the first step that is due, and that the connected guard has not completed. */
static uint32_t find_guard_steps(const struct rf_volume_stop *s)
{
	if (s->step == RF_EPOCH_STEP_WRITTEN)
		return 0;
	if (!(s->done & RF_GUARD_PREPARE_STOP))
		return RF_GUARD_THAW | RF_GUARD_PREPARE_STOP;
	if (s->step >= RF_EPOCH_STEP_PROGRAMS && !(s->done & RF_GUARD_STOP_UNITS))
		return RF_GUARD_STOP_UNITS;
	return s->step == RF_EPOCH_STEP_WRITEBACK ? RF_GUARD_WRITE_BACK : 0;
}

/* After a fault, the preparation must leave the programs most of their time. */
static uint64_t get_prepare_limit_ns(const struct rf_volume_stop *s)
{
	const uint64_t share_ns = rf_timing_stop_reserve_ns(rf_stop_timing(s)) / 8;

	return s->step_ns + (s->is_planned ? PREPARE_NS : MIN(PREPARE_NS, share_ns));
}

uint64_t rf_sequence_advance(struct rf_volume_stop *s, uint64_t now_ns)
{
	uint64_t limit_ns;

	if (s->step == RF_EPOCH_STEP_PREPARE &&
	    (s->done & RF_GUARD_PREPARE_STOP || now_ns >= get_prepare_limit_ns(s)))
		stop_programs(s, now_ns);
	if (s->step == RF_EPOCH_STEP_PROGRAMS && now_ns >= s->thaw_ns) {
		s->thaw_ns = now_ns + THAW_INTERVAL_NS;
		rf_epoch_guard_notify(s, RF_GUARD_THAW);
	}
	abandon_late_programs(s, now_ns);
	if (s->step == RF_EPOCH_STEP_PROGRAMS && has_group_finished_step(s))
		rf_stop_set_step(s, RF_EPOCH_STEP_WRITEBACK);
	/* While the guard has work, only its reports count. Each other wait has its own limit.
	 */
	if (find_guard_steps(s))
		rf_epoch_guard_request(s, find_guard_steps(s));
	else
		s->daemon->stops->ops->on_progress(s->daemon, s->volume, s->record.epoch,
						   s->step == RF_EPOCH_STEP_WRITTEN &&
							   has_group_finished_step(s));
	limit_ns = s->step == RF_EPOCH_STEP_PREPARE ? get_prepare_limit_ns(s)
		   : s->awaits_clients              ? get_client_limit_ns(s)
						    : 0;
	return MIN(limit_ns > now_ns ? limit_ns : UINT64_MAX, now_ns + RF_GUARD_CHECK_NS);
}

void rf_sequence_on_guard(struct rf_volume_stop *s, const struct rf_guard_reply *r,
			  uint32_t work)
{
	snprintf(s->awaited, sizeof(s->awaited), "%s", work ? "" : r->text);
	if (work & RF_GUARD_WRITE_BACK) {
		record_outcome(s, r->error, r->text);
		/* A guard that repeats this stop has no further write to confirm. */
		s->record.is_watched = false;
		s->record.is_stop_complete = true;
		rf_epoch_record_save(s);
		rf_stop_set_step(s, RF_EPOCH_STEP_WRITTEN);
	}
	s->daemon->stops->ops->on_progress(s->daemon, s->volume, s->record.epoch, false);
}

/* A restarted daemon cancels the hook of the previous daemon, and runs it again. */
void rf_sequence_on_pre_demote(struct rf_volume_stop *s, int32_t status)
{
	if (!s->awaits_hook || status == -ECANCELED)
		return;
	s->awaits_hook = false;
	if (status)
		record_outcome(s, false,
			       status == -ETIME
				       ? "A script of the event pre-demote timed out."
				       : "A script of the event pre-demote has failed.");
	rf_stop_wake(s);
}

void rf_stop_end(struct daemon *d, uint32_t volume, const struct rf_stop_order *order)
{
	struct rf_volume_stop *s = &d->stops->volume[volume];

	if (rf_stop_is_orderly(s) && !s->record.is_stop_complete)
		record_outcome(s, true, INCOMPLETE_TEXT);
	if (rf_stop_is_orderly(s) && s->link.work)
		rf_epoch_guard_abort(s);
	s->awaits_clients = s->awaits_hook = false;
	enter_epoch(s, order);
	rf_epoch_record_save(s);
	rf_cleanup_begin(s, RF_EPOCH_STEP_CLOSING);
}

uint32_t rf_stop_get_result(const struct daemon *d, uint32_t volume, uint64_t epoch,
			    char text[RF_CTL_TEXT_BYTES])
{
	const struct rf_volume_stop *s = &d->stops->volume[volume];
	const struct rf_epoch_record *r = &s->record;

	*text = 0;
	if (s->is_foreign && epoch == r->epoch) {
		strcpy(text, "the state holder to end the leadership");
		return RF_EXIT_TIMED_OUT;
	}
	if (!epoch || epoch != r->stopped_epoch)
		return RF_EXIT_CANNOT_TELL;
	if (!rf_stop_is_orderly(s)) {
		strcpy(text,
		       r->is_stop_complete || r->has_failed ? r->outcome : INCOMPLETE_TEXT);
		return r->has_failed || !r->is_stop_complete ? RF_EXIT_IO : RF_EXIT_YES;
	}
	strcpy(text, *s->awaited         ? s->awaited
		     : s->awaits_hook    ? "the scripts of the event pre-demote"
		     : s->awaits_clients ? "the programs that use libringfence to stop"
					 : "the stop to complete");
	return RF_EXIT_TIMED_OUT;
}
