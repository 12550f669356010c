/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pauses or kills a host or its fencer before or after a command, while other hosts take over.
 * That happens at random, or at the one boundary of a run that a sweep has selected.
 */
#include "world.h"

/* A command is interrupted this many times less often if it only reads or is out of focus. */
#define RARE_DIVISOR 32u

struct sweep sweep;

void pause_host(struct host *h, uint64_t us)
{
	trace("host %u: is paused for %lu ms", h->number + 1, (unsigned long)(us / MS));
	if (h->frozen_until < now + us)
		h->frozen_until = now + us;
}

void pause_fencer(struct host *h, uint64_t us)
{
	trace("host %u: its fencer is paused for %lu ms", h->number + 1,
	      (unsigned long)(us / MS));
	if (h->paused_until < now + us)
		h->paused_until = now + us;
}

/* A reboot outlasts the commands and the writes of the host (assumption A8). */
static void power_on(void *host, uint64_t arg)
{
	struct host *h = host;

	if (!h->is_off || h->is_unplugged)
		return;
	if (now < h->boots_after) {
		schedule_event(h->boots_after - now, power_on, h, arg);
		return;
	}
	for (unsigned i = 0; i < WRITES_MAX; i++)
		if (lun.write[i].used && lun.nexus[lun.write[i].nexus].host == h->number) {
			schedule_event(lun.write[i].lands_at - now + 1, power_on, h, arg);
			return;
		}
	trace("host %u: boots", h->number + 1);
	h->is_off = false;
	paths_boot(h);
	fencer_start(h);
	daemon_start(h);
}

void plug_in(struct host *h)
{
	h->is_unplugged = false;
	power_on(h, 0);
}

void power_off(void *host, uint64_t us)
{
	struct host *h = host;

	h->is_unplugged |= us == NEVER;
	if (h->is_off)
		return;
	trace("host %u: loses power", h->number + 1);
	fencer_kill(h);
	daemon_kill(h);
	scsi_drop_orphans(h);
	h->is_off = true;
	h->boots++;
	h->user_epoch = h->gate_epoch = h->stalled_until = 0;
	h->frozen_until = h->paused_until = 0;
	h->queued = h->in_flight = 0;
	h->failures = (struct rf_pr_failures){0};
	h->is_read_only = h->fails_without_path = false;
	h->boots_after = now + (mix.command_fault_ppm ? 7 * SECOND : 0) + mix.grace_ms * MS;
	if (us != NEVER)
		schedule_event(h->boots_after - now + us, power_on, h, 0);
}

void on_rival_claim(void *victim, uint64_t distance)
{
	const struct host *h = victim;

	if (distance < mix.hosts && !faults_have_ended)
		supersede(&hosts[(h->number + distance) % mix.hosts], h);
}

static void reload_after_pause(void *host, uint64_t arg)
{
	if (!is_settled)
		reload_map(host, arg);
}

static void restart_rival(void *host, uint64_t arg)
{
	if (!faults_have_ended)
		fencer_restart(host, arg);
}

static void interrupt(struct host *h, enum interruption kind)
{
	const uint64_t pause = draw_time(200 * MS, 2 * mix.abort_ms * MS + 4 * SECOND);

	counters.interruptions++;
	if (!one_in(8))
		schedule_event(0, on_rival_claim, h, 1);
	if (one_in(2))
		schedule_event(draw_time(MS, pause), on_rival_claim, h, 2);
	if (one_in(2))
		schedule_event(pause + draw_time(10, 20 * MS), reload_after_pause, h, 0);
	/* The daemon does not notice the new epoch as soon as the host resumes. */
	if (!one_in(4))
		h->unreadable_until = now + pause + draw_time(200 * MS, 4 * SECOND);
	/* The rival repeats its abort after the host has had the time to register again. */
	if (one_in(3))
		schedule_event(pause + draw_time(5 * MS, 100 * MS), restart_rival,
			       &hosts[(h->number + 1) % mix.hosts], 0);
	if (kind == KILL_HOST)
		schedule_event(0, power_off, h, pause);
	else if (kind == KILL_FENCER)
		schedule_event(0, fencer_restart, h, 0);
	else if (kind == PAUSE_HOST)
		pause_host(h, pause);
	else
		pause_fencer(h, pause);
	if (kind == PAUSE_THEN_KILL_FENCER)
		h->dies_in = 1 + (unsigned)rng_below(&sim_rng, 3);
}

static uint32_t get_interruption_ppm(const struct host *h, bool changes_state)
{
	const bool is_off_focus = mix.focus == FOCUS_PATHS && !h->user_epoch;

	return mix.interruption_ppm / (changes_state ? 1 : RARE_DIVISOR) /
	       (is_off_focus ? RARE_DIVISOR : 1);
}

void pass_boundary(bool changes_state)
{
	struct host *h = running->host;

	if (h->dies_in && !--h->dies_in)
		schedule_event(one_in(2) ? 0 : draw_time(10, 5 * MS), fencer_restart, h, 0);
	else if (faults_have_ended)
		return;
	else if (++sweep.points == sweep.point)
		interrupt(h, sweep.kind);
	else if (rng_ppm(&sim_rng, get_interruption_ppm(h, changes_state)))
		interrupt(h, (enum interruption)rng_below(&sim_rng, INTERRUPTIONS));
	else
		return;
	fiber_sleep(1);
}
