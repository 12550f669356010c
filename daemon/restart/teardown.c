/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The stand-in ends the leaderships that no daemon has taken, in the order in which a daemon
 * would: the gates (rule GATE_FIRST), then sessions and hooks. What does not end in time stays
 * open in the slot, and the others wait for its lease.
 */
#include <inttypes.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/fence_verdict.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/timing.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/hooks/client.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/fencer_args.h"
#include "daemon/watchdog/device.h"
#include "checkpoint.h"

struct wind_up {
	struct daemon *daemon;
	struct rf_kept *kept;
	uint64_t began_ns; /* the id of its requests, too: no earlier one has it */
	bool runner_died;
	struct {
		bool ends, answered, drained, at_work;
		bool cancelled, demoted; /* by the hook runner */
	} volume[RF_CONFIG_VOLUMES_MAX];
};

#define each_ending(w, i)                                 \
	for (uint32_t i = 0; i < (w)->kept->volumes; i++) \
		if ((w)->volume[i].ends)

/* ---- gates ---- */

static void shut(struct wind_up *w, uint32_t i)
{
	const struct rf_kept_volume *v = &w->kept->volume[i];
	const struct rf_fence_request q = {.magic = RF_FENCE_MAGIC,
					   .verb = RF_FENCE_REVOKE,
					   .id = w->began_ns,
					   .epoch = rf_kept_leadership(w->kept, i)->epoch,
					   .incarnation =
						   rf_kept_life(w->kept, v->area)->incarnation,
					   .node = w->kept->node,
					   .volume = v->number};

	w->volume[i].drained = !v->enforced;
	if (v->fencer.fd >= 0)
		rf_packet_try_send(v->fencer.fd, &q, sizeof(q));
}

/* Rule PROVEN: only its answer counts. */
static void await_drain(struct wind_up *w, uint32_t i, uint32_t ms)
{
	int32_t *fd = &w->kept->volume[i].fencer.fd;
	struct rf_fence_reply r;

	while (*fd >= 0 && !w->volume[i].answered &&
	       rf_readable_by(*fd, w->began_ns + ms * RF_MS_NS)) {
		bool lives = rf_packet_receive(*fd, &r, sizeof(r));

		if (lives && (r.verb != RF_FENCE_REVOKE || r.id != w->began_ns))
			continue;
		w->volume[i].drained =
			lives && (r.result == RF_FENCE_OK || r.result == RF_FENCE_STALE);
		w->volume[i].answered = true;
	}
}

/* Rule CACHE_CLOSE. Returns true if the page cache holds no dirty page of the volume. */
static bool flush_cache(struct wind_up *w, uint32_t i, uint32_t ms)
{
	const struct rf_fencer_kept *f = &w->kept->volume[i].fencer;
	const struct rf_fence_request q = {
		.magic = RF_FENCE_MAGIC, .verb = RF_FENCE_FLUSH, .id = w->began_ns};
	uint64_t until_ns = rf_boot_ns() + ms * RF_MS_NS;
	struct rf_fence_reply r;

	if (!rf_fencer_has_cache(&w->daemon->config.volume[i]) || !rf_fencer_kept_can_flush(f))
		return true;
	if (f->fd < 0 || rf_packet_try_send(f->fd, &q, sizeof(q)) != 0)
		return false;
	while (rf_readable_by(f->fd, until_ns) && rf_packet_receive(f->fd, &r, sizeof(r)))
		if (r.verb == RF_FENCE_FLUSH && r.id == q.id)
			return r.result != RF_FENCE_FAILED;
	return false;
}

void rf_wind_up_watchdog(struct rf_restart *r)
{
	rf_watchdog_close(&(struct rf_watchdog){.ops = &rf_watchdog_kernel, .fd = r->watchdog},
			  true);
	r->watchdog = -1;
}

/* Return true if a peer with the same fence can stop this host's writes without a reset. */
static bool can_be_aborted(const struct wind_up *w, uint32_t i)
{
	const struct rf_fence own = {
		.kind = rf_fence_kind_from_can(w->kept->volume[i].fencer.hello.can)};

	return rf_fence_judge(&own, &(struct rf_fence_evidence){.aborted_by = &own}) ==
	       RF_EXCLUSION_PROVEN;
}

/* A device that is stuck must not keep the work under it alive: no longer than the grace. */
static void shut_gates(struct wind_up *w)
{
	bool safe = !w->daemon->restart->left_behind;

	each_ending (w, i)
		shut(w, i);
	each_ending (w, i) {
		await_drain(w, i, w->daemon->managed[i].member->area.super.timing.grace_ms);
		safe &= w->volume[i].drained || can_be_aborted(w, i);
	}
	if (safe)
		rf_wind_up_watchdog(w->daemon->restart);
}

/* ---- sessions ---- */

static void end_session(struct wind_up *w, struct rf_control_seat *s)
{
	struct rf_ctl_event e = {.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_EVENT},
				 .event = RF_CTL_EV_END,
				 .role = RF_ROLE_CLOSING,
				 .node = w->kept->node,
				 .epoch = s->epoch,
				 .unix_ns = rf_unix_ns()};

	if (!s->begun) {
		close(s->fd);
		s->fd = -1;
		return;
	}
	snprintf(e.volume, sizeof(e.volume), "%s", w->daemon->config.volume[s->volume].name);
	rf_packet_try_send(s->fd, &e, sizeof(e));
}

/* All that a session can say is QUIET, and closing says the same. */
static void await_session(struct wind_up *w, struct rf_control_seat *s, uint64_t until_ns)
{
	w->volume[s->volume].at_work |= !rf_readable_by(s->fd, until_ns);
	close(s->fd);
}

/* ---- hooks ---- */

static void hook_done(void *world, uint32_t volume, uint32_t hook, uint64_t epoch,
		      int32_t status)
{
	struct wind_up *w = world;

	(void)epoch;
	(void)status;
	w->volume[volume].demoted |= w->volume[volume].cancelled && hook == RF_HOOK_DEMOTE;
}

static void hooks_quiet(void *world, uint32_t volume, uint64_t epoch)
{
	(void)epoch;
	((struct wind_up *)world)->volume[volume].cancelled = true;
}

static void hooks_died(void *world)
{
	((struct wind_up *)world)->runner_died = true;
}

static void demote(struct wind_up *w, uint32_t i, enum rf_cause cause)
{
	const struct rf_life_volume *l = rf_kept_leadership(w->kept, i);
	struct rf_effect e = {.hook = {.hook = RF_HOOK_LOST,
				       .epoch = l->epoch,
				       .prev_epoch = l->history.prev_epoch,
				       .prev_owner = l->history.prev_owner,
				       .cause = cause}};
	struct daemon *d = w->daemon;

	w->volume[i].demoted = !l->worked;
	if (!l->worked || w->runner_died)
		return;
	d->managed[i].sequence = w->kept->volume[i].sequence;
	rf_hooks_cancel(d->hooks, i, l->epoch);
	if (cause != RF_CAUSE_SHUTDOWN)
		rf_hook_event_leadership(d, i, &e);
	e.hook.hook = RF_HOOK_DEMOTE;
	rf_hook_event_leadership(d, i, &e);
}

static void run_hooks(struct wind_up *w, enum rf_cause cause, uint64_t until_ns)
{
	const struct rf_hooks_ops ops = {.world = w,
					 .done = hook_done,
					 .quiet = hooks_quiet,
					 .line = rf_hook_event_line,
					 .died = hooks_died};
	struct daemon *d = w->daemon;

	w->runner_died = w->kept->hooks < 0;
	rf_hooks_redirect(d->hooks, &ops);
	each_ending (w, i)
		demote(w, i, cause);
	each_ending (w, i)
		while (!w->volume[i].demoted && !w->runner_died && rf_boot_ns() < until_ns &&
		       rf_readable_by(w->kept->hooks, until_ns))
			rf_hooks_ready(d->hooks);
}

/* ---- all of it ---- */

static void judge(struct wind_up *w, uint32_t i, enum rf_cause cause)
{
	struct rf_life_volume *l = rf_kept_leadership(w->kept, i);
	const char *name = w->daemon->config.volume[i].name;
	uint32_t lease_ms = w->daemon->managed[i].member->area.super.timing.lease_ms;
	int32_t *fencer = &w->kept->volume[i].fencer.fd;

	await_drain(w, i, lease_ms);
	w->volume[i].drained = w->volume[i].drained && flush_cache(w, i, lease_ms);
	if (*fencer >= 0)
		close(*fencer);
	*fencer = -1;
	l->open = !w->volume[i].drained || !w->volume[i].demoted || w->volume[i].at_work;
	if (l->open)
		rf_log(RF_LOG_ERR,
		       "undrained volume=%s node=%u epoch=%" PRIu64
		       " msg=\"%s: slot stays open, "
		       "peers wait for the lease\"",
		       name, w->kept->node, l->epoch,
		       w->volume[i].drained ? "a hook or a session did not end"
					    : "gate did not drain");
	else
		rf_log(RF_LOG_INFO, "closed volume=%s node=%u epoch=%" PRIu64 " cause=%s", name,
		       w->kept->node, l->epoch, rf_cause_word(cause));
}

void rf_wind_up(struct daemon *d, const struct rf_taken *taken, enum rf_cause cause)
{
	struct wind_up w = {.daemon = d, .kept = d->restart->kept, .began_ns = rf_boot_ns()};
	struct rf_control_seat *seat = w.kept->control.seat;
	uint64_t until_ns = w.began_ns + rf_members_leave_ms(d) * RF_MS_NS;

	for (uint32_t i = 0; i < w.kept->volumes; i++)
		w.volume[i].ends =
			!rf_bit_get(taken->volumes, i) && rf_kept_leadership(w.kept, i)->open;
	shut_gates(&w);
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		if (seat[i].fd >= 0)
			end_session(&w, &seat[i]);
	run_hooks(&w, cause, until_ns);
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		if (seat[i].fd >= 0)
			await_session(&w, &seat[i], until_ns);
	each_ending (&w, i)
		judge(&w, i, cause);
}
