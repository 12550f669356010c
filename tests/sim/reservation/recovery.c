/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the checks of liveness and cost that volumes and pools share. */
#include "world.h"

static void trace_host(struct host *h)
{
	trace("host %u: phase=%u read_only=%d queued=%u in_flight=%u", h->number + 1,
	      own_campaign(h)->phase, h->is_read_only, h->queued, h->in_flight);
	for_each_path (p, h)
		trace("host %u.%u: in_map=%d failed=%d withdrawn=%d held=%d flushes=%d "
		      "admitted=%d",
		      h->number + 1, p->nexus, p->is_in_map, p->is_failed, p->is_withdrawn,
		      p->is_held, p->sends_flushes, target_lets_write(&lun, p->nexus));
}

void await(bool (*is_done)(struct host *), struct host *h, uint64_t us, const char *goal)
{
	const uint64_t start = now;

	while (!violated && !is_done(h) && now - start < us)
		run_for(MS + (now - start) / 8);
	if (violated || is_done(h))
		return;
	trace_host(h);
	report_violation("all faults have ended, but host %u fails to %s", h->number + 1, goal);
}

uint64_t get_recovery_limit(void)
{
	return 60 * SECOND + 6 * mix.abort_ms * MS;
}

bool uses_all_paths(struct host *h)
{
	for_each_path (p, h)
		if (!carries_data(p) || p->cut || p->is_withdrawn || p->lost_diskseq ||
		    !target_lets_write(&lun, p->nexus))
			return false;
	return is_active(h) && !h->is_read_only;
}

void check_flushes(struct host *h)
{
	for_each_path (p, h)
		if (!p->sends_flushes && !mix.array.nvme)
			report_violation("a path of host %u carries data without flushes",
					 h->number + 1);
}

bool can_lose_frames(void)
{
	return mix.can_reset && !mix.forgets_sessions;
}

bool is_abort_trusted(void)
{
	return mix.array.abort == ABORT_GOOD && (mix.array.is_lio || mix.trusts_abort);
}

void check_idle_array(void)
{
	uint64_t before;

	/* A unit attention is an event for its path, however late a write collects it. */
	for (unsigned i = 0; i < lun.count; i++)
		lun.nexus[i].attentions = 0;
	run_for(4 * mix.check_ms * MS + 2 * SECOND);
	before = counters.changes;
	run_for(5 * mix.check_ms * MS);
	if (counters.changes != before)
		report_violation(
			"nothing happens, and the array receives PERSISTENT RESERVE OUT");
}

void check_returning_paths(struct host *h)
{
	const unsigned paths = 1 + (unsigned)rng_below(&sim_rng, mix.paths),
		       errors = h->io_errors;
	const uint64_t epoch = h->user_epoch;

	if (!array_has_room())
		return;
	mix.write_us = 50 * MS;
	for (unsigned i = 0; i < paths; i++) {
		path_cut(&h->path[i]);
		schedule_event(draw_time(10 * MS, 3 * SECOND), path_restore, &h->path[i],
			       one_in(3));
	}
	await(uses_all_paths, h, get_recovery_limit(), "use its returning paths");
	run_for(SECOND);
	mix.write_us = SECOND;
	if (h->user_epoch != epoch)
		report_violation("a short loss of paths has cost host %u its epoch",
				 h->number + 1);
	if (h->io_errors != errors)
		report_violation("a returning path of host %u has caused an I/O error",
				 h->number + 1);
}

void query_status(struct host *h)
{
	fencer_submit(h, &(struct rf_fence_request){.verb = RF_FENCE_STATUS,
						    .node = h->number + 1,
						    .volume = get_lease(h)});
	run_for(100 * MS);
}

void check_key_loss_report(const struct host *h)
{
	const uint32_t flags = RF_FENCE_DEFECT | RF_FENCE_LOSES_KEYS;

	if ((h->can & flags) != (mix.array.aptpl ? 0 : flags))
		report_violation("the array has aptpl=%d, and a fencer reports 0x%x",
				 mix.array.aptpl, h->can);
}

static bool has_lasting_fault(struct host *h)
{
	for_each_path (p, h)
		if (p->cut)
			return true;
	for (unsigned i = 0; i < WRITES_MAX; i++)
		if (lun.write[i].used && lun.write[i].lands_at > now + MS)
			return true;
	return (h->is_off && !h->is_unplugged) || h->is_stopping || h->frozen_until > now ||
	       h->paused_until > now || h->stalled_until > now || h->unreadable_until > now ||
	       array_down_until > now || scsi_is_disturbed();
}

void outlast_faults(void)
{
	faults_end();
	for_each_host (h)
		while (!violated && has_lasting_fault(h))
			run_for(SECOND);
	if (array_down_until) /* The hosts notice that the array has lost their keys. */
		run_for(2 * mix.check_ms * MS + 2 * SECOND);
}
