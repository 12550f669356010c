/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks that takeovers succeed after all faults have cleared. Two different hosts take over in
 * turn, and the second takeover must not wait for the grace period.
 */
#include "fence/fencer/driver.h"
#include "world.h"

/* A write that stalls for this time outlasts an abort and the first reset. */
#define LONG_STALL_US (75 * SECOND)
/* A write that stalls for this time outlasts the grace period and the abort limit. */
#define STALL_US (20 * SECOND)

void run_for(uint64_t us)
{
	uint64_t end = now + us;

	while (!violated && run_next_event(end))
		;
}

static struct host *pick_follower(void)
{
	unsigned first = (unsigned)rng_below(&sim_rng, mix.hosts);

	for (unsigned i = 0; i < mix.hosts; i++)
		if (!hosts[(first + i) % mix.hosts].epoch)
			return &hosts[(first + i) % mix.hosts];
	return NULL;
}

/* Checks that every path of the leader can write and that no path of another host can. */
static void check_only_leader_writes(const struct host *leader)
{
	for (unsigned i = 0; i < mix.hosts * mix.paths && !violated; i++) {
		const struct host *h = &hosts[i / mix.paths];

		if (target_lets_write(h->path[i % mix.paths].nexus) != (h == leader))
			report_violation(
				"all is well, epoch %lu was granted to host %u, and host %u %s",
				(unsigned long)leader->epoch, leader->number + 1, h->number + 1,
				h == leader ? "is refused" : "can write");
	}
}

/* The daemon detects hosts that do not share reservations by the epoch in this reply. */
static void check_visible_epoch(const struct host *leader)
{
	for (struct host *h = hosts; h < hosts + mix.hosts; h++) {
		struct rf_fence_request q = {.verb = RF_FENCE_STATUS, .node = h->number + 1};
		struct rf_fence_reply r = {.result = RF_FENCE_FAILED};

		/* The driver is not reentrant, and a chain may not have restarted it yet. */
		if (!h->state || !h->waits)
			continue;
		check_key_loss_report(&h->fencer, h->state);
		rf_driver_reservation.serve(h->state, &q, &r);
		if (r.result != RF_FENCE_OK || r.epoch != leader->epoch)
			report_violation(
				"epoch %lu was granted, and host %u reports epoch %lu: %s",
				(unsigned long)leader->epoch, h->number + 1,
				(unsigned long)r.epoch, r.text);
	}
}

/* Lets every host take over once, so that each can detect that the array queues commands. */
static void all_take_over(uint64_t settles)
{
	for (unsigned n = 0; n <= mix.hosts; n++) {
		host_claims(&hosts[n % mix.hosts]);
		run_for(settles + 4 * QUEUED_US);
	}
}

/* Lets a host take over while one of its paths is down. That path must not carry data. */
static void take_over_without_path(uint64_t settles)
{
	struct host *h = pick_follower();

	if (!h || mix.nvme || mix.paths < 2 || violated)
		return;
	path_cut(h->path);
	h->path->is_offline = true;
	host_claims(h);
	run_for(settles);
	if (h->leads && !h->path->is_held && !target_lets_write(h->path->nexus))
		report_violation("host %u leads, and can use an unregistered path",
				 h->number + 1);
}

/* Lets `h` repeat its request for `us` microseconds, as a daemon does that keeps its epoch. */
static void repeat_request(struct host *h, uint64_t us)
{
	for (uint64_t end = now + us; now < end && !violated;) {
		run_for(SECOND);
		h->tries = 0;
	}
}

/*
 * Lets the PREEMPT AND ABORT of a takeover time out, because a frame is lost or a write of
 * `leader` stalls. The takeover must complete soon after the timeout, but not before that write
 * has ended. Returns the leader afterwards.
 */
static struct host *take_over_after_timeout(struct host *leader, uint64_t settles)
{
	struct host *h = pick_follower();
	bool stalls = mix.abort == ABORT_GOOD && !mix.aborts_locally && !mix.has_releases &&
		      !rng_below(&sim_rng, 3);

	if (!h || !can_lose_frames() || violated)
		return leader;
	if (stalls)
		target_stall_write(leader, LONG_STALL_US);
	else
		h->lost_frame = rng_below(&sim_rng, 2) ? LOSES_COMMAND : LOSES_RESPONSE;
	host_claims(h);
	repeat_request(h, (stalls ? LONG_STALL_US : SD_TIMEOUT_MS * MS) + mix.abort_ms * MS +
				  3 * settles);
	if (h->lost_frame)
		report_violation("host %u has sent no abort", h->number + 1);
	if (h->settled_epoch != epochs)
		report_violation("an abort that timed out blocks the takeover of host %u",
				 h->number + 1);
	return h;
}

/* Lets the leader take over again while the array still lists a former session of it. */
static void take_over_with_new_session(struct host *h, uint64_t settles)
{
	struct path *p = &h->path[rng_below(&sim_rng, mix.paths)];

	if (!mix.aborts_by_key || target_is_nearly_full() || violated)
		return;
	end_leadership(h);
	run_for(settles);
	path_cut(p);
	path_restore(p, true);
	/*
	 * The response may arrive after the driver has continued on the other paths. An array
	 * that queues a second command would then exceed the daemon's timeout.
	 */
	if (!one_at_a_time && rng_below(&sim_rng, 2))
		p->register_us = rng_scale(&sim_rng, 100 * MS, 400 * MS);
	host_claims(h);
	run_for(SECOND);
	p->register_us = 0;
	run_for(2 * settles);
	check_only_leader_writes(h);
}

/* Lets a host take over while a former session of it has a test key. Returns the new leader. */
static struct host *take_over_with_test_key(struct host *leader, uint64_t settles)
{
	struct host *h = pick_follower();
	struct path *p;

	if (!h || !mix.aborts_by_key || target_is_nearly_full() || violated)
		return leader;
	end_leadership(leader); /* A leader would preempt the test key. */
	run_for(settles);
	p = &h->path[mix.paths - 1];
	target_leave_test_key(p->nexus);
	path_cut(p);
	path_restore(p, true);
	run_for(settles);
	host_claims(h);
	run_for(2 * settles);
	check_only_leader_writes(h);
	return h;
}

/* Checks rule PR_REGISTRANT for a holder that leads again while another host has a key. */
static void lead_again_beside_registrant(struct host *leader, uint64_t settles)
{
	struct host *h = pick_follower();

	if (!h || !mix.aborts_by_key || target_is_nearly_full() || violated)
		return;
	end_leadership(leader);
	run_for(settles);
	target_leave_test_key(h->path->nexus);
	path_cut(h->path);
	path_restore(h->path, true);
	run_for(settles);
	leader->waited = false;
	host_claims(leader);
	run_for(2 * settles);
	if (!leader->waited && !has_chain(leader)) /* A chain does not pass on the reason. */
		report_violation("host %u trusts an abort that misses the writes of host %u",
				 leader->number + 1, h->number + 1);
	check_only_leader_writes(leader);
}

/* Checks rule PR_READ_ONLY for a takeover that ends while it waits for an earlier abort. */
static void interrupt_waiting_takeover(struct host *h)
{
	host_claims(h);
	run_for(SECOND / 2);
	end_leadership(h);
	run_for(SECOND / 2);
	if (!h->is_read_only && !has_chain(h))
		report_violation("host %u can write while its abort is pending", h->number + 1);
}

/*
 * Lets a write of `leader` stall while its next takeover waits for an earlier abort. If that
 * takeover changes the key, the abort of the next host misses the write. Returns that host.
 */
static struct host *stall_write_during_wait(struct host *leader, uint64_t settles)
{
	struct host *h = pick_follower();

	if (!h || !mix.aborts_by_key || mix.abort != ABORT_GOOD || mix.has_releases || violated)
		return leader;
	end_leadership(leader);
	run_for(settles);
	leader->abort_marked_until = now + 2 * SECOND;
	interrupt_waiting_takeover(leader);
	host_claims(leader);
	run_for(SECOND / 2);
	target_stall_write(leader, STALL_US);
	run_for(SECOND);
	host_claims(h);
	repeat_request(h, STALL_US + mix.abort_ms * MS + 3 * settles);
	check_only_leader_writes(h);
	return h;
}

/* Lets another host complete a takeover just before the leader registers a returning path. */
static void fence_during_restore(struct host *leader, uint64_t settles)
{
	if (!mix.forgets_sessions)
		return;
	leader->pause_before_restore = settles;
	path_cut(leader->path);
	schedule_event(SECOND, path_restore, leader->path, 0);
	run_for(2 * settles);
}

void check_recovery(void)
{
	uint64_t settles = (mix.grace_ms + 2 * mix.check_ms) * MS + 2 * SECOND;

	faults_end();
	/* Wait until the longest command has finished. */
	run_for(8 * SECOND + 2 * (settles + mix.abort_ms * MS));
	if (one_at_a_time)
		all_take_over(settles);
	for (unsigned n = 0; n < 2 && !violated; n++) {
		struct host *h = pick_follower();

		if (!h) {
			report_violation("all is well, and each host goes on leading");
			return;
		}
		h->waited = false;
		h->queued_commands = 0;
		host_claims(h);
		run_for(settles);
		if (violated)
			return;
		if (!h->leads)
			report_violation("all is well, and host %u is not granted epoch %lu",
					 h->number + 1, (unsigned long)h->epoch);
		else if (n && h->waited && mix.abort == ABORT_GOOD &&
			 (mix.aborts_by_key || mix.trusts_abort))
			report_violation("all is well, and host %u waited the grace",
					 h->number + 1);
		else if (h->queued_commands)
			report_violation("host %u still sends two commands at once",
					 h->number + 1);
		else
			check_only_leader_writes(h);
		check_visible_epoch(h);
		if (n) {
			h = stall_write_during_wait(h, settles);
			take_over_with_new_session(h, settles);
			h = take_over_with_test_key(h, settles);
			lead_again_beside_registrant(h, settles);
			check_returning_paths(h);
			check_idle_array();
			fence_during_restore(take_over_after_timeout(h, settles), settles);
			take_over_without_path(settles);
		}
	}
}
