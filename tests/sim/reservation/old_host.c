/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks a cluster in the middle of its upgrade. A script sends the commands of release 0.4.0,
 * and decides by the keys as that release does. The layout of its keys is repeated here,
 * because it must not follow a change of ringfence/reservation.h.
 */
#include "world.h"

#define UNSETTLED (1ull << 39)
#define EPOCH_MASK (UNSETTLED - 1)
#define NODE_SHIFT 40u
#define LEASE_MASK (0xffffull << 48) /* These bits are the magic number and the tag. */

/* Returns the key of a host's newest epoch, as the array lists it. */
static uint64_t find_key(const struct host *h)
{
	uint64_t newest = 0;

	for (const struct target_nexus *x = lun.nexus; x < lun.nexus + lun.count; x++)
		if (x->key >> 56 == 'R' && (uint8_t)(x->key >> NODE_SHIFT) == h->number + 1 &&
		    (x->key & EPOCH_MASK) > (newest & EPOCH_MASK))
			newest = x->key;
	if (!newest)
		report_violation("0.4.0 finds no key of host %u", h->number + 1);
	return newest;
}

static void send(const struct path *p, enum action action, uint64_t key, uint64_t other)
{
	const struct pr_command o = {.action = action,
				     .type = is_pool ? ALL_REGISTRANTS : REGISTRANTS_ONLY,
				     .key = key,
				     .other = other,
				     .aptpl = mix.array.aptpl,
				     .cancel_us = MS};
	struct pr_response a;

	do
		array_execute(p->nexus, &o, &a);
	while (a.sense == SENSE_UNIT_ATTENTION);
	if (a.status != SAM_GOOD)
		report_violation("the array rejects action %u of 0.4.0", action);
	run_for(a.takes_us + MS);
}

static void set_key(const struct path *p, uint64_t key)
{
	send(p, OUT_REGISTER, lun.nexus[p->nexus].key, key);
}

static void downgrade(struct host *h)
{
	trace("host %u: runs 0.4.0", h->number + 1);
	fencer_kill(h);
	daemon_kill(h);
	h->is_old = true;
	h->is_read_only = false;
}

static void remove_key(const struct host *old, uint64_t own, uint64_t victim)
{
	const bool aborts = mix.array.abort == ABORT_GOOD && !(is_pool && mix.array.is_lio);

	if (!lun.nexus[old->path->nexus].key)
		set_key(old->path, own);
	send(old->path, aborts ? OUT_PREEMPT_ABORT : OUT_PREEMPT, own, victim);
}

static void open_old_epoch(unsigned lease, uint64_t epoch)
{
	leases[lease].opened = epoch;
	oracle_exclude(lease, epoch);
}

/*
 * 0.4.0 trusts its abort if the holder's key is settled. Otherwise it waits for a pending abort
 * of that holder first, and for the grace period afterwards.
 */
static void take_over_as_old_host(struct host *old, const struct host *dead)
{
	const uint64_t victim = find_key(dead), epoch = ++leases[0].claimed;
	const uint64_t key = (victim & LEASE_MASK) | (old->number + 1ull) << NODE_SHIFT | epoch;

	if (victim & UNSETTLED)
		run_for(mix.abort_ms * MS);
	for_each_path (p, old)
		set_key(p, key | UNSETTLED);
	remove_key(old, key | UNSETTLED, victim);
	if (victim & UNSETTLED || !is_abort_trusted())
		run_for(mix.grace_ms * MS);
	for_each_path (p, old)
		set_key(p, key);
	open_old_epoch(0, epoch);
	old->user_epoch = epoch;
	writers_wake(old);
}

static bool holds_reservation(struct host *h)
{
	return lun.holder >= 0 && lun.nexus[lun.holder].host == h->number;
}

/*
 * A new host dies while its abort waits for a stalled write. The old host takes over without
 * help, and a new host then takes over from it.
 */
void check_old_host_of_volume(struct host *leader, struct host *next)
{
	struct host *old = next, *dead = leader;

	is_settled = false;
	if (mix.hosts == 3 && is_abort_trusted()) {
		old = &hosts[3 - leader->number - next->number];
		dead = next;
		stall_write(leader->path, mix.abort_ms * MS - 100 * MS);
		supersede(next, next);
		await(holds_reservation, next, get_recovery_limit(), "preempt the leader");
	}
	power_off(dead, NEVER);
	power_off(old, 0);
	while (old->is_off && !violated)
		run_for(10 * MS);
	downgrade(old);
	take_over_as_old_host(old, dead);
	plug_in(dead);
	run_for(SECOND);
	supersede(dead, dead);
	await(is_active, dead, get_recovery_limit(), "take over from 0.4.0");
	run_for(SECOND);
}

/* 0.4.0 does not evict an unsettled key unless an administrator confirms the power-off. */
void check_old_evictor_of_pool(struct host *old, struct host *victim)
{
	const uint64_t key = find_key(victim);

	downgrade(old);
	power_off(victim, NEVER);
	if (key & UNSETTLED)
		report_violation("0.4.0 cannot evict a dead host with the key %016lx", key);
	remove_key(old, find_key(old), key);
	run_for(mix.abort_ms * MS);
	open_old_epoch(victim->number, ++leases[victim->number].claimed);
	plug_in(victim);
	await(uses_all_paths, victim, get_recovery_limit(), "join beside 0.4.0");
}

static bool has_no_campaign(struct host *evictor)
{
	return evictor->campaign[0].phase == IDLE;
}

/* 0.4.0 marks its key, and is paused before it registers a path that already carries data. */
void check_old_victim_of_pool(struct host *evictor, struct host *old)
{
	const uint64_t key = find_key(old);
	struct path *p = &old->path[mix.paths - 1];

	if (mix.paths < 2 || mix.array.nvme || !array_has_room())
		return;
	downgrade(old);
	p->nexus = (unsigned)target_login(&lun, old->number, p->group);
	set_key(old->path, key | UNSETTLED);
	pause_host(old, 3 * mix.abort_ms * MS + 2 * SECOND);
	supersede(evictor, old);
	run_for(old->frozen_until - now);
	set_key(p, key | UNSETTLED);
	mix.write_us = 20 * MS;
	run_for(SECOND);
	old->user_epoch = 0;
	discard_queued_writes(old);
	run_for(10 * MS);
	old->shows_open = false;
	await(has_no_campaign, evictor, get_recovery_limit(), "evict 0.4.0 when it is quiet");
}
