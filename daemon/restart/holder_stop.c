/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the orderly stop (daemon/stop) in the state holder, for the leaderships that no daemon
 * resumes (rule HOLDER_STOPS). Nothing renews their leases, so the stop has a deadline.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "checkpoint.h"
#include "daemon/hooks/client.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/stop/stop.h"

#define POLL_MS 10

static struct {
	int guards; /* Is readable when a guard has sent a packet. */
	bool is_due;
	struct holder_stop {
		bool is_running, awaits_clients;
		uint64_t hurry_ns, until_ns;
	} volume[RF_CONFIG_VOLUMES_MAX];
} holder;

/* The sessions of guards are ended later, together with the gate. */
#define for_each_program(d, number, k)                                                  \
	for (struct rf_client_checkpoint *k = (d)->restart->checkpoint->control.client; \
	     k < (d)->restart->checkpoint->control.client + RF_CONTROL_SLOTS; k++)      \
		if (k->fd >= 0 && k->begun && !k->is_guard && k->volume == (int32_t)(number))

void rf_holder_send_end(const struct daemon *d, const struct rf_client_checkpoint *k,
			uint64_t deadline_ns)
{
	struct rf_ctl_event e = {.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_EVENT},
				 .event = RF_CTL_EV_END,
				 .role = deadline_ns ? RF_ROLE_ACTIVE : RF_ROLE_CLOSING,
				 .node = d->restart->checkpoint->node,
				 .epoch = k->epoch,
				 .deadline_ns = deadline_ns,
				 .unix_ns = rf_unix_ns()};

	snprintf(e.volume, sizeof(e.volume), "%s", d->config.volume[k->volume].name);
	rf_packet_try_send(k->fd, &e, sizeof(e));
}

static void wake_holder(struct daemon *)
{
	holder.is_due = true;
}

static void stop_saved_clients(struct daemon *d, uint32_t volume, uint64_t deadline_ns)
{
	holder.volume[volume].awaits_clients = true;
	for_each_program(d, volume, k)
		rf_holder_send_end(d, k, MIN(deadline_ns, holder.volume[volume].hurry_ns));
}

/* The daemon has made each client's process the owner of its connection. */
static void kill_saved_clients(struct daemon *d, uint32_t volume)
{
	for_each_program(d, volume, k)
	{
		const pid_t pid = fcntl(k->fd, F_GETOWN);

		if (pid > 1)
			kill(pid, SIGKILL);
	}
}

static void on_holder_progress(struct daemon *, uint32_t volume, uint64_t, bool is_done)
{
	holder.volume[volume].is_running &= !is_done;
}

static void on_holder_hook_done(void *daemon, uint32_t volume, uint32_t hook, uint64_t epoch,
				int32_t status)
{
	rf_stop_on_hook_done(daemon, volume, hook, epoch, status);
}

static void ignore_quiet_hooks(void *, uint32_t, uint64_t)
{
}

static void on_holder_runner_exit(void *daemon)
{
	struct daemon *d = daemon;
	struct rf_daemon_checkpoint *k = d->restart->checkpoint;

	k->hooks = -1;
	for (uint32_t i = 0; i < k->volumes; i++)
		rf_stop_on_hook_done(d, i, RF_HOOK_EVENT_PRE_DEMOTE,
				     rf_checkpoint_leadership(k, i)->epoch, -EPIPE);
}

/* A client can only confirm that it has stopped, or disconnect. */
static void close_stopped_clients(struct daemon *d, uint32_t volume)
{
	bool has_client = false;

	for_each_program(d, volume, k)
	{
		if (poll(&(struct pollfd){.fd = k->fd, .events = POLLIN}, 1, 0) <= 0) {
			has_client = true;
			continue;
		}
		close(k->fd);
		k->fd = -1;
	}
	holder.volume[volume].awaits_clients = has_client;
	if (!has_client)
		rf_stop_on_clients_stopped(d, volume);
}

/* A fence at the storage admits the writeback until another node has taken over. */
static uint64_t get_stop_deadline_ns(const struct daemon *d, uint32_t volume, uint64_t now_ns)
{
	const struct rf_daemon_checkpoint *k = d->restart->checkpoint;
	const uint64_t lease_ns = rf_checkpoint_leadership(k, volume)->deadline_ns;
	const struct rf_timing *t = &d->volume_state[volume].area_state->area.super.timing;

	if (rf_fence_ends_writes_at_expiry(
		    rf_fence_kind_from_can(k->volume[volume].fencer.hello.can)))
		return lease_ns;
	return MAX(lease_ns, now_ns + rf_timing_stop_reserve_ns(t));
}

bool rf_holder_can_stop(const struct daemon *d, uint32_t volume)
{
	const struct rf_checkpoint_volume *l =
		rf_checkpoint_leadership(d->restart->checkpoint, volume);
	const uint64_t now_ns = rf_boot_ns();

	return l->open && l->work_started && (l->active || !l->cause) &&
	       get_stop_deadline_ns(d, volume, now_ns) > now_ns;
}

struct rf_stop_order rf_holder_describe_end(const struct daemon *d, uint32_t volume,
					    enum rf_cause cause)
{
	const struct rf_checkpoint_volume *l =
		rf_checkpoint_leadership(d->restart->checkpoint, volume);

	return (struct rf_stop_order){.epoch = l->epoch,
				      .prev_epoch = l->history.prev_epoch,
				      .prev_owner = l->history.prev_owner,
				      .cause = cause,
				      .is_planned = cause == RF_CAUSE_SHUTDOWN,
				      .runs_hooks = d->restart->checkpoint->hooks >= 0};
}

static void start_holder_stop(struct daemon *d, uint32_t volume, enum rf_cause cause)
{
	const struct rf_timing *t = &d->volume_state[volume].area_state->area.super.timing;
	const struct rf_stop_order order = rf_holder_describe_end(d, volume, cause);
	const uint64_t now_ns = rf_boot_ns(),
		       until_ns = get_stop_deadline_ns(d, volume, now_ns);

	holder.volume[volume] = (struct holder_stop){
		.is_running = true,
		.until_ns = until_ns,
		.hurry_ns = until_ns - MIN(rf_timing_stop_reserve_ns(t),
					   until_ns - MIN(now_ns, until_ns)) /
					       2};
	rf_stop_start(d, volume, &order);
}

/* Returns false when no stop is left. */
static bool advance_holder_stops(struct daemon *d)
{
	bool has_stop = false;

	holder.is_due = false;
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct holder_stop *s = &holder.volume[i];

		s->is_running &= rf_boot_ns() < s->until_ns;
		if (s->is_running && s->awaits_clients)
			close_stopped_clients(d, i);
		if (s->is_running && rf_boot_ns() >= s->hurry_ns)
			rf_stop_hurry(d, i);
	}
	rf_stop_serve(d);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		has_stop |= holder.volume[i].is_running;
	return has_stop;
}

void rf_holder_stop(struct daemon *d, const struct rf_handoff_set *taken, enum rf_cause cause)
{
	static const struct rf_stop_ops ops = {.wake = wake_holder,
					       .stop_clients = stop_saved_clients,
					       .kill_clients = kill_saved_clients,
					       .on_progress = on_holder_progress};
	struct rf_daemon_checkpoint *k = d->restart->checkpoint;

	holder.guards = rf_stop_open(d, &ops);
	rf_hooks_redirect(d->hooks,
			  &(struct rf_hooks_ops){.ctx = d,
						 .on_done = on_holder_hook_done,
						 .on_quiet = ignore_quiet_hooks,
						 .on_line = rf_hook_log_output,
						 .on_runner_exit = on_holder_runner_exit});
	for (uint32_t a = 0; a < d->areas; a++)
		rf_groups_link(d->area_state[a]);
	for (uint32_t i = 0; i < k->volumes; i++) {
		d->volume_state[i].sequence = k->volume[i].sequence;
		if (!rf_bit_get(taken->volumes, i) && rf_holder_can_stop(d, i))
			start_holder_stop(d, i, cause);
	}
	while (advance_holder_stops(d)) {
		struct pollfd fds[] = {{.fd = k->hooks, .events = POLLIN},
				       {.fd = holder.guards, .events = POLLIN}};

		rf_holder_show_life();
		if (poll(fds, 2, holder.is_due ? 0 : POLL_MS) > 0 && fds[0].revents)
			rf_hooks_dispatch(d->hooks);
	}
}
