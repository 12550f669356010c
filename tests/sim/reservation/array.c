/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the model of array/target.h in virtual time. A write may stall in the back end. It
 * cannot be cancelled then, and an abort or a reset waits for it.
 */
#include "ringfence/reservation.h"
#include "world.h"

struct target lun;
uint64_t array_down_until;

static struct accepted_write {
	struct write write;
	uint64_t at;
} accepted[WRITES_MAX];

void array_begin(void)
{
	target_init(&lun, &mix.array);
	array_down_until = 0;
	/* An interrupted array test has left its key on a former session. */
	if (!mix.array.nvme && one_in(8))
		lun.nexus[target_login(&lun, 0, 0)].key = rf_pr_key_for_test(0);
}

bool array_has_room(void)
{
	return lun.count + 2 * PATHS_MAX <= NEXUS_MAX;
}

static bool removes_newer_key(const struct pr_command *o)
{
	return (o->action == OUT_PREEMPT || o->action == OUT_PREEMPT_ABORT) &&
	       rf_pr_key_epoch(o->other) > rf_pr_key_epoch(o->key);
}

void array_execute(unsigned nexus, const struct pr_command *o, struct pr_response *a)
{
	const bool is_change = !o->in && o->action < OUT_RESET;

	counters.commands++;
	counters.changes += is_change;
	counters.resets += !o->in && o->action == OUT_RESET;
	target_execute(&lun, now, nexus, o, a);
	trace("  array: host %u.%u %s%u %016lx %016lx -> %02x/%x/%02x, %lu ms",
	      lun.nexus[nexus].host + 1, nexus, o->in ? "in " : "out ", o->action, o->key,
	      o->other, a->status, a->sense, a->asc, (unsigned long)(a->takes_us / MS));
	if (lun.misuse)
		report_violation("host %u: %s", lun.nexus[nexus].host + 1,
				 target_describe_misuse(lun.misuse));
	else if (is_change && !is_pool && removes_newer_key(o))
		report_violation("host %u preempts a newer key", lun.nexus[nexus].host + 1);
	else if (is_change && o->action == OUT_CLEAR)
		report_violation("host %u sends CLEAR", lun.nexus[nexus].host + 1);
	if (is_change && a->status == SAM_GOOD)
		writers_wake(&hosts[lun.nexus[nexus].host]);
}

static void on_write_end(void *who, uint64_t index)
{
	const struct accepted_write w = accepted[index];
	const bool is_abandoned = lun.write[index].is_abandoned;

	(void)who;
	if (target_end_write(&lun, now, (unsigned)index))
		oracle_landed(&w.write, w.at);
	if (!is_abandoned)
		complete_write(&w.write);
}

void abandon_writes(struct path *p)
{
	for (unsigned i = 0; i < WRITES_MAX; i++) {
		struct target_write *w = &lun.write[i];

		if (!w->used || w->is_abandoned || w->nexus != p->nexus)
			continue;
		trace("host %u.%u: gives up a write that the array has accepted",
		      p->host->number + 1, p->nexus);
		w->is_abandoned = true;
		complete_write(&accepted[i].write);
		retry_write(&accepted[i].write);
	}
}

static uint8_t start_write(struct path *p, const struct write *w, uint64_t us, bool stalls)
{
	struct pr_response a;
	const int index = target_start_write(&lun, p->nexus, now + us, stalls, &a);

	if (index >= 0) {
		accepted[index] = (struct accepted_write){*w, now};
		schedule_event(us, on_write_end, NULL, (uint64_t)index);
	}
	if (stalls && index >= 0)
		trace("  array: a write of host %u.%u stalls for %lu ms", p->host->number + 1,
		      p->nexus, (unsigned long)(us / MS));
	counters.refused += a.status == SAM_CONFLICT;
	return a.status;
}

/* Without a reservation, no abort selects a write, and only the grace period covers it (A4). */
uint8_t array_write(struct path *p, const struct write *w, uint64_t lands_in)
{
	const bool stalls = mix.stall_us && lun.holder >= 0 && one_in(4);

	return start_write(p, w, stalls ? rng_edge(&sim_rng, MS, mix.stall_us) : lands_in,
			   stalls);
}

void stall_write(struct path *p, uint64_t us)
{
	struct host *h = p->host;

	lun.nexus[p->nexus].attentions = 0;
	if (start_write(p, &(struct write){h, h->user_epoch, h->boots}, us, true) != SAM_GOOD)
		report_violation("the array rejects a write of the active host %u",
				 h->number + 1);
	h->in_flight++;
}

/* Returns true if only a key keeps a superseded program from writing. */
static bool relies_on_keys(void)
{
	for_each_host (h)
		if (mix.gate != GATE_DEADLINE &&
		    h->user_epoch != leases[get_lease(h)].claimed && h->user_epoch)
			return true;
	return false;
}

static void fail_queued_writes(void *who, uint64_t arg)
{
	(void)who, (void)arg;
	for_each_host (h)
		discard_queued_writes(h);
}

/*
 * An array without APTPL is defective, and no driver can fence while it has no keys. Its
 * restart therefore outlasts the deadline of a gate and the writes below that gate. Without
 * such a gate, it restarts only while no superseded program runs.
 */
void array_restart(void)
{
	if (!mix.array.aptpl && relies_on_keys())
		return;
	trace("array: restarts");
	target_power_cut(&lun);
	if (mix.array.aptpl)
		return;
	array_down_until = now + mix.lease_us + mix.grace_ms * MS;
	/* A write that has left its queue before this event arrives during the restart. */
	schedule_event(mix.lease_us, fail_queued_writes, NULL, 0);
}
