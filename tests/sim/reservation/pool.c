/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the hosts of a pool (--pool). Each host runs one fencer for each host lease. Hosts
 * join, leave and evict each other at random, and their programs keep writing for some time
 * after the end of a lease. Hosts also lose power while they change a registration. No write
 * of an epoch may land after that epoch was excluded or revoked.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fence/fencer/driver.h"
#include "world.h"

#define HEARTBEAT_US (100 * MS)
#define EPOCHS_MAX 1024u
#define OUTAGE_US (5 * SECOND)

static struct lease {
	enum { JOINING, ACTIVE, LEAVING } phase;
	uint64_t claimed;  /* The newest epoch that any host has claimed. */
	uint64_t excluded; /* No write of an epoch before this one may land. */
	/* The time at which programs began to write in each epoch, or 0. */
	uint64_t used_since[EPOCHS_MAX];
	uint64_t joined_at;
	bool is_off;    /* The host has no power, and an administrator has confirmed that. */
	bool is_doomed; /* The host loses power permanently when it next leaves. */
	/* These faults hit the host when it next replaces the test key of a restored path. */
	enum { NO_FAULT, TWO_EVICTIONS, REPEATED_EVICTION, EVICTION_AND_OUTAGE } restore_fault;
	bool pauses_again; /* The host is also paused after it has replaced that key. */
	bool is_unaware;   /* The host does not learn that its lease has been claimed. */
} leases[HOSTS_MAX];

static struct pool_fencer {
	struct fiber fiber;
	struct host *host;
	unsigned lease;
	void *state;
	uint64_t epoch; /* The epoch that the host has claimed in the lease, or 0. */
} fencers[HOSTS_MAX][HOSTS_MAX];

static bool is_recovering;
static uint64_t victim_epoch; /* The epoch of host 1 that the recovery check evicts. */

static struct rf_fence_reply serve_request(struct pool_fencer *f, uint32_t verb)
{
	const struct rf_fence_request q = {.verb = verb,
					   .epoch = f->epoch,
					   .evidence = f->lease != f->host->number &&
						       leases[f->lease].phase == JOINING,
					   .node = f->host->number + 1,
					   .volume = f->lease};
	struct rf_fence_reply r = {.epoch = q.epoch, .result = RF_FENCE_FAILED};
	uint64_t excluded = verb == RF_FENCE_EVICT    ? q.epoch
			    : verb == RF_FENCE_REVOKE ? q.epoch + 1
						      : 0;

	if (rng_below(&sim_rng, 2)) /* A pool of several LUNs prepares each request. */
		rf_driver_reservation.prepare(f->state, &q);
	rf_driver_reservation.serve(f->state, &q, &r);
	if (verb != RF_FENCE_GRANT)
		trace("host %u: lease %u verb %u epoch %lu: result %u %s", q.node, f->lease + 1,
		      verb, (unsigned long)q.epoch, r.result, r.text);
	if (r.result == RF_FENCE_OK && excluded > leases[f->lease].excluded) {
		leases[f->lease].excluded = excluded;
		counters.grants++;
	}
	return r;
}

static void stop_programs(void *owner, uint64_t epoch)
{
	struct host *h = owner;

	if (h->user_epoch == epoch)
		h->user_epoch = 0;
}

static void end_lease(struct host *h)
{
	if (leases[h->number].phase != ACTIVE)
		return;
	leases[h->number].phase = LEAVING;
	schedule_event(rng_scale(&sim_rng, MS, 3 * SECOND), stop_programs, h, h->user_epoch);
}

static void renew_lease(struct pool_fencer *f)
{
	struct lease *l = &leases[f->lease];

	if (serve_request(f, RF_FENCE_GRANT).result != RF_FENCE_OK || l->phase != ACTIVE)
		return;
	/* The core takes no lock before it has confirmed that the epoch is still the newest. */
	if (l->claimed == f->epoch && !f->host->user_epoch) {
		f->host->user_epoch = f->epoch;
		l->used_since[f->epoch] = now;
	} else if (l->claimed > f->epoch && !l->is_unaware &&
		   (is_recovering || !rng_below(&sim_rng, 20))) {
		end_lease(f->host);
	}
}

static uint64_t claim_epoch(struct lease *l)
{
	if (l->claimed + 1 == EPOCHS_MAX)
		abort();
	return ++l->claimed;
}

static void step_own_lease(struct pool_fencer *f)
{
	struct lease *l = &leases[f->lease];
	struct rf_fence_reply event = {0};

	if (l->phase == JOINING) {
		f->epoch = f->epoch ? f->epoch : claim_epoch(l);
		if (serve_request(f, RF_FENCE_EVICT).result == RF_FENCE_OK) {
			l->phase = ACTIVE;
			l->joined_at = now;
		} else if (l->claimed > f->epoch) {
			l->phase = LEAVING;
		}
	} else if (l->phase == ACTIVE) {
		renew_lease(f);
	} else if (serve_request(f, RF_FENCE_REVOKE).result == RF_FENCE_OK) {
		f->epoch = 0;
		l->phase = JOINING;
		fiber_sleep(rng_scale(&sim_rng, MS, 2 * SECOND));
	}
	if (f->host->timer_at <= now && rf_driver_reservation.read_event(f->state, &event)) {
		trace("host %u: shut: %s", f->lease + 1, event.text);
		if (l->phase == JOINING)
			l->phase = LEAVING;
		end_lease(f->host);
	}
}

static void step_foreign_lease(struct pool_fencer *f)
{
	if (f->epoch && (serve_request(f, RF_FENCE_EVICT).result == RF_FENCE_OK ||
			 leases[f->lease].claimed > f->epoch))
		f->epoch = 0;
}

static void run_pool_fencer(void *owner)
{
	struct pool_fencer *f = owner;
	const struct {
		const char *key;
		unsigned value;
	} numbers[] = {{"volume", f->lease},          {"pool-host", f->lease + 1},
		       {"node", f->host->number + 1}, {"pool-self", f->host->number + 1},
		       {"grace-ms", mix.grace_ms},    {"check-ms", mix.check_ms},
		       {"abort-ms", mix.abort_ms}};
	enum { COUNT = sizeof(numbers) / sizeof(*numbers) };
	char *params[COUNT + 3] = {"device=/dev/mapper/data",
				   "area=00112233445566778899aabbccddeeff"};
	char text[COUNT][32], err[160];

	for (unsigned i = 0; i < COUNT; i++) {
		snprintf(text[i], sizeof(text[i]), "%s=%u", numbers[i].key, numbers[i].value);
		params[2 + i] = text[i];
	}
	if (rf_driver_reservation.start(&f->state, params, err, sizeof(err)))
		abort();
	rf_driver_reservation.begin(f->state);
	for (;; fiber_sleep(HEARTBEAT_US)) {
		if (f->lease == f->host->number)
			step_own_lease(f);
		else
			step_foreign_lease(f);
	}
}

void pool_start_fencers(struct host *h)
{
	for (unsigned k = 0; k < mix.hosts && !leases[h->number].is_off; k++) {
		struct pool_fencer *f = &fencers[h->number][k];

		f->host = h;
		f->lease = k;
		fiber_start(&f->fiber, h, run_pool_fencer, f);
	}
}

void pool_stop_fencers(const struct host *h)
{
	for (unsigned k = 0; k < mix.hosts; k++) {
		struct pool_fencer *f = &fencers[h->number][k];

		fiber_end(&f->fiber);
		if (f->state)
			rf_driver_reservation.stop(f->state);
		f->state = NULL;
	}
}

void pool_begin(void)
{
	memset(leases, 0, sizeof(leases));
	for (unsigned i = 0; i < HOSTS_MAX * HOSTS_MAX; i++)
		fencers[i / HOSTS_MAX][i % HOSTS_MAX].epoch = 0;
	is_recovering = false;
}

void pool_evict(const struct host *evictor, const struct host *victim)
{
	struct pool_fencer *f = &fencers[evictor->number][victim->number];

	if (leases[evictor->number].phase == ACTIVE && !f->epoch)
		f->epoch = claim_epoch(&leases[victim->number]);
}

static void start_eviction(const struct host *victim)
{
	pool_evict(
		&hosts[(victim->number + 1 + rng_below(&sim_rng, mix.hosts - 1)) % mix.hosts],
		victim);
}

void pool_disturb(struct host *h)
{
	if (is_recovering)
		return;
	if (rng_below(&sim_rng, 3))
		start_eviction(h);
	else
		end_lease(h);
}

void pool_before_register(struct host *h)
{
	if (is_recovering || !h->user_epoch || rng_below(&sim_rng, 2))
		return;
	start_eviction(h);
	if (rng_below(&sim_rng, 2))
		return;
	trace("host %u: is paused before a REGISTER", h->number + 1);
	h->frozen_until = now + rng_scale(&sim_rng, 200 * MS, 5 * SECOND);
	fiber_sleep(0);
}

static void evict_first_host(void *fencer, uint64_t arg)
{
	(void)arg;
	((struct pool_fencer *)fencer)->epoch = claim_epoch(&leases[0]);
}

static void restart_fencers(void *host, uint64_t arg)
{
	(void)arg;
	fencer_restarts(host);
}

/* Interrupts or resumes all paths of a host, which keep their sessions. */
static void set_outage(void *owner, uint64_t is_cut)
{
	struct host *h = owner;

	for (unsigned i = 0; i < mix.paths; i++)
		h->path[i].cut = h->path[i].is_offline = is_cut;
}

void pool_before_test_key_change(struct host *h)
{
	struct lease *l = &leases[h->number];
	const bool has_outage = l->restore_fault == EVICTION_AND_OUTAGE;
	const bool is_repeated = l->restore_fault == REPEATED_EVICTION;

	if (l->restore_fault == NO_FAULT)
		return;
	l->is_unaware = has_outage;
	l->restore_fault = NO_FAULT;
	target_stall_write(h, has_outage ? 5 * OUTAGE_US : mix.abort_ms * MS);
	evict_first_host(&fencers[1][0], 0);
	if (is_repeated)
		schedule_event(2 * HEARTBEAT_US + 100 * MS, restart_fencers, &hosts[1], 0);
	else if (!has_outage)
		schedule_event(2 * HEARTBEAT_US + 50 * MS, evict_first_host, &fencers[2][0], 0);
	trace("host %u: is paused before it replaces a test key", h->number + 1);
	h->frozen_until = now + 2 * HEARTBEAT_US;
	fiber_sleep(0);
	if (has_outage) {
		schedule_event(1, set_outage, h, true);
		schedule_event(OUTAGE_US, set_outage, h, false);
	}
}

void pool_after_test_key_change(struct host *h)
{
	struct lease *l = &leases[h->number];

	if (!l->pauses_again || l->restore_fault != NO_FAULT)
		return;
	l->pauses_again = false;
	trace("host %u: is paused after it has replaced a test key", h->number + 1);
	h->frozen_until = now + 5 * SECOND;
	fiber_sleep(0);
}

static void power_on(void *owner, uint64_t arg)
{
	struct host *h = owner;

	(void)arg;
	leases[h->number].is_off = h->is_read_only = false;
	fencer_starts(h);
}

void pool_power_off(void *owner, uint64_t arg)
{
	struct host *h = owner;
	struct lease *l = &leases[h->number];

	(void)arg;
	/* The model cannot discard the writes in a host's queue. */
	if (l->is_off || h->queued_writes)
		return;
	trace("host %u: loses power", h->number + 1);
	fencer_dies(h);
	for (unsigned k = 0; k < mix.hosts; k++)
		fencers[h->number][k].epoch = 0;
	h->user_epoch = 0;
	l->phase = JOINING;
	l->is_off = true;
	start_eviction(h);
	/* A reboot outlasts the writes of the host (ringfence-reservation(7)). */
	if (!l->is_doomed)
		schedule_event(mix.grace_ms * MS + mix.stall_us + SECOND, power_on, h, 0);
}

void pool_on_unsettled_key(struct host *h, bool unregisters)
{
	if (is_recovering ? leases[h->number].is_doomed && (unregisters || mix.paths == 1)
			  : !rng_below(&sim_rng, 16))
		schedule_event(rng_scale(&sim_rng, 10, 5 * MS), pool_power_off, h, 0);
}

void pool_check_write(const struct admission *a)
{
	const struct lease *l = &leases[a->host->number];
	uint64_t epoch = l->claimed;

	while (epoch && (!l->used_since[epoch] || l->used_since[epoch] > a->submitted))
		epoch--;
	if (epoch >= l->excluded)
		return;
	report_violation("a write of host %u, epoch %lu, admitted %.3f ms before, "
			 "landed after that epoch was excluded",
			 a->host->number + 1, (unsigned long)epoch,
			 (double)(now - a->at) / (double)MS);
}

static bool can_all_hosts_write(void)
{
	for (unsigned i = 0; i < mix.hosts; i++) {
		struct rf_fence_request q = {
			.verb = RF_FENCE_STATUS, .node = i + 1, .volume = i};
		struct rf_fence_reply r = {0};

		if (leases[i].phase != ACTIVE || hosts[i].user_epoch != leases[i].claimed ||
		    hosts[i].is_read_only || !fencers[i][i].state)
			return false;
		for (unsigned k = 0; k < mix.paths; k++)
			if (!target_lets_write(hosts[i].path[k].nexus))
				return false;
		rf_driver_reservation.serve(fencers[i][i].state, &q, &r);
		if (r.present[0] != (1u << mix.hosts) - 1)
			return false;
	}
	return true;
}

static bool is_first_host_evicted(void)
{
	return leases[0].excluded > victim_epoch;
}

static void await(bool (*condition)(void), const char *goal)
{
	for (unsigned i = 0; i < 120 && !violated && !condition(); i++)
		run_for(SECOND);
	if (!condition())
		report_violation("all faults have ended, but the pool fails to %s", goal);
}

static void interrupt_storage(void)
{
	for (unsigned i = 0; i < mix.hosts * mix.paths; i++)
		hosts[i / mix.paths].path[i % mix.paths].cut = true;
	run_for(60 * SECOND);
	fencer_restarts(&hosts[1]);
	run_for(70 * SECOND);
	faults_end();
}

static bool can_restore_path(void)
{
	return mix.paths > 1 && mix.forgets_sessions && !target_is_nearly_full();
}

static bool has_fault_occurred(void)
{
	return leases[0].restore_fault == NO_FAULT;
}

/* Lets host 1 put its key on a returning path just after host 2 has preempted that key. */
static void evict_during_restore(void)
{
	path_cut(&hosts[0].path[1]);
	schedule_event(SECOND, path_restore, &hosts[0].path[1], 0);
	await(has_fault_occurred, "restore a path");
}

/*
 * While the abort of host 2 waits for a stalled write, host 3 evicts host 1 as well. Host 1
 * either removes its returned key in time (rule PR_POOL_UNDONE), or is paused (PR_POOL_NEXT).
 */
static void evict_twice_during_restore(void)
{
	if (mix.hosts < 3 || !can_restore_path())
		return;
	leases[0].restore_fault = TWO_EVICTIONS;
	leases[0].pauses_again = rng_below(&sim_rng, 2);
	evict_during_restore();
	await(can_all_hosts_write, "let an evicted host rejoin");
}

/* A new fencer of host 2 repeats the eviction in the same epoch (rule PR_POOL_UNDONE). */
static void repeat_eviction_during_restore(void)
{
	if (!can_restore_path())
		return;
	leases[0].restore_fault = REPEATED_EVICTION;
	evict_during_restore();
	await(can_all_hosts_write, "let an evicted host rejoin");
}

/*
 * An outage lets the read of rule PR_POOL_UNDONE fail. Host 1 must remove the returned key
 * afterwards, while the abort of host 2 still waits for a stalled write.
 */
static void lose_paths_during_restore(void)
{
	if (!can_restore_path() || mix.abort != ABORT_GOOD || mix.aborts_locally)
		return;
	leases[0].restore_fault = EVICTION_AND_OUTAGE;
	evict_during_restore();
	run_for(4 * OUTAGE_US);
	if (target_lets_write(hosts[0].path[1].nexus))
		report_violation("host 1 still has a key that it registered after the preempt");
	leases[0].is_unaware = false;
	await(can_all_hosts_write, "let an evicted host rejoin");
}

/* Makes a host leave under load and lose power between its commands. */
static void fail_while_leaving(struct host *h, uint64_t stall_us)
{
	mix.stall_us = stall_us;
	mix.depth = 8;
	run_for(SECOND);
	leases[h->number].is_doomed = true;
	end_lease(h);
	run_for(200 * MS);
	mix.stall_us = 0;
}

/* Checks that all hosts rejoin, and that host 2 keeps its lease through an outage and an
 * eviction. */
void pool_check_recovery(void)
{
	uint64_t epoch, stall_us = mix.stall_us;

	is_recovering = true;
	faults_end();
	run_for(10 * SECOND);
	for (unsigned i = 0; i < mix.hosts * mix.paths; i++)
		if (hosts[i / mix.paths].user_epoch &&
		    !hosts[i / mix.paths].path[i % mix.paths].is_held &&
		    target_is_blocked(hosts[i / mix.paths].path[i % mix.paths].nexus))
			report_violation("a registered path of an active host rejects writes");
	await(can_all_hosts_write, "register all hosts");
	/* Only a join removes an unsettled key from a session that no longer exists. */
	end_lease(&hosts[0]);
	await(can_all_hosts_write, "let a host rejoin");
	epoch = hosts[1].user_epoch;
	evict_twice_during_restore();
	repeat_eviction_during_restore();
	lose_paths_during_restore();
	check_returning_paths(&hosts[1]);
	check_idle_array();
	if (!violated)
		check_key_loss_report(&fencers[1][1].fiber, fencers[1][1].state);
	if (!rng_below(&sim_rng, 16))
		interrupt_storage();
	victim_epoch = hosts[0].user_epoch;
	if (stall_us || rng_below(&sim_rng, 2))
		fail_while_leaving(&hosts[0], stall_us);
	if (can_lose_frames())
		hosts[1].lost_frame = (enum lost_frame)rng_below(&sim_rng, 3);
	hosts[0].frozen_until = now + 300 * SECOND;
	for (unsigned i = 0; i < 120 && !violated && leases[0].claimed == victim_epoch; i++) {
		start_eviction(&hosts[0]);
		run_for(SECOND);
	}
	await(is_first_host_evicted, "evict a host");
	if (leases[1].phase != ACTIVE || hosts[1].user_epoch != epoch)
		report_violation("host 2 has lost its lease without an eviction");
}
