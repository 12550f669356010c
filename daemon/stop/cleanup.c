/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Completes the end of an epoch (rule END_CLEAN). The demote hook and the guard's search are
 * repeated until both succeed. A failure becomes the fault `leftover`, which keeps this host
 * from leading.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/hooks/dispatch.h"
#include "daemon/lib/format/timing.h"
#include "daemon/node/fencer_args.h"
#include "state.h"

#define SEARCH_MIN_MS 50u
#define SEARCH_MAX_MS 2000u
#define DEMOTE_MIN_MS 1000u
#define DEMOTE_MAX_MS 16000u
/* A user that disappears within this time, such as udev or a unit that stops, is no fault. */
#define TRANSIENT_NS (1000 * RF_MS_NS)

void rf_epoch_enter(struct rf_volume_stop *s, uint64_t epoch)
{
	struct rf_epoch_record *r = &s->record;

	if (r->epoch == epoch && !r->is_clean)
		return;
	r->epoch = epoch;
	r->cause = RF_CAUSE_NONE;
	r->is_watched = r->is_demoted = r->has_leftover = r->is_clean = false;
	s->done = 0;
	rf_epoch_record_save(s);
}

int rf_epoch_run_hook(const struct rf_volume_stop *s, uint32_t hook, uint32_t timeout_ms)
{
	const struct rf_effect e = {.hook = {.hook = hook,
					     .epoch = s->record.epoch,
					     .prev_epoch = s->prev_epoch,
					     .prev_owner = s->prev_owner,
					     .cause = s->record.cause ?: RF_CAUSE_EXPIRED}};

	return rf_hook_dispatch_leadership(s->daemon, s->volume, &e, timeout_ms);
}

void rf_cleanup_begin(struct rf_volume_stop *s, enum rf_epoch_step step)
{
	s->ended_ns = rf_loop_clock_ns();
	s->is_demoting = s->has_clients = step == RF_EPOCH_STEP_CLOSING;
	s->demote_status = 0;
	s->search_ns = s->demote_ns = s->found_ns = s->search_ms = s->demote_ms = 0;
	*s->found = 0;
	s->done &= ~(RF_GUARD_END_EPOCH | RF_GUARD_FIND_LEFTOVER);
	rf_stop_set_step(s, step);
}

/* Doubles a delay within its limits, and returns the time at which it ends. */
static uint64_t back_off(uint32_t *ms, uint32_t min_ms, uint32_t max_ms)
{
	*ms = MIN(MAX(2 * *ms, min_ms), max_ms);
	return rf_loop_clock_ns() + *ms * RF_MS_NS;
}

void rf_cleanup_on_demoted(struct rf_volume_stop *s, int32_t status)
{
	s->is_demoting = false;
	s->demote_status = status;
	s->demote_ns = back_off(&s->demote_ms, DEMOTE_MIN_MS, DEMOTE_MAX_MS);
	s->search_ns = 0;
	s->done &= ~RF_GUARD_FIND_LEFTOVER;
	s->record.is_demoted = !status;
	rf_epoch_record_save(s);
	rf_stop_wake(s);
}

/*
 * Keeps this node from campaigning (rule END_CLEAN). Its reconcile step would fail, which
 * delays the next campaign.
 */
static void set_unclean(const struct rf_volume_stop *s, bool is_unclean)
{
	if (rf_stop_volume(s)->is_unclean == is_unclean)
		return;
	rf_stop_volume(s)->is_unclean = is_unclean;
	if (s->daemon->stops->ops->on_unclean)
		s->daemon->stops->ops->on_unclean(s->daemon, s->volume);
}

void rf_cleanup_on_search(struct rf_volume_stop *s, const struct rf_guard_reply *r)
{
	snprintf(s->found, sizeof(s->found), "%s", r->error ? r->text : "");
	if (!r->error)
		return;
	s->done &= ~RF_GUARD_FIND_LEFTOVER;
	s->found_ns = s->found_ns ?: rf_loop_clock_ns();
	s->search_ns = back_off(&s->search_ms, SEARCH_MIN_MS, SEARCH_MAX_MS);
	/* The devices of a service disappear just after its release. */
	if (s->search_ms > 2 * SEARCH_MIN_MS)
		set_unclean(s, true);
}

static void set_leftover(struct rf_volume_stop *s, const char *text)
{
	struct volume_state *m = rf_stop_volume(s);
	const bool has_changed = !*text != !*m->leftover;

	snprintf(m->leftover, sizeof(m->leftover), "%s", text);
	s->record.has_leftover = *text;
	if (has_changed || s->record.is_clean)
		rf_epoch_record_save(s);
	set_unclean(s, *text);
}

static void describe_demote_failure(char *text, size_t bytes, int32_t status)
{
	if (status > 0)
		snprintf(text, bytes, " A script of the event demote has exited with %d.",
			 status);
	else if (status)
		snprintf(text, bytes, " The event demote has %s.",
			 status == -ETIME ? "timed out" : "failed to run");
}

/* Programs and hooks that are still stopping become a fault after the stop timeout. */
static void update_leftover(struct rf_volume_stop *s, uint64_t now_ns)
{
	const bool is_waiting = s->step == RF_EPOCH_STEP_CLOSING || s->has_clients;
	const bool is_late = now_ns - s->ended_ns >=
			     s->daemon->config.hooks.stop_ms * RF_MS_NS + TRANSIENT_NS;
	char text[RF_CTL_TROUBLE_BYTES], demote[64] = "";
	const char *what = s->found;

	if (!is_late && !s->demote_status && !s->record.has_leftover &&
	    (is_waiting || !*s->found || now_ns - s->found_ns < TRANSIENT_NS))
		return;
	if (!*what)
		what = s->demote_status ? "its cleanup"
		       : s->is_demoting ? "a script of the event demote"
		       : s->has_clients ? "a program that uses libringfence"
					: "the search for its users";
	describe_demote_failure(demote, sizeof(demote), s->demote_status);
	snprintf(text, sizeof(text),
		 "The end of epoch %" PRIu64
		 " waits for %.150s.%s This host does not lead until "
		 "then. %s",
		 s->record.epoch, what, demote,
		 s->demote_status ? "Correct the script, which runs again by itself."
				  : "Stop or unmount it.");
	set_leftover(s, text);
}

/* A script that ignores a busy mount exits with 0, so a leftover also repeats the hook. */
static void repeat_demote(struct rf_volume_stop *s, uint64_t now_ns)
{
	const bool is_needed = !s->record.is_demoted ||
			       (*s->found && s->record.has_leftover && s->record.epoch);

	if (!is_needed || s->is_demoting || now_ns < s->demote_ns || s->daemon->leaving)
		return;
	s->is_demoting = true;
	if (rf_epoch_run_hook(s, RF_HOOK_DEMOTE, 0))
		rf_cleanup_on_demoted(s, -EIO);
}

static bool is_epoch_clean(const struct rf_volume_stop *s)
{
	return s->step == RF_EPOCH_STEP_CLEANUP && s->record.is_demoted && !s->is_demoting &&
	       !s->has_clients && s->done & RF_GUARD_FIND_LEFTOVER && !s->link.work;
}

/* A thaw writes, and only a fence keeps those writes from the data of the next leader. */
static uint32_t get_thaw_step(const struct rf_volume_stop *s)
{
	return rf_fencer_is_needed(rf_config_of(rf_stop_volume(s))) ? RF_GUARD_THAW : 0;
}

/* A search during the release would delay the next leader, and would find stopping programs. */
static void search_if_due(struct rf_volume_stop *s, uint64_t now_ns)
{
	const bool is_releasing = rf_stop_volume(s)->role == RF_ROLE_CLOSING || s->is_demoting;

	if (now_ns < s->search_ns || (is_releasing && now_ns - s->ended_ns < TRANSIENT_NS))
		return;
	if (s->done & RF_GUARD_FIND_LEFTOVER && !s->has_clients)
		return;
	s->search_ns = now_ns + SEARCH_MAX_MS * RF_MS_NS;
	rf_epoch_guard_request(s, RF_GUARD_END_EPOCH | RF_GUARD_FIND_LEFTOVER |
					  (*s->found ? get_thaw_step(s) : 0));
	if (!s->link.work)
		s->search_ns = 0;
}

/*
 * If the last daemon has died together with its state holder, its programs stop by themselves.
 * The fence admits their data until another node takes over. A node that joins has no new epoch
 * in which that data could land (rule END_CLEAN).
 */
static bool is_saving(const struct rf_volume_stop *s, uint64_t now_ns)
{
	return now_ns < s->save_until_ns && rf_stop_volume(s)->role == RF_ROLE_JOINING &&
	       rf_fencer_is_needed(rf_config_of(rf_stop_volume(s)));
}

uint64_t rf_cleanup_advance(struct rf_volume_stop *s, uint64_t now_ns)
{
	const uint64_t kill_ms = MAX(s->daemon->config.hooks.stop_ms, RF_STOP_MAX_MS);
	const bool was_stopped =
		s->record.stopped_epoch == s->record.epoch && !s->record.has_failed;

	if (is_epoch_clean(s)) {
		s->record.is_clean = true;
		rf_stop_set_step(s, RF_EPOCH_STEP_NONE);
		set_leftover(s, "");
		return now_ns;
	}
	if (s->has_clients && now_ns - s->ended_ns >= kill_ms * RF_MS_NS && !s->is_hurried) {
		s->is_hurried = true;
		s->daemon->stops->ops->kill_clients(s->daemon, s->volume);
		rf_epoch_guard_notify(s, RF_GUARD_KILL);
	}
	if (is_saving(s, now_ns)) {
		if (now_ns >= s->search_ns) {
			s->search_ns = now_ns + RF_GUARD_SAVE_NS;
			rf_epoch_guard_request(s, RF_GUARD_SAVE);
		}
	} else if (!(s->done & RF_GUARD_END_EPOCH)) {
		s->search_ns = 0;
		rf_epoch_guard_request(s, RF_GUARD_END_EPOCH |
						  (was_stopped ? 0 : get_thaw_step(s)));
	} else if (!s->link.work) {
		search_if_due(s, now_ns);
	}
	update_leftover(s, now_ns);
	if (s->step == RF_EPOCH_STEP_CLEANUP)
		repeat_demote(s, now_ns);
	return now_ns + (s->search_ns > now_ns ? MIN(s->search_ns - now_ns, RF_GUARD_CHECK_NS)
					       : RF_GUARD_CHECK_NS);
}
