/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Releases the volumes that an exited daemon led and that no new daemon has taken over. This
 * code runs in the state holder process.
 *
 * It follows the orderly stop of holder_stop.c. Like the daemon, it then blocks writes by
 * closing the gate devices (rule GATE_FIRST), and stops the remaining clients and hooks. If
 * that takes too long, the volume stays marked as in use on the quorum disk, and the other
 * nodes wait for its lease to expire.
 */
#include <inttypes.h>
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

struct teardown {
	struct daemon *daemon;
	struct rf_daemon_checkpoint *checkpoint;
	/*
	 * The time at which the cleanup after the daemon's exit began. The value also serves as
	 * a unique ID for the fence requests that block writes.
	 */
	uint64_t start_ns;
	bool runner_died;
	struct {
		bool must_close, answered, drained, has_active_session;
		/*
		 * `cancelled` is true once the volume's running hooks have exited. `demoted` is
		 * true once its demote hook has finished.
		 */
		bool cancelled, demoted;
	} volume[RF_CONFIG_VOLUMES_MAX];
};

#define for_each_closing(w, i)                                  \
	for (uint32_t i = 0; i < (w)->checkpoint->volumes; i++) \
		if ((w)->volume[i].must_close)

static void send_revoke(struct teardown *w, uint32_t i)
{
	const struct rf_saved_volume *v = &w->checkpoint->volume[i];
	const struct rf_fence_request q = {
		.magic = RF_FENCE_MAGIC,
		.verb = RF_FENCE_REVOKE,
		.id = w->start_ns,
		.epoch = rf_checkpoint_leadership(w->checkpoint, i)->epoch,
		.incarnation = rf_checkpoint_current_core(w->checkpoint, v->area)->incarnation,
		.node = w->checkpoint->node,
		.volume = v->number};

	w->volume[i].drained = !v->enforced;
	if (v->fencer.fd >= 0)
		rf_packet_try_send(v->fencer.fd, &q, sizeof(q));
}

/*
 * Waits for the fencer to confirm that it has blocked the volume's writes. Only this
 * confirmation proves that no write is in flight (rule PROVEN). The wait ends `ms` milliseconds
 * after w->start_ns at the latest.
 */
static void wait_for_drain(struct teardown *w, uint32_t i, uint32_t ms)
{
	int32_t *fd = &w->checkpoint->volume[i].fencer.fd;
	struct rf_fence_reply r;

	while (*fd >= 0 && !w->volume[i].answered &&
	       rf_wait_readable(*fd, w->start_ns + ms * RF_MS_NS)) {
		bool received = rf_packet_receive(*fd, &r, sizeof(r));

		if (received && (r.verb != RF_FENCE_REVOKE || r.id != w->start_ns))
			continue;
		w->volume[i].drained =
			received && (r.result == RF_FENCE_OK || r.result == RF_FENCE_STALE);
		w->volume[i].answered = true;
	}
}

/*
 * Flushes the volume's page cache (rule CACHE_CLOSE). Returns true if no dirty page of the
 * volume remains.
 */
static bool flush_volume_cache(struct teardown *w, uint32_t i, uint32_t ms)
{
	const struct rf_fencer_checkpoint *f = &w->checkpoint->volume[i].fencer;
	const struct rf_fence_request q = {
		.magic = RF_FENCE_MAGIC, .verb = RF_FENCE_FLUSH, .id = w->start_ns};
	uint64_t until_ns = rf_boot_ns() + ms * RF_MS_NS;
	struct rf_fence_reply r;

	if (!rf_fencer_has_cache(&w->daemon->config.volume[i]))
		return true;
	if (f->fd < 0 || rf_packet_try_send(f->fd, &q, sizeof(q)) != 0)
		return false;
	while (rf_wait_readable(f->fd, until_ns) && rf_packet_receive(f->fd, &r, sizeof(r)))
		if (r.verb == RF_FENCE_FLUSH && r.id == q.id)
			return r.result != RF_FENCE_FAILED;
	return false;
}

void rf_teardown_disarm_watchdog(struct rf_restart *r)
{
	rf_watchdog_close(&(struct rf_watchdog){.ops = &rf_watchdog_kernel, .fd = r->watchdog},
			  true);
	r->watchdog = -1;
}

/*
 * Returns true if another node can abort this host's writes to the volume at the storage. The
 * watchdog then need not reset this host to stop them.
 */
static bool can_be_aborted(const struct teardown *w, uint32_t i)
{
	const struct rf_fence own = {
		.kind = rf_fence_kind_from_can(w->checkpoint->volume[i].fencer.hello.can)};

	return rf_fence_evaluate(&own, &(struct rf_fence_evidence){.aborted_by = &own}) ==
	       RF_EXCLUSION_PROVEN;
}

/*
 * Blocks new writes by closing the gate devices, and waits for in-flight writes to complete.
 * The wait is limited to the grace period, so that a hung device does not delay stopping the
 * services. Disarms the watchdog if every volume's writes have completed or can be aborted by
 * another node.
 */
static void close_gates(struct teardown *w)
{
	bool safe = !w->daemon->restart->holder_volume_count;

	for_each_closing (w, i) {
		if (w->checkpoint->hooks >= 0)
			rf_hooks_prepare_demote(
				w->daemon->hooks, i, w->daemon->config.volume[i].name,
				rf_checkpoint_leadership(w->checkpoint, i)->epoch,
				w->daemon->has_units);
		send_revoke(w, i);
	}
	for_each_closing (w, i) {
		wait_for_drain(
			w, i,
			w->daemon->volume_state[i].area_state->area.super.timing.grace_ms);
		safe &= w->volume[i].drained || can_be_aborted(w, i) ||
			w->daemon->config.volume[i].is_pool;
	}
	if (safe)
		rf_teardown_disarm_watchdog(w->daemon->restart);
}

static void end_session(struct teardown *w, struct rf_client_checkpoint *s)
{
	if (!s->begun) {
		close(s->fd);
		s->fd = -1;
		return;
	}
	rf_holder_send_end(w->daemon, s, 0);
}

/*
 * Waits for a client to stop using the volume, then closes its connection. The input is not
 * parsed, because the client can only confirm that it has stopped (QUIET) or disconnect.
 */
static void wait_for_session(struct teardown *w, struct rf_client_checkpoint *s,
			     uint64_t until_ns)
{
	w->volume[s->volume].has_active_session |= !rf_wait_readable(s->fd, until_ns);
	close(s->fd);
}

static void on_teardown_hook_done(void *ctx, uint32_t volume, uint32_t hook, uint64_t epoch,
				  int32_t status)
{
	struct teardown *w = ctx;

	if (w->volume[volume].cancelled)
		rf_stop_on_hook_done(w->daemon, volume, hook, epoch, status);
	w->volume[volume].demoted |= w->volume[volume].cancelled && hook == RF_HOOK_DEMOTE;
}

static void on_teardown_hooks_quiet(void *ctx, uint32_t volume, uint64_t epoch)
{
	/* The request of an orderly stop has no epoch. */
	((struct teardown *)ctx)->volume[volume].cancelled |= epoch != 0;
}

static void on_teardown_runner_exit(void *ctx)
{
	((struct teardown *)ctx)->runner_died = true;
}

static void start_demote_hooks(struct teardown *w, uint32_t i, enum rf_cause cause)
{
	const struct rf_checkpoint_volume *l = rf_checkpoint_leadership(w->checkpoint, i);
	struct rf_effect e = {.hook = {.hook = RF_HOOK_LOST,
				       .epoch = l->epoch,
				       .prev_epoch = l->history.prev_epoch,
				       .prev_owner = l->history.prev_owner,
				       .cause = cause}};
	struct daemon *d = w->daemon;

	w->volume[i].demoted = !l->work_started;
	if (!l->work_started || w->runner_died)
		return;
	rf_hooks_cancel(d->hooks, i, l->epoch);
	if (cause != RF_CAUSE_SHUTDOWN)
		rf_hook_dispatch_leadership(d, i, &e, 0);
	e.hook.hook = RF_HOOK_DEMOTE;
	rf_hook_dispatch_leadership(d, i, &e, 0);
}

static void run_teardown_hooks(struct teardown *w, enum rf_cause cause, uint64_t until_ns)
{
	const struct rf_hooks_ops ops = {.ctx = w,
					 .on_done = on_teardown_hook_done,
					 .on_quiet = on_teardown_hooks_quiet,
					 .on_line = rf_hook_log_output,
					 .on_runner_exit = on_teardown_runner_exit};
	struct daemon *d = w->daemon;

	w->runner_died = w->checkpoint->hooks < 0;
	rf_hooks_redirect(d->hooks, &ops);
	for_each_closing (w, i)
		start_demote_hooks(w, i, cause);
	for_each_closing (w, i)
		while (!w->volume[i].demoted && !w->runner_died && rf_boot_ns() < until_ns &&
		       rf_wait_readable(w->checkpoint->hooks, until_ns))
			rf_hooks_dispatch(d->hooks);
}

static void finish_volume_teardown(struct teardown *w, uint32_t i, enum rf_cause cause)
{
	struct rf_checkpoint_volume *l = rf_checkpoint_leadership(w->checkpoint, i);
	const char *name = w->daemon->config.volume[i].name;
	uint32_t lease_ms = w->daemon->volume_state[i].area_state->area.super.timing.lease_ms;
	int32_t *fencer = &w->checkpoint->volume[i].fencer.fd;

	wait_for_drain(w, i, lease_ms);
	w->volume[i].drained = w->volume[i].drained && flush_volume_cache(w, i, lease_ms);
	if (*fencer >= 0)
		close(*fencer);
	*fencer = -1;
	/* Scripts die with their runner, and the next daemon repeats demote (rule END_CLEAN).
	 */
	l->open = !w->volume[i].drained || !(w->volume[i].demoted || w->runner_died) ||
		  w->volume[i].has_active_session;
	if (l->open)
		rf_log(RF_LOG_ERR,
		       "undrained volume=%s node=%u epoch=%" PRIu64
		       " msg=\"This node failed to stop using the volume after the daemon "
		       "exited. %s. The other nodes must wait for this node's lease to expire "
		       "before they take over.\"",
		       name, w->checkpoint->node, l->epoch,
		       w->volume[i].drained
			       ? "A hook script or a program that uses this node's leadership "
				 "of the volume did not exit before the timeout"
			       : "Writes that the fence's gate device had already accepted did "
				 "not complete and may still reach the volume");
	else
		rf_log(RF_LOG_INFO,
		       "closed volume=%s node=%u epoch=%" PRIu64
		       " cause=%s msg=\"This node has stopped using the volume after the "
		       "daemon exited.\"",
		       name, w->checkpoint->node, l->epoch, rf_cause_name(cause));
}

void rf_teardown(struct daemon *d, const struct rf_handoff_set *taken, enum rf_cause cause)
{
	struct teardown w = {
		.daemon = d, .checkpoint = d->restart->checkpoint, .start_ns = rf_boot_ns()};
	struct rf_client_checkpoint *client = w.checkpoint->control.client;
	uint64_t until_ns = w.start_ns + rf_shutdown_timeout_ms(d) * RF_MS_NS;

	for (uint32_t i = 0; i < w.checkpoint->volumes; i++)
		w.volume[i].must_close = !rf_bit_get(taken->volumes, i) &&
					 rf_checkpoint_leadership(w.checkpoint, i)->open;
	close_gates(&w);
	for_each_closing (&w, i) {
		const struct rf_stop_order order = rf_holder_describe_end(d, i, cause);

		if (rf_checkpoint_leadership(w.checkpoint, i)->work_started)
			rf_stop_end(d, i, &order);
	}
	/* This closes the devices and thaws. The next daemon completes the cleanup. */
	rf_stop_serve(d);
	for (uint32_t i = 0; i < RF_CONTROL_SLOTS; i++)
		if (client[i].fd >= 0)
			end_session(&w, &client[i]);
	run_teardown_hooks(&w, cause, until_ns);
	for (uint32_t i = 0; i < RF_CONTROL_SLOTS; i++)
		if (client[i].fd >= 0)
			wait_for_session(&w, &client[i], until_ns);
	for_each_closing (&w, i)
		finish_volume_teardown(&w, i, cause);
	rf_stop_close(d);
}
