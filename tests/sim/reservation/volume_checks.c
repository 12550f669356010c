/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks the liveness and the cost of a volume after the faults have ended. Two takeovers
 * follow each run, and then some of the directed scenarios.
 */
#include "world.h"

/* A write that stalls for this time outlasts an abort and the first reset. */
#define LONG_STALL_US (75 * SECOND)

static struct host *leader;

static bool is_follower(struct host *h)
{
	return own_campaign(h)->phase == IDLE && !h->user_epoch;
}

static struct host *pick_follower(void)
{
	struct host *h =
		&hosts[(leader->number + 1 + rng_below(&sim_rng, mix.hosts - 1)) % mix.hosts];

	await(is_follower, h, get_recovery_limit(), "end its epoch");
	return h;
}

/* Campaigns again after a failure, which the remains of a fault can still cause. */
static bool has_won_at_last(struct host *h)
{
	supersede(h, h);
	return uses_all_paths(h);
}

static bool is_only_writer(struct host *h)
{
	for_each_host (other)
		for_each_path (p, other)
			if (other != h && target_lets_write(&lun, p->nexus))
				return false;
	return uses_all_paths(h);
}

static void take_over(struct host *h, uint64_t limit_us)
{
	supersede(h, h);
	await(is_active, h, limit_us, "take over in time");
	leader = h;
}

/* Returns the time of a takeover that needs a few commands and no wait. */
static uint64_t get_fast_limit(void)
{
	return 300 * MS + (mix.one_at_a_time ? 30 * SECOND : 0);
}

/*
 * The takeover from a verified leader needs one REGISTER for each path and one abort. It waits
 * only if the abort is not trusted.
 */
static void check_first_takeover(void)
{
	struct host *h = pick_follower();
	const uint64_t changes = counters.changes;

	if (mix.array.abort != ABORT_GOOD)
		take_over(h, get_recovery_limit());
	else
		take_over(h,
			  get_fast_limit() +
				  (is_abort_trusted() ? 0 : mix.grace_ms * MS + HEARTBEAT_US));
	trace("the takeover has sent %lu changes", (unsigned long)(counters.changes - changes));
	await(is_only_writer, h, get_recovery_limit(), "become the only writer");
}

/* The daemon detects hosts that do not share reservations by the epoch in this reply. */
static void check_visible_epoch(void)
{
	run_for(2 * mix.check_ms * MS);
	for_each_host (h) {
		query_status(h);
		check_key_loss_report(h);
		if (h->status.result != RF_FENCE_OK || h->status.epoch != leader->user_epoch)
			report_violation("epoch %lu is open, and host %u reports epoch %lu: %s",
					 (unsigned long)leader->user_epoch, h->number + 1,
					 (unsigned long)h->status.epoch, h->status.text);
	}
}

static void check_leaders_paths(void)
{
	check_returning_paths(leader);
}

/* A path that is down during the takeover must cause no error when it returns. */
static void take_over_without_path(void)
{
	struct host *h = pick_follower();
	unsigned errors;

	if (mix.paths < 2)
		return;
	path_cut(h->path);
	h->path->is_offline = true;
	take_over(h, get_recovery_limit());
	errors = h->io_errors;
	mix.write_us = 50 * MS;
	path_restore(h->path, false);
	await(uses_all_paths, h, get_recovery_limit(), "use a path that was down");
	mix.write_us = SECOND;
	if (h->io_errors != errors)
		report_violation("a path that was down in a takeover has caused an I/O error");
}

/* The abort times out, because a frame is lost or a write of the leader stalls. */
static void take_over_after_timeout(void)
{
	struct host *h = pick_follower();
	const bool stalls = !mix.array.aborts_locally && one_in(3);

	if (!can_lose_frames() || mix.array.abort != ABORT_GOOD)
		return;
	if (stalls)
		stall_write(leader->path, LONG_STALL_US);
	else
		h->lost_frame = one_in(2) ? LOSES_COMMAND : LOSES_RESPONSE;
	take_over(h, LONG_STALL_US + get_recovery_limit());
	if (h->lost_frame)
		report_violation("host %u has sent no abort", h->number + 1);
}

/*
 * The leader gives up a stalled write, and releases the volume to a follower or to itself. If
 * it misses that failure, as release 0.5.0 does, the follower's abort must end the write.
 */
static void move_after_failed_write(void)
{
	struct host *old = leader, *h = one_in(2) ? pick_follower() : old;
	const bool is_missed = h != old && is_abort_trusted() && one_in(2);

	if (mix.array.nvme && !is_missed)
		return;
	/* An abort that misses writes is covered only by the grace period. */
	stall_write(old->path, (mix.array.aborts_locally ? mix.grace_ms : mix.abort_ms) * MS);
	abandon_writes(old->path);
	old->path->errors += !is_missed;
	/* The oracle must not take the missed failure's drain as the end of the epoch. */
	old->misses_failure = is_missed;
	end_lease(old);
	if (!is_missed && one_in(2))
		fencer_restart(old, 0);
	await(is_follower, old, get_recovery_limit(), "release the volume");
	old->misses_failure = false;
	take_over(h, get_recovery_limit());
	run_for(mix.abort_ms * MS);
}

/* A drain without a failure omits every wait, whatever the array's abort can do. */
static void move_without_wait(void)
{
	struct host *h = pick_follower();

	if (mix.gate != GATE_DEADLINE)
		return;
	run_for(mix.abort_ms * MS + 2 * mix.check_ms * MS);
	end_lease(leader);
	await(is_follower, leader, get_recovery_limit(), "release the volume");
	take_over(h, get_fast_limit());
}

/* The array still lists the former sessions of a leader that has rebooted. */
static void take_over_after_reboot(void)
{
	power_off(leader, SECOND);
	await(has_won_at_last, leader, get_recovery_limit(), "lead again after a reboot");
}

/* The queued writes of a leader without paths must neither delay a takeover nor land later. */
static void take_over_from_queueing_leader(void)
{
	struct host *h = pick_follower(), *old = leader;

	for_each_path (p, old)
		path_cut(p);
	run_for(2 * SECOND);
	take_over(h, get_recovery_limit());
	for_each_path (p, old)
		path_restore(p, false);
	await(is_follower, old, get_recovery_limit(), "give up after a loss of all paths");
	await(has_won_at_last, old, get_recovery_limit(),
	      "lead again after a loss of all paths");
	leader = old;
}

/* A leader must notice the loss of its key, even with a fencer that has never seen that key. */
static void lose_keys_during_restart(void)
{
	if (mix.array.aptpl)
		return;
	run_for(SECOND);
	array_restart();
	fencer_restart(leader, 0);
	await(is_follower, leader, get_recovery_limit(), "notice the loss of its key");
	await(has_won_at_last, leader, get_recovery_limit(), "lead after the loss of its key");
}

void check_volume(void)
{
	static void (*const scenarios[])(void) = {check_idle_array,
						  check_visible_epoch,
						  check_leaders_paths,
						  take_over_without_path,
						  take_over_after_timeout,
						  move_after_failed_write,
						  move_without_wait,
						  take_over_after_reboot,
						  take_over_from_queueing_leader,
						  lose_keys_during_restart};
	const unsigned count = sizeof(scenarios) / sizeof(*scenarios);

	outlast_faults();
	/* A host that leads must repair its paths without a new epoch. */
	for_each_host (h)
		if (is_active(h))
			await(has_won_at_last, h, get_recovery_limit(), "use all its paths");
	leader = &hosts[rng_below(&sim_rng, mix.hosts)];
	await(has_won_at_last, leader, 2 * get_recovery_limit(), "lead");
	await(is_only_writer, leader, get_recovery_limit(), "become the only writer");
	if (sweep.point)
		return;
	run_for((mix.grace_ms + 2 * mix.check_ms) * MS);
	is_settled = true;
	check_first_takeover();
	for (unsigned n = 0; n < 2 && !violated; n++) {
		const unsigned i = (unsigned)rng_below(&sim_rng, count);

		trace("scenario %u", i);
		scenarios[i]();
		await(is_only_writer, leader, get_recovery_limit(), "become the only writer");
	}
	check_flushes(leader);
	if (one_in(4) && !violated)
		check_old_host_of_volume(leader, pick_follower());
	else if (one_in(3) && !violated)
		check_late_register(leader);
}
