/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Draws the fault mix of a run and injects its faults at random times. */
#include <stdio.h>

#include "world.h"

struct fault_mix mix;
bool is_pool, faults_have_ended, is_settled;

static void draw_array(void)
{
	struct target_traits *a = &mix.array;

	a->nvme = one_in(6);
	a->is_lio = !a->nvme && one_in(2);
	a->aptpl = !one_in(6);
	a->full_status = a->nvme || !one_in(4); /* NVMe has only the full report. */
	if (!a->nvme && !a->is_lio && one_in(3))
		a->abort = one_in(2) ? ABORT_ILLEGAL : ABORT_VAGUE;
	if (a->abort == ABORT_GOOD && one_in(3))
		mix.stall_us = one_in(2) ? 2 * SECOND : 10 * SECOND;
	a->aborts_locally = !a->is_lio && !mix.stall_us && one_in(5);
	mix.trusts_abort = !a->is_lio && !a->aborts_locally && !one_in(3);
	mix.forgets_sessions = !a->nvme && !a->is_lio && one_in(2);
	mix.can_reset = !a->nvme && one_in(2);
	mix.shares_group = one_in(3);
	mix.hides_ports = one_in(8);
	mix.is_tested = !one_in(4);
	mix.one_at_a_time = !a->nvme && one_in(32);
}

/* Paths often return without a key, and their hosts are interrupted while they register. */
static void focus_on_paths(void)
{
	mix.array =
		(struct target_traits){.is_lio = one_in(2), .aptpl = true, .full_status = true};
	mix.forgets_sessions = mix.trusts_abort = !mix.array.is_lio;
	mix.shares_group = one_in(2);
	mix.one_at_a_time = false;
	mix.paths = mix.array.is_lio && mix.shares_group ? 3 : mix.paths;
	mix.stall_us = one_in(3) ? 4 * SECOND : 0;
	mix.grace_ms = (uint32_t)draw_time(200, 2000);
	mix.lease_us = 8 * SECOND;
	mix.command_fault_ppm = one_in(2) ? 0 : 5000;
	mix.interruption_ppm = (uint32_t)draw_time(50000, 400000);
	mix.claim_us = 20 * SECOND;
	mix.fault_us = draw_time(2 * SECOND, 8 * SECOND);
	mix.read_us = draw_time(MS, 200 * MS);
}

/* Aborts wait for stalled writes, and are interrupted and repeated meanwhile. */
static void focus_on_aborts(void)
{
	mix.array.abort = ABORT_GOOD;
	mix.array.aborts_locally = false;
	mix.trusts_abort = !mix.array.is_lio;
	mix.stall_us = 10 * SECOND;
	mix.grace_ms = (uint32_t)draw_time(50, 200);
	mix.interruption_ppm = (uint32_t)draw_time(50000, 400000);
}

void fault_mix_draw(void)
{
	mix = (struct fault_mix){0};
	mix.hosts = one_in(3) ? 2 : 3;
	mix.paths = one_in(2) ? 2 : one_in(2) ? 1 : 3;
	mix.old_kernel = one_in(2);
	draw_array();
	mix.gate = is_pool ? GATE_NONE : (enum gate_type)rng_below(&sim_rng, 3);
	mix.grace_ms = (uint32_t)draw_time(50, mix.stall_us ? 500 : 2000);
	mix.check_ms = (uint32_t)draw_time(400, 2000);
	mix.lease_us = draw_time(2 * SECOND, 8 * SECOND);
	mix.depth = one_in(2) ? 1 : 8;
	mix.short_writes = one_in(3);
	mix.command_fault_ppm = one_in(2) ? (uint32_t)draw_time(1000, 200000) : 0;
	mix.interruption_ppm = one_in(3) ? 0 : (uint32_t)draw_time(5000, 200000);
	mix.claim_us = draw_time(is_pool ? SECOND : 100 * MS, 20 * SECOND);
	mix.fault_us = draw_time(200 * MS, 10 * SECOND);
	mix.write_us = draw_time(20 * MS, 400 * MS);
	mix.read_us = draw_time(MS, 2 * SECOND);
	mix.other_luns_us = one_in(4) ? 2 * mix.grace_ms * MS : 0;
	mix.focus = (enum focus)(rng_below(&sim_rng, 5) % 3);
	if (mix.focus == FOCUS_PATHS)
		focus_on_paths();
	else if (mix.focus == FOCUS_ABORTS)
		focus_on_aborts();
	/* The abort limit covers a command that arrives late, and a write that stalls. */
	mix.abort_ms = mix.grace_ms + 200 + (uint32_t)(mix.stall_us / MS);
	mix.end_us = 15 * SECOND + 2 * mix.abort_ms * MS;
}

void fault_mix_describe(void)
{
	static const char *const aborts[] = {"good", "illegal", "vague"};
	static const char *const gates[] = {"none", "map", "deadline"};
	const struct target_traits *a = &mix.array;

	printf("hosts=%u focus=%d paths=%u array=%s gate=%s abort=%s local_abort=%d "
	       "trusts_abort=%d "
	       "reset=%d aptpl=%d forgets=%d shares_group=%d one_at_a_time=%d grace_ms=%u "
	       "abort_ms=%u check_ms=%u stall_ms=%u fault_ppm=%u other_luns=%d\n",
	       mix.hosts, mix.focus, mix.paths,
	       a->nvme     ? "nvme"
	       : a->is_lio ? "lio"
			   : "scsi",
	       gates[mix.gate], aborts[a->abort], a->aborts_locally, mix.trusts_abort,
	       mix.can_reset, a->aptpl, mix.forgets_sessions, mix.shares_group,
	       mix.one_at_a_time, mix.grace_ms, mix.abort_ms, mix.check_ms,
	       (unsigned)(mix.stall_us / MS), mix.command_fault_ppm, mix.other_luns_us != 0);
}

static struct host *any_host(void)
{
	return &hosts[rng_below(&sim_rng, mix.hosts)];
}

static struct host *any_writer(void)
{
	struct host *h = any_host();

	for (unsigned n = 0; n < 4 && !h->user_epoch; n++)
		h = any_host();
	return h;
}

/* Claims are sometimes decided in quick succession, while the first takeover is running. */
static void on_claim_timer(void *who, uint64_t is_extra)
{
	struct host *h = any_host(), *victim = who ? who : any_host();

	if (faults_have_ended)
		return;
	if (one_in(4))
		end_lease(victim);
	supersede(h, victim);
	if (one_in(3))
		schedule_event(draw_time(100, SECOND), on_claim_timer, victim, true);
	if (!is_extra)
		schedule_event(draw_time(mix.claim_us / 8, mix.claim_us), on_claim_timer, NULL,
			       false);
}

static void cut_path(struct path *p)
{
	if (p->cut)
		return;
	path_cut(p);
	/* NVMe counts no errors, and reconnects more slowly than these paths return. */
	if (!mix.array.nvme && one_in(2)) {
		abandon_writes(p);
		p->errors++;
	}
	schedule_event(draw_time(10 * MS, 3 * SECOND), path_restore, p, one_in(3));
}

void before_admission(struct host *h)
{
	if (mix.focus == FOCUS_PATHS && !faults_have_ended && one_in(2))
		for (unsigned i = 0; i + 1 < mix.paths; i++) {
			cut_path(&h->path[i]);
			h->path[i].is_offline = true;
		}
}

static void inject_path_fault(struct host *h)
{
	if (one_in(4)) {
		for_each_path (p, h)
			cut_path(p);
	} else {
		cut_path(&h->path[rng_below(&sim_rng, mix.paths)]);
	}
}

static void inject_fault(struct host *h)
{
	switch (rng_below(&sim_rng, 16)) {
	case 0:
		pause_host(h, draw_time(MS, 3 * SECOND));
		return;
	case 1:
		pause_fencer(h, draw_time(MS, 3 * SECOND));
		return;
	case 2:
	case 3:
		fencer_restart(h, 0);
		return;
	case 4:
		fencer_stop(h);
		return;
	case 5:
		power_off(h, draw_time(100 * MS, 3 * SECOND));
		return;
	case 6:
		array_restart();
		return;
	case 7:
		reload_map(h, 0);
		return;
	case 8:
		trace("host %u: its queue stalls", h->number + 1);
		h->stalled_until = now + draw_time(100 * MS, 8 * SECOND);
		return;
	case 9:
		trace("host %u: cannot read the quorum disks", h->number + 1);
		h->unreadable_until = now + draw_time(100 * MS, 8 * SECOND);
		return;
	case 10:
		daemon_crash(h);
		return;
	default:
		inject_path_fault(h);
	}
}

static void on_fault_timer(void *who, uint64_t arg)
{
	(void)who, (void)arg;
	if (faults_have_ended)
		return;
	if (mix.focus == FOCUS_PATHS && !one_in(4))
		inject_path_fault(any_writer());
	else
		inject_fault(any_host());
	schedule_event(draw_time(mix.fault_us / 32, mix.fault_us), on_fault_timer, NULL, 0);
}

void faults_begin(void)
{
	faults_have_ended = is_settled = false;
	schedule_event(rng_below(&sim_rng, 100 * MS), on_claim_timer, NULL, false);
	schedule_event(rng_below(&sim_rng, mix.fault_us), on_fault_timer, NULL, 0);
}

/* Begins no further fault. Pauses, outages and stalled writes still last for their time. */
void faults_end(void)
{
	trace("the faults end");
	faults_have_ended = true;
	mix.command_fault_ppm = 0;
	mix.stall_us = 0;
	mix.depth = 1;
	mix.short_writes = true;
	mix.write_us = SECOND;
	mix.read_us = MS;
	mix.other_luns_us = mix.other_luns_us ? 1 : 0;
	for_each_host (h)
		h->dies_in = 0;
}
