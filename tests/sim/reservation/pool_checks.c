/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks the liveness and the cost of a pool after the faults have ended. All hosts must
 * rejoin. Some of the directed scenarios follow, and host 2 must keep its lease through all of
 * them.
 */
#include "ringfence/reservation.h"
#include "world.h"

static struct host *const victim = &hosts[0], *const survivor = &hosts[1];

static bool is_evicted(struct host *h)
{
	return leases[h->number].opened == leases[h->number].claimed &&
	       leases[h->number].opened > h->opened_epoch;
}

static bool has_left(struct host *h)
{
	return own_campaign(h)->phase == IDLE;
}

static bool has_key(const struct host *h)
{
	for (unsigned i = 0; i < lun.count; i++)
		if (lun.nexus[i].host == h->number && lun.nexus[i].key &&
		    !rf_pr_key_test(lun.nexus[i].key))
			return true;
	return false;
}

static bool is_whole(struct host *h)
{
	for_each_host (other)
		if (!uses_all_paths(other) || !other->waits ||
		    other->campaign[h->number].phase == EVICTING)
			return false;
	return true;
}

static void await_all_hosts(uint64_t limit_us)
{
	for_each_host (h)
		h->stays_out = false;
	for_each_host (h)
		await(uses_all_paths, h, limit_us, "join with all its paths");
	for_each_host (h)
		await(is_whole, h, limit_us, "stay in the pool");
}

static void check_status(void)
{
	run_for(2 * mix.check_ms * MS);
	query_status(survivor);
	check_key_loss_report(survivor);
	if (survivor->status.present[0] != (1u << mix.hosts) - 1)
		report_violation("all hosts have joined, and a fencer reports the hosts 0x%x",
				 survivor->status.present[0]);
}

static void check_survivors_paths(void)
{
	check_returning_paths(survivor);
}

static void interrupt_storage(void)
{
	if (!one_in(4) || !array_has_room())
		return;
	for_each_path (p, survivor)
		path_cut(p);
	run_for(20 * SECOND);
	fencer_restart(survivor, 0);
	run_for(70 * SECOND);
	for_each_path (p, survivor)
		path_restore(p, false);
}

static void leave(struct host *h)
{
	h->stays_out = true;
	end_lease(h);
	await(has_left, h, 5 * SECOND, "leave the pool by itself");
	if (!h->is_read_only || !has_key(h))
		report_violation("host %u has left without its key or the read-only flag",
				 h->number + 1);
}

/*
 * Returns the time of an eviction without a wait. Linux's target admits a new session without a
 * key, which the evictor registers only when it needs that session.
 */
static uint64_t get_fast_limit(void)
{
	for_each_path (p, survivor)
		if (lun.nexus[p->nexus].key)
			return 500 * MS + mix.one_at_a_time * 30 * SECOND;
	return 2 * mix.check_ms * MS + 2 * SECOND + mix.one_at_a_time * 30 * SECOND;
}

/* The key of a host that has left is removed without a reset or a wait. */
static void remove_key_of_leaver(void)
{
	const uint64_t resets = counters.resets;

	run_for((mix.abort_ms + mix.check_ms) * MS); /* No failure is recent after this time. */
	leave(victim);
	supersede(survivor, victim);
	await(is_evicted, victim, get_fast_limit(), "lose its key without a wait");
	if (counters.resets != resets || has_key(victim))
		report_violation("the removal of a key has reset the LUN or failed");
}

/* An eviction needs nothing from its victim, and waits only if the array proves nothing. */
static void evict_dead_host(void)
{
	const bool is_fast = mix.array.is_lio ? mix.can_reset : is_abort_trusted();
	const bool loses_frame = can_lose_frames() && one_in(4);

	if (one_in(2))
		power_off(victim, 10 * SECOND);
	else
		pause_host(victim, 10 * SECOND);
	victim->stays_out = true;
	if (loses_frame)
		survivor->lost_frame = one_in(2) ? LOSES_COMMAND : LOSES_RESPONSE;
	supersede(survivor, victim);
	await(is_evicted, victim,
	      is_fast && !loses_frame ? get_fast_limit() : get_recovery_limit(),
	      "get evicted in time");
	survivor->lost_frame = LOSES_NOTHING;
	is_settled = false;
	outlast_faults();
}

/* Every host leaves without a peer and without a command, so the last key stays. */
static void leave_one_by_one(void)
{
	uint64_t changes;

	run_for(4 * mix.check_ms * MS);
	changes = counters.changes;
	for_each_host (h)
		leave(h);
	if (counters.changes != changes || lun.holder < 0)
		report_violation("a host that leaves has changed the reservation");
	await_all_hosts(get_recovery_limit());
}

static void pause_before_unregister(struct host *h)
{
	pause_fencer(h, draw_time(10 * MS, 2 * SECOND));
}

/*
 * The only one or two hosts with a key reboot, and get new sessions. Linux's target rejects
 * these when the old keys are removed. The reservation must survive their repair.
 */
static void reboot_last_hosts(void)
{
	struct host *const first = one_in(2) ? survivor : victim;

	is_settled = false;
	for_each_host (h)
		if (h < first || h > survivor) {
			leave(h);
			supersede(survivor, h);
			await(is_evicted, h, get_recovery_limit(), "lose its key");
		}
	for (struct host *h = first; h <= survivor; h++) {
		power_off(h, 0);
		h->before_unregister = pause_before_unregister;
		for_each_path (p, h)
			if (array_has_room())
				p->nexus = (unsigned)target_login(&lun, h->number, p->group);
	}
	for (struct host *h = first; h <= survivor; h++)
		await(uses_all_paths, h, get_recovery_limit(), "rejoin after a reboot");
	await_all_hosts(get_recovery_limit());
	for_each_host (h)
		h->before_unregister = NULL;
}

static bool is_evicted_at_last(struct host *h)
{
	if (is_evicted(h))
		return true;
	supersede(&hosts[(h->number + 1) % mix.hosts], h);
	return false;
}

/* A host that was interrupted at any point, and never returns, is evicted without its help. */
static void evict_absent_host(void)
{
	struct host *h = &hosts[rng_below(&sim_rng, mix.hosts)];
	struct host *evictor = &hosts[(h->number + 1) % mix.hosts];

	faults_end();
	if (!h->is_off && !one_in(8))
		return;
	h->stays_out = true;
	power_off(h, NEVER);
	outlast_faults();
	await(uses_all_paths, evictor, 2 * get_recovery_limit(), "join beside a dead host");
	await(is_evicted_at_last, h, 2 * get_recovery_limit(), "get evicted after its death");
	plug_in(h);
}

void check_pool(void)
{
	static void (*const scenarios[])(void) = {check_idle_array,      check_status,
						  check_survivors_paths, interrupt_storage,
						  remove_key_of_leaver,  evict_dead_host};
	const unsigned count = sizeof(scenarios) / sizeof(*scenarios);
	uint64_t epoch;

	evict_absent_host();
	outlast_faults();
	await_all_hosts(2 * get_recovery_limit());
	if (sweep.point)
		return;
	epoch = survivor->user_epoch;
	for (unsigned n = 0; n < 2 && !violated; n++) {
		const unsigned i = (unsigned)rng_below(&sim_rng, count);

		run_for((mix.grace_ms + mix.check_ms) * MS);
		is_settled = true;
		trace("scenario %u", i);
		scenarios[i]();
		await_all_hosts(get_recovery_limit());
	}
	if (survivor->user_epoch != epoch)
		report_violation("host 2 has lost its lease without an eviction");
	check_flushes(survivor);
	if (one_in(8))
		leave_one_by_one();
	else if (mix.array.is_lio && one_in(4))
		reboot_last_hosts();
	if (one_in(8) && !violated)
		check_old_evictor_of_pool(survivor, victim);
	else if (one_in(8) && !violated)
		check_old_victim_of_pool(survivor, victim);
	else if (one_in(3) && !violated)
		check_late_register(victim);
}
