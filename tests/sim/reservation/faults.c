/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Draws the fault mix of a run and injects its faults at random times. */
#include <stdio.h>

#include "world.h"

struct fault_mix mix;
bool all_rough, several_luns, one_at_a_time, is_pool;
static bool faults_ended;

/*
 * Makes many commands fail and often disables aborts, so that rare coincidences occur sooner.
 */
static void make_rough(void)
{
	mix.nvme = false;
	mix.hosts = 3;
	mix.paths = PATHS_MAX;
	mix.abort = rng_below(&sim_rng, 2) ? ABORT_GOOD : ABORT_ILLEGAL;
	mix.grace_ms = 500 + (uint32_t)rng_below(&sim_rng, 1500);
	mix.command_fault_ppm = mix.abort == ABORT_GOOD ? 100000 : 400000;
	mix.command_fault_ppm = rng_below(&sim_rng, 4) ? mix.command_fault_ppm : 0;
	mix.depth = WRITES_MAX;
	mix.short_writes = false;
}

/* Aborts wait for stalled writes, and the chain of one host can time out meanwhile. */
static void make_stalling(void)
{
	mix.abort = ABORT_GOOD;
	mix.stall_us = rng_below(&sim_rng, 2) ? 2 * SECOND : 10 * SECOND;
	mix.grace_ms = 50 + (uint32_t)rng_below(&sim_rng, 450);
	mix.depth = rng_below(&sim_rng, 2) ? 1 : WRITES_MAX;
	if (rng_below(&sim_rng, 2)) {
		mix.chained = 0;
		mix.gate = true;
	}
}

/* Restricts the faults to the conditions that ringfence-reservation(7) states for pools. */
static void adapt_to_pool(void)
{
	mix.chained = HOSTS_MAX;
	mix.can_reset = rng_below(&sim_rng, 4);
	if (mix.aborts_by_key && !mix.can_reset)
		mix.stall_us = 0;
	mix.command_fault_ppm /= 4;
	mix.claim_us = rng_scale(&sim_rng, SECOND, 30 * SECOND);
	mix.end_us = 20 * SECOND;
}

void fault_mix_draw(void)
{
	mix = (struct fault_mix){
		.hosts = 2 + (unsigned)rng_below(&sim_rng, 2),
		.paths = 1 + (unsigned)rng_below(&sim_rng, 2),
		.nvme = rng_below(&sim_rng, 5) == 0,
		.old_kernel = rng_below(&sim_rng, 2),
		.full_status = rng_below(&sim_rng, 4) != 0,
		.aptpl = rng_below(&sim_rng, 4) != 0,
		.grace_ms = (uint32_t)rng_scale(&sim_rng, 50, 2000),
		.check_ms = (uint32_t)rng_scale(&sim_rng, 100, 2000),
		.chained = rng_below(&sim_rng, 3) ? HOSTS_MAX : 0,
		.gate = rng_below(&sim_rng, 2),
		.gate_us = rng_below(&sim_rng, 2) ? MS : 3 * SECOND,
		.chain_timeout_ms = (uint32_t)rng_scale(&sim_rng, 300, 10000),
		.command_fault_ppm = rng_below(&sim_rng, 3)
					     ? (uint32_t)rng_scale(&sim_rng, 1000, 200000)
					     : 0,
		.claim_us = rng_scale(&sim_rng, 20 * MS, 3 * SECOND),
		.fault_us = rng_scale(&sim_rng, 100 * MS, 20 * SECOND),
		.write_us = rng_scale(&sim_rng, 5 * MS, 200 * MS),
		.end_us = 10 * SECOND,
	};
	mix.interruption_ppm =
		rng_below(&sim_rng, 2) ? (uint32_t)rng_scale(&sim_rng, 1000, 50000) : 0;
	mix.full_status |= mix.nvme; /* NVMe has only the full reservation report. */
	if (!mix.nvme && rng_below(&sim_rng, 3) == 0)
		mix.abort = rng_below(&sim_rng, 2) ? ABORT_ILLEGAL : ABORT_VAGUE;
	mix.depth = rng_below(&sim_rng, 3) ? 1 : WRITES_MAX;
	mix.short_writes = rng_below(&sim_rng, 3) == 0;
	mix.are_programs = rng_below(&sim_rng, 3) == 0;
	if (rng_below(&sim_rng, 6) == 0 || all_rough)
		make_rough();
	if (rng_below(&sim_rng, 4) == 0)
		make_stalling();
	mix.other_luns_us = mix.grace_ms * MS / 2;
	mix.aborts_by_key = !mix.nvme && rng_below(&sim_rng, 2);
	mix.forgets_sessions = !mix.nvme && !mix.aborts_by_key && rng_below(&sim_rng, 2);
	mix.aborts_locally = !mix.aborts_by_key && !mix.stall_us && !rng_below(&sim_rng, 6);
	mix.trusts_abort = !mix.aborts_by_key && !mix.aborts_locally && mix.check_ms % 3;
	mix.has_releases = !is_pool && !rng_below(&sim_rng, 3);
	if (is_pool)
		adapt_to_pool();
	else
		mix.can_reset = mix.check_ms % 4 == 0;
	/* A command whose response is lost may arrive up to a grace period late. */
	mix.abort_ms = mix.grace_ms + 200;
	/* A reset waits for a stalled write, however long that takes. */
	if (!is_pool || !mix.aborts_by_key)
		mix.abort_ms += (uint32_t)(mix.stall_us / MS);
}

void fault_mix_describe(void)
{
	static const char *const aborts[] = {"good", "illegal", "vague"};

	printf("hosts=%u chain=%s paths=%u %s kernel=%s abort=%s full_status=%d aptpl=%d "
	       "grace=%u "
	       "check=%u "
	       "wrong_ppm=%u claim_ms=%u fault_ms=%u by_key=%d stall_ms=%u depth=%u "
	       "forgets=%d local_abort=%d trusts_abort=%d releases=%d\n",
	       mix.hosts,
	       mix.chained ? "no"
	       : mix.gate  ? "reservation,gate"
			   : "reservation",
	       mix.paths, mix.nvme ? "nvme" : "scsi", mix.old_kernel ? "old" : "new",
	       aborts[mix.abort], mix.full_status, mix.aptpl, mix.grace_ms, mix.check_ms,
	       mix.command_fault_ppm, (unsigned)(mix.claim_us / MS),
	       (unsigned)(mix.fault_us / MS), mix.aborts_by_key, (unsigned)(mix.stall_us / MS),
	       mix.depth, mix.forgets_sessions, mix.aborts_locally, mix.trusts_abort,
	       mix.has_releases);
}

static struct host *any_host(void)
{
	return &hosts[rng_below(&sim_rng, mix.hosts)];
}

/*
 * Claims are sometimes decided in quick succession, while the first takeover is still running.
 */

static void on_claim_timer(void *who, uint64_t arg)
{
	(void)who;
	(is_pool ? pool_disturb : host_claims)(any_host());
	if (rng_below(&sim_rng, 3) == 0)
		schedule_event(rng_scale(&sim_rng, 100, 50 * MS), on_claim_timer, NULL, 1);
	if (!arg && !faults_ended)
		schedule_event(rng_scale(&sim_rng, is_pool ? 200 * MS : MS, mix.claim_us),
			       on_claim_timer, NULL, 0);
}

static void cut_path(struct path *p)
{
	path_cut(p);
	schedule_event(rng_scale(&sim_rng, 10 * MS, 3 * SECOND), path_restore, p,
		       rng_below(&sim_rng, mix.forgets_sessions ? 8 : 2) == 0);
}

static void on_fault_timer(void *who, uint64_t arg)
{
	struct host *h = any_host();

	(void)who, (void)arg;
	if (faults_ended)
		return;
	switch (rng_below(&sim_rng, 11)) {
	case 10:
		reload_map(h);
		break;
	case 0:
	case 1:
	case 2:
		h->frozen_until = now + rng_scale(&sim_rng, MS, 3 * SECOND);
		trace("host %u: stands still for %.3f ms", h->number + 1,
		      (double)(h->frozen_until - now) / (double)MS);
		break;
	case 3:
	case 4:
		trace("host %u: its fencer dies", h->number + 1);
		fencer_restarts(h);
		break;
	case 5:
	case 6:
		cut_path(&h->path[rng_below(&sim_rng, mix.paths)]);
		break;
	case 7:
		/* Only a gate stops a superseded host on an array that has lost its keys. */
		if (!mix.aptpl && (is_pool || has_superseded_writer()))
			break;
		trace("target: power cut");
		target_power_cut();
		break;
	case 8:
		doctor_start(h);
		break;
	case 9:
		if (h->stalled_until <= now)
			h->stalled_until = now + rng_scale(&sim_rng, 100 * MS, 8 * SECOND);
		trace("host %u: its queue stalls", h->number + 1);
		break;
	}
	schedule_event(rng_scale(&sim_rng, MS, mix.fault_us), on_fault_timer, NULL, 0);
}

void faults_begin(void)
{
	faults_ended = false;
	/* The doctor registers test keys only until the first takeover has reserved the LUN. */
	if (!is_pool && !rng_below(&sim_rng, 8))
		doctor_start(any_host());
	schedule_event(rng_below(&sim_rng, 100 * MS), on_claim_timer, NULL, 0);
	schedule_event(rng_below(&sim_rng, mix.fault_us), on_fault_timer, NULL, 0);
}

bool can_lose_frames(void)
{
	return mix.can_reset && !mix.nvme && !mix.forgets_sessions;
}

bool faults_have_ended(void)
{
	return faults_ended;
}

void faults_end(void)
{
	faults_ended = true;
	mix.command_fault_ppm = 0;
	mix.stall_us = 0;
	mix.depth = 1;
	mix.short_writes = true;
	mix.gate_us = MS;
	mix.other_luns_us = MS;
	for (unsigned i = 0; i < mix.hosts; i++) {
		hosts[i].frozen_until = 0;
		for (unsigned k = 0; k < mix.paths; k++)
			hosts[i].path[k].cut = hosts[i].path[k].is_offline = false;
	}
}
