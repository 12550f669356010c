/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the slots say of a change: who runs, who could follow, who has. */
#include "change.h"
#include "daemon/lib/sys/clock.h"

#include <string.h>

#define POLL_MS 20u
#define ANSWER_MS 30000u /* a daemon looks every 5 s at least, and asks its fences */
#define PASSING_MS 6000u /* a refusal may be of a busy moment */
#define LEASE_LEAST_MS 1000u

struct slots {
	uint32_t nodes, beating;
	uint64_t began_ns;
	struct rf_slot slot[RF_NODES_MAX + 1];
	bool beats[RF_NODES_MAX + 1];
};

static struct slots seen;

static void read_slots(struct rf_area *site)
{
	union rf_twin t;

	for (uint32_t n = 1; n <= seen.nodes; n++) {
		if (!rf_store_get(&site->store, (struct rf_place){RF_KIND_SLOT, 0, n, 0}, &t))
			continue;
		if (seen.slot[n].state && t.seq > seen.slot[n].seq && !seen.beats[n]) {
			seen.beats[n] = true;
			seen.beating++;
		}
		seen.slot[n] = t.slot;
	}
}

static void begin(struct rf_area *site)
{
	seen = (struct slots){.nodes = site->store.super.id.nodes, .began_ns = rf_boot_ns()};
	read_slots(site);
}

static int again(struct change *c, struct rf_area *site)
{
	rest_ms(POLL_MS);
	read_slots(site);
	return notice_keep(c);
}

static uint64_t waited_ms(void)
{
	return (rf_boot_ns() - seen.began_ns) / RF_MS_NS;
}

static bool joined(uint32_t node)
{
	return seen.slot[node].state != RF_SLOT_FREE;
}

#define refuse(node, text, ...) \
	fail(RF_EXIT_UNSAFE, "node %u (%s) " text, node, seen.slot[node].host, ##__VA_ARGS__)

int consent_possible(struct change *c)
{
	uint32_t lease_ms = change_old(c)->timing.lease_ms, count = 0;

	begin(&c->route.from);
	for (uint32_t n = 1; n <= seen.nodes; n++) {
		count += joined(n);
		if (!seen.slot[n].state)
			return fail(
				RF_EXIT_BAD_DATA,
				"the slot of node %u cannot be read: see `ringfence verify`",
				n);
		if (joined(n) && !(seen.slot[n].change & RF_CHANGE_ABLE))
			return refuse(n,
				      "is joined with a release that cannot follow a change: "
				      "upgrade or stop it. If it is gone for good: --offline");
	}
	if (!count)
		return fail(RF_EXIT_UNSAFE, "no daemon runs: say --offline");
	if (lease_ms < LEASE_LEAST_MS)
		return fail(RF_EXIT_UNSAFE,
			    "daemons restart within a lease to follow a change, and %u ms are "
			    "too few (%u): stop them all, and say --offline",
			    lease_ms, LEASE_LEAST_MS);
	return 0;
}

/* A daemon that is only cut off from the disks writes where it was, when they are back. No time
 * bounds that. Its slot is how it is remembered. */
int consent_no_straggler(struct change *c)
{
	bool reuses = false;

	for (unsigned i = 0; i < c->plan.disks; i++)
		reuses |= c->plan.offset_bytes[i] != 0;
	begin(&c->route.from);
	for (uint32_t n = 1; n <= seen.nodes && !c->wish->force; n++) {
		if (joined(n) && n > c->plan.super.id.nodes)
			return refuse(n, "is joined: stop it before its id is taken away. If "
					 "no ringfenced runs there: --force");
		if (joined(n) && reuses && seen.slot[n].change & RF_CHANGE_COPIED)
			return refuse(n, "has missed the last change, and could write to a "
					 "place that this one uses again: bring it back. If no "
					 "ringfenced runs there: --force");
	}
	return 0;
}

/* ---- before the decision ---- */

static uint32_t silence_ms(const struct rf_timing *t)
{
	return t->slot_timeout_ms > t->lease_ms ? t->slot_timeout_ms : t->lease_ms;
}

/* -1: not known yet. */
static int judge(const struct change *c, uint32_t n)
{
	static const char *const why[RF_CONSENTS] = {
		[RF_CONSENT_NO_DISKS] = "it does not reach all disks",
		[RF_CONSENT_NO_CONFIG] = "its configuration does not fit",
		[RF_CONSENT_NO_FENCE] = "one of its fences could not",
		[RF_CONSENT_NO_STATE] = "it has to be restarted first",
		[RF_CONSENT_NO_TIME] = "its disks are too slow for this lease; --offline works",
	};
	const struct rf_slot *s = &seen.slot[n];
	const struct rf_timing *t = &change_old(c)->timing;
	uint32_t answer =
		s->asked == rf_uuid_short(c->plan.super.id.area) && s->answer < RF_CONSENTS
			? s->answer
			: 0;

	if (!joined(n))
		return 0;
	if (!seen.beats[n])
		return waited_ms() < silence_ms(t) ? -1 : 0;
	if (n > c->plan.super.id.nodes)
		return refuse(n, "runs: stop it before its id is taken away");
	if (answer == RF_CONSENT_YES)
		return 0;
	if (answer && (answer <= RF_CONSENT_NO_CONFIG || waited_ms() > PASSING_MS))
		return refuse(n, "cannot follow: %s. Its log says more", why[answer]);
	return waited_ms() < ANSWER_MS + 2ull * t->heartbeat_ms
		       ? -1
		       : refuse(n, "does not answer: does one of its quorum disks hang?");
}

static int judge_votes(const struct rf_super *s)
{
	uint32_t voters = rf_map_count(s->voters, s->id.nodes), running = 0;
	uint32_t needed = s->quorum == RF_QUORUM_MAJORITY ? voters / 2 + 1 : 1;

	for (uint32_t n = 1; n <= seen.nodes; n++) {
		running += joined(n) && seen.beats[n] && rf_bit_get(s->voters, n - 1);
		if (joined(n) && !seen.beats[n])
			note("node %u (%s) is silent: it follows when it is back", n,
			     seen.slot[n].host);
	}
	if (!seen.beating)
		return fail(RF_EXIT_UNSAFE, "no daemon runs: say --offline");
	if (running < needed)
		return fail(RF_EXIT_UNSAFE,
			    "%u of %u voters run, and could elect nobody: name those with "
			    "--voters, and the others once they run",
			    running, voters);
	if (running == needed && running < voters)
		note("%u of %u voters run: there is no failover until one more does", running,
		     voters);
	return 0;
}

int consent_await(struct change *c)
{
	bool open = true;
	int rc = 0;

	begin(&c->route.from);
	while (open && !rc) {
		open = false;
		rc = again(c, &c->route.from);
		for (uint32_t n = 1; n <= seen.nodes && !rc; n++) {
			int verdict = judge(c, n);

			open |= verdict < 0;
			rc = verdict > 0 ? verdict : 0;
		}
	}
	return rc ? rc : judge_votes(&c->plan.super);
}

/* Of a node that did not leave, leases and writes are waited out (rules JOIN_WAIT, HELD). */
int consent_nobody_runs(struct change *c, struct rf_area *site)
{
	uint32_t ms = 4 * site->store.super.timing.heartbeat_ms;
	struct rf_old_leases old;
	int rc = 0;

	begin(site);
	rf_legacy_leases(&site->store, RF_ALL_DISKS, &old);
	for (uint32_t n = 1; n <= seen.nodes; n++)
		ms = joined(n) && old.settle_ms > ms ? old.settle_ms : ms;
	note("watching the slots for %u ms", ms);
	while (!rc && !seen.beating && waited_ms() < ms)
		rc = again(c, site);
	for (uint32_t n = 1; n <= seen.nodes && !rc; n++)
		if (seen.beats[n])
			rc = refuse(n,
				    "runs: stop ringfenced everywhere, or leave --offline out");
	return rc;
}

/* ---- after it ---- */

int consent_await_settled(struct change *c)
{
	struct rf_route *r = &c->route;
	int rc = 0;

	if (!r->to.present)
		return fail(RF_EXIT_IO,
			    "%s: the new area is not found there: attach its disks, or see "
			    "--abandon in ringfence-change(8)",
			    r->notice.to.path[0]);
	begin(&r->to);
	while (!rc && r->progress != RF_PROGRESS_SETTLED) {
		enum rf_progress was = r->progress;

		rc = again(c, &r->to);
		r->progress = rf_store_progress(&r->to.store);
		if (r->progress == RF_PROGRESS_FOUNDED && was != r->progress)
			note("the new area is in use; what is left of the old one ends in %.1f "
			     "s",
			     r->notice.settle_ms / 1000.0);
		if (!rc && waited_ms() > ANSWER_MS + 3ull * r->notice.settle_ms)
			rc = fail(RF_EXIT_TIMED_OUT,
				  "the change is decided, and no daemon has finished it: the "
				  "next one that runs will. If none does: --finish --offline");
	}
	for (uint32_t n = 1; n <= seen.nodes && !rc; n++)
		if (joined(n) && seen.slot[n].change & RF_CHANGE_COPIED)
			note("node %u (%s) has not come along yet", n, seen.slot[n].host);
	return rc;
}
