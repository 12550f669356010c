/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the slots say of a change: who runs, who could follow, who has. */
#include "change.h"
#include "daemon/lib/sys/clock.h"

#include <string.h>

#define POLL_MS 20u
#define ACK_TIMEOUT_MS 30000u   /* a daemon looks every 5 s at least, and asks its fences */
#define TRANSIENT_NACK_MS 6000u /* a refusal may be of a busy moment */
#define LEASE_MIN_MS 1000u

struct slot_monitor {
	uint32_t nodes, alive_count;
	uint64_t start_ns;
	struct rf_slot slot[RF_NODES_MAX + 1];
	bool is_alive[RF_NODES_MAX + 1];
};

static struct slot_monitor monitor;

static void update_slot_monitor(struct rf_area *disk_set)
{
	union rf_decoded_record t;

	for (uint32_t n = 1; n <= monitor.nodes; n++) {
		if (!rf_store_get(&disk_set->store,
				  (struct rf_record_id){RF_KIND_SLOT, 0, n, 0}, &t))
			continue;
		if (monitor.slot[n].state && t.seq > monitor.slot[n].seq &&
		    !monitor.is_alive[n]) {
			monitor.is_alive[n] = true;
			monitor.alive_count++;
		}
		monitor.slot[n] = t.slot;
	}
}

static void start_slot_monitor(struct rf_area *disk_set)
{
	monitor = (struct slot_monitor){.nodes = disk_set->store.super.id.nodes,
					.start_ns = rf_boot_ns()};
	update_slot_monitor(disk_set);
}

static int poll_slot_monitor(struct change *c, struct rf_area *disk_set)
{
	tool_sleep_ms(POLL_MS);
	update_slot_monitor(disk_set);
	return change_record_renew(c);
}

static uint64_t monitor_elapsed_ms(void)
{
	return (rf_boot_ns() - monitor.start_ns) / RF_MS_NS;
}

static bool is_node_joined(uint32_t node)
{
	return monitor.slot[node].state != RF_SLOT_FREE;
}

#define fail_for_node(node, text, ...) \
	fail(RF_EXIT_UNSAFE, "node %u (%s) " text, node, monitor.slot[node].host, ##__VA_ARGS__)

int node_acks_check_support(struct change *c)
{
	uint32_t lease_ms = change_old_super(c)->timing.lease_ms, count = 0;

	start_slot_monitor(&c->redirect.old_area);
	for (uint32_t n = 1; n <= monitor.nodes; n++) {
		count += is_node_joined(n);
		if (!monitor.slot[n].state)
			return fail(
				RF_EXIT_BAD_DATA,
				"the slot of node %u cannot be read: see `ringfence verify`",
				n);
		if (is_node_joined(n) && !(monitor.slot[n].change & RF_CHANGE_ABLE))
			return fail_for_node(
				n, "is joined with a release that cannot follow a change: "
				   "upgrade or stop it. If it is gone for good: --offline");
	}
	if (!count)
		return fail(RF_EXIT_UNSAFE, "no daemon runs: say --offline");
	if (lease_ms < LEASE_MIN_MS)
		return fail(RF_EXIT_UNSAFE,
			    "daemons restart within a lease to follow a change, and %u ms are "
			    "too few (%u): stop them all, and say --offline",
			    lease_ms, LEASE_MIN_MS);
	return 0;
}

/* A daemon that is only cut off from the disks writes where it was, when they are back. No time
 * bounds that. Its slot is how it is remembered. */
int node_acks_check_lagging(struct change *c)
{
	bool reuses = false;

	for (unsigned i = 0; i < c->plan.disks; i++)
		reuses |= c->plan.offset_bytes[i] != 0;
	start_slot_monitor(&c->redirect.old_area);
	for (uint32_t n = 1; n <= monitor.nodes && !c->request->force; n++) {
		if (is_node_joined(n) && n > c->plan.super.id.nodes)
			return fail_for_node(
				n, "is joined: stop it before its id is taken away. If "
				   "no ringfenced runs there: --force");
		if (is_node_joined(n) && reuses && monitor.slot[n].change & RF_CHANGE_COPIED)
			return fail_for_node(
				n, "has missed the last change, and could write to a "
				   "place that this one uses again: bring it back. If no "
				   "ringfenced runs there: --force");
	}
	return 0;
}

/* ---- before the decision ---- */

static uint32_t node_silence_timeout_ms(const struct rf_timing *t)
{
	return t->slot_timeout_ms > t->lease_ms ? t->slot_timeout_ms : t->lease_ms;
}

/* -1: not known yet. */
static int check_node_ack(const struct change *c, uint32_t n)
{
	static const char *const why[RF_CONSENTS] = {
		[RF_CONSENT_NO_DISKS] = "it does not reach all disks",
		[RF_CONSENT_NO_CONFIG] = "its configuration does not fit",
		[RF_CONSENT_NO_FENCE] = "one of its fences could not",
		[RF_CONSENT_NO_STATE] = "it has to be restarted first",
		[RF_CONSENT_NO_TIME] = "its disks are too slow for this lease; --offline works",
	};
	const struct rf_slot *s = &monitor.slot[n];
	const struct rf_timing *t = &change_old_super(c)->timing;
	uint32_t answer =
		s->asked == rf_uuid_short(c->plan.super.id.area) && s->answer < RF_CONSENTS
			? s->answer
			: 0;

	if (!is_node_joined(n))
		return 0;
	if (!monitor.is_alive[n])
		return monitor_elapsed_ms() < node_silence_timeout_ms(t) ? -1 : 0;
	if (n > c->plan.super.id.nodes)
		return fail_for_node(n, "runs: stop it before its id is taken away");
	if (answer == RF_CONSENT_YES)
		return 0;
	if (answer &&
	    (answer <= RF_CONSENT_NO_CONFIG || monitor_elapsed_ms() > TRANSIENT_NACK_MS))
		return fail_for_node(n, "cannot follow: %s. Its log says more", why[answer]);
	return monitor_elapsed_ms() < ACK_TIMEOUT_MS + 2ull * t->heartbeat_ms
		       ? -1
		       : fail_for_node(n,
				       "does not answer: does one of its quorum disks hang?");
}

static int check_running_voters(const struct rf_super *s)
{
	uint32_t voters = rf_bitmap_count(s->voters, s->id.nodes), running = 0;
	uint32_t needed = s->quorum == RF_QUORUM_MAJORITY ? voters / 2 + 1 : 1;

	for (uint32_t n = 1; n <= monitor.nodes; n++) {
		running += is_node_joined(n) && monitor.is_alive[n] &&
			   rf_bit_get(s->voters, n - 1);
		if (is_node_joined(n) && !monitor.is_alive[n])
			note("node %u (%s) is silent: it follows when it is back", n,
			     monitor.slot[n].host);
	}
	if (!monitor.alive_count)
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

int node_acks_await(struct change *c)
{
	bool pending = true;
	int rc = 0;

	start_slot_monitor(&c->redirect.old_area);
	while (pending && !rc) {
		pending = false;
		rc = poll_slot_monitor(c, &c->redirect.old_area);
		for (uint32_t n = 1; n <= monitor.nodes && !rc; n++) {
			int verdict = check_node_ack(c, n);

			pending |= verdict < 0;
			rc = verdict > 0 ? verdict : 0;
		}
	}
	return rc ? rc : check_running_voters(&c->plan.super);
}

/* Of a node that did not leave, leases and writes are waited out (rules JOIN_WAIT, HELD). */
int node_acks_await_all_stopped(struct change *c, struct rf_area *disk_set)
{
	uint32_t ms = 4 * disk_set->store.super.timing.heartbeat_ms;
	struct rf_old_leases old;
	int rc = 0;

	start_slot_monitor(disk_set);
	rf_migrate_read_leases(&disk_set->store, RF_ALL_DISKS, &old);
	for (uint32_t n = 1; n <= monitor.nodes; n++)
		ms = is_node_joined(n) && old.quiesce_ms > ms ? old.quiesce_ms : ms;
	note("watching the slots for %u ms", ms);
	while (!rc && !monitor.alive_count && monitor_elapsed_ms() < ms)
		rc = poll_slot_monitor(c, disk_set);
	for (uint32_t n = 1; n <= monitor.nodes && !rc; n++)
		if (monitor.is_alive[n])
			rc = fail_for_node(
				n, "runs: stop ringfenced everywhere, or leave --offline out");
	return rc;
}

/* ---- after it ---- */

int node_acks_await_complete(struct change *c)
{
	struct rf_redirect *r = &c->redirect;
	int rc = 0;

	if (!r->new_area.present)
		return fail(RF_EXIT_IO,
			    "%s: the new area is not found there: attach its disks, or see "
			    "--abandon in ringfence-change(8)",
			    r->record.to.path[0]);
	start_slot_monitor(&r->new_area);
	while (!rc && r->progress != RF_PROGRESS_COMPLETE) {
		enum rf_migrate_progress was = r->progress;

		rc = poll_slot_monitor(c, &r->new_area);
		r->progress = rf_store_progress(&r->new_area.store);
		if (r->progress == RF_PROGRESS_POPULATED && was != r->progress)
			note("the new area is in use; what is left of the old one ends in %.1f "
			     "s",
			     r->record.settle_ms / 1000.0);
		if (!rc && monitor_elapsed_ms() > ACK_TIMEOUT_MS + 3ull * r->record.settle_ms)
			rc = fail(RF_EXIT_TIMED_OUT,
				  "the change is decided, and no daemon has finished it: the "
				  "next one that runs will. If none does: --finish --offline");
	}
	for (uint32_t n = 1; n <= monitor.nodes && !rc; n++)
		if (is_node_joined(n) && monitor.slot[n].change & RF_CHANGE_COPIED)
			note("node %u (%s) has not come along yet", n, monitor.slot[n].host);
	return rc;
}
