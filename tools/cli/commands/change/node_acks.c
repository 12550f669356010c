/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the nodes' slots on the quorum disks during `ringfence change` to find out which nodes
 * are running, which accept the change, and which have switched to the new area.
 */
#include <sys/param.h>

#include "change.h"
#include "daemon/lib/format/lock_record.h"
#include "daemon/lib/sys/clock.h"

#define POLL_MS 20u
/*
 * The time to wait for the nodes to acknowledge a change. A daemon can take seconds to notice
 * the change record, and must then check that its fences support the change.
 */
#define ACK_TIMEOUT_MS 30000u
/*
 * The time to wait for a node to accept a change that it has rejected. The rejection may be
 * temporary, because a busy node also rejects changes.
 */
#define TRANSIENT_NACK_MS 6000u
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
	struct rf_store_scan scan;
	union rf_decoded_record t;

	rf_store_scan_slots(&scan, &disk_set->store);
	for (uint32_t n = 1; n <= monitor.nodes; n++) {
		if (!rf_store_get(&scan.store, (struct rf_record_id){RF_KIND_SLOT, 0, n, 0},
				  &t))
			continue;
		if (monitor.slot[n].state && t.seq > monitor.slot[n].seq &&
		    !monitor.is_alive[n]) {
			monitor.is_alive[n] = true;
			monitor.alive_count++;
		}
		monitor.slot[n] = t.slot;
	}
	rf_store_scan_end(&scan);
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

/* Reports an error about a node. `text` must start with %u and %s for its ID and host name. */
#define fail_for_node(node, text, ...) \
	fail(RF_EXIT_UNSAFE, text, node, monitor.slot[node].host, ##__VA_ARGS__)

int node_acks_check_support(struct change *c)
{
	uint32_t lease_ms = change_old_super(c)->timing.lease_ms, count = 0;

	start_slot_monitor(&c->redirect.old_area);
	for (uint32_t n = 1; n <= monitor.nodes; n++) {
		count += is_node_joined(n);
		if (!monitor.slot[n].state)
			return fail(RF_EXIT_BAD_DATA,
				    "Cannot change the quorum area, because the heartbeat "
				    "record (slot) of node %u is unreadable. Run `ringfence "
				    "verify` for details.",
				    n);
		if (!is_node_joined(n) || c->retired_seq[n])
			continue;
		/* The change would have to wait for this node's writes (rule HELD). */
		if (monitor.slot[n].held_s == RF_FENCE_HOLDS_EVER)
			return fail_for_node(
				n, "Node %u (%s) may delay a write indefinitely, so the change "
				   "would never end. Run `ringfence doctor` on that host.");
	}
	if (!count)
		return fail(RF_EXIT_UNSAFE, "No daemon is running in this cluster. Use "
					    "--offline to make the change without daemons.");
	if (lease_ms < LEASE_MIN_MS)
		return fail(RF_EXIT_UNSAFE,
			    "The lease of %u ms is too short for a change while the daemons "
			    "run (minimum %u ms). The change restarts each daemon, and a "
			    "leader's lease could expire during that restart. Stop all daemons "
			    "and use --offline.",
			    lease_ms, LEASE_MIN_MS);
	return 0;
}

/*
 * Fails if an unresponsive node could later overwrite the new quorum area. A daemon that has
 * lost access to the disks resumes writing at its old offsets whenever access returns. Every
 * node whose slot does not show a clean shutdown could be in that state.
 */
int node_acks_check_lagging(struct change *c)
{
	bool reuses = false;

	for (unsigned i = 0; i < c->plan.disks; i++)
		reuses |= c->plan.offset_bytes[i] != 0;
	start_slot_monitor(&c->redirect.old_area);
	for (uint32_t n = 1; n <= monitor.nodes && !c->request->force; n++) {
		if (c->is_off[n])
			continue;
		if (is_node_joined(n) && n > c->plan.super.id.nodes)
			return fail_for_node(
				n, "Node %u (%s) has not left the cluster, so its ID cannot be "
				   "removed. Stop ringfenced on that node. If ringfenced is "
				   "not running there, use --force.");
		if (is_node_joined(n) && reuses && monitor.slot[n].change & RF_CHANGE_COPIED)
			return fail_for_node(
				n,
				"Node %u (%s) missed the previous change of the quorum "
				"area, so it could still write to the disk space that this "
				"change reuses. Let the node rejoin the cluster, then "
				"repeat the change. If the host is powered off, run `ringfence "
				"confirm-fenced %u`. If it will not return, run `ringfence "
				"retire %u`.",
				n, n);
	}
	return 0;
}

/*
 * Checks whether node `n` has accepted the proposed change of the quorum area. Returns 0 if the
 * node has accepted or is not running, and -1 if it has not answered yet. Returns an exit code
 * if the change cannot proceed.
 */
static int check_node_ack(const struct change *c, uint32_t n)
{
	static const char *const why[RF_CONSENTS] = {
		[RF_CONSENT_NO_DISKS] = "The node cannot access all disks of the new quorum "
					"area",
		[RF_CONSENT_NO_CONFIG] =
			"The node's configuration is not valid for the new area",
		[RF_CONSENT_NO_FENCE] =
			"One of the node's fences cannot switch to the new quorum area",
		[RF_CONSENT_NO_STATE] =
			"Switching to the new quorum area requires a daemon restart, and the "
			"node cannot remain leader of its volumes during a restart",
		[RF_CONSENT_NO_TIME] =
			"The node's quorum disks are too slow to switch to the new quorum area "
			"before the lease expires (stop all daemons and use --offline)",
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
		return monitor_elapsed_ms() < MAX(t->slot_timeout_ms, t->lease_ms) ? -1 : 0;
	if (n > c->plan.super.id.nodes)
		return fail_for_node(n, "Node %u (%s) is running, so its ID cannot be removed. "
					"Stop ringfenced on that node first.");
	if (answer == RF_CONSENT_YES)
		return 0;
	if (answer &&
	    (answer <= RF_CONSENT_NO_CONFIG || monitor_elapsed_ms() > TRANSIENT_NACK_MS))
		return fail_for_node(n,
				     "Node %u (%s) rejected the change of the quorum area. %s. "
				     "See the log of that node for details.",
				     why[answer]);
	return monitor_elapsed_ms() < ACK_TIMEOUT_MS + 2ull * t->heartbeat_ms
		       ? -1
		       : fail_for_node(n, "Node %u (%s) did not acknowledge the change of the "
					  "quorum area before the timeout. Check whether I/O "
					  "to a quorum disk hangs on that node.");
}

static int check_running_voters(const struct change *c)
{
	const struct rf_super *s = &c->plan.super;
	uint32_t voters = rf_bitmap_count(s->voters, s->id.nodes), running = 0;
	uint32_t needed = s->quorum == RF_QUORUM_MAJORITY ? voters / 2 + 1 : 1;

	for (uint32_t n = 1; n <= monitor.nodes; n++) {
		running += is_node_joined(n) && monitor.is_alive[n] &&
			   rf_bit_get(s->voters, n - 1);
		if (is_node_joined(n) && !monitor.is_alive[n] && !c->retired_seq[n])
			note("Node %u (%s) is not responding. It will switch to the new area "
			     "when it returns.%s",
			     n, monitor.slot[n].host,
			     rf_super_is_pool(s) ? " It loses its locks." : "");
	}
	if (!monitor.alive_count)
		return fail(RF_EXIT_UNSAFE, "No daemon is running in this cluster. Use "
					    "--offline to make the change without daemons.");
	if (running < needed && c->request->retire)
		return fail(RF_EXIT_UNSAFE,
			    "Only %u of %u voters are running, so no leader could be elected "
			    "afterwards. Start another voter, or add --quorum survivors.",
			    running, voters);
	if (running < needed)
		return fail(RF_EXIT_UNSAFE,
			    "Only %u of %u voters are running, so no leader could be elected "
			    "after the change. List only running nodes in --voters. Start the "
			    "other nodes, then make them voters with a second `ringfence "
			    "change --voters`.",
			    running, voters);
	if (running == needed && running < voters)
		note("Only %u of %u voters are running. Failover is not possible until another "
		     "voter starts.",
		     running, voters);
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
	return rc ? rc : check_running_voters(c);
}

/*
 * Fails if any daemon is still updating its slot on the quorum disks. If a node did not shut
 * down cleanly, watches the slots until that node's leases have expired and its in-flight
 * writes have completed (rules JOIN_WAIT, HELD).
 */
int node_acks_await_all_stopped(struct change *c, struct rf_area *disk_set)
{
	uint32_t ms = 4 * disk_set->store.super.timing.heartbeat_ms;
	struct rf_old_leases old;
	int rc = 0;

	start_slot_monitor(disk_set);
	rf_migrate_read_leases(&disk_set->store, RF_ALL_DISKS, &old);
	for (uint32_t n = 1; n <= monitor.nodes; n++)
		ms = is_node_joined(n) && old.quiesce_ms > ms ? old.quiesce_ms : ms;
	note("Watching the heartbeats on the quorum disks for %u ms to verify that no daemon "
	     "is running.",
	     ms);
	while (!rc && !monitor.alive_count && monitor_elapsed_ms() < ms)
		rc = poll_slot_monitor(c, disk_set);
	for (uint32_t n = 1; n <= monitor.nodes && !rc; n++)
		if (monitor.is_alive[n])
			rc = fail_for_node(
				n, "Node %u (%s) is running. Stop ringfenced on all nodes, or "
				   "run `ringfence change` without --offline.");
	return rc;
}

int node_acks_await_complete(struct change *c)
{
	struct rf_redirect *r = &c->redirect;
	int rc = 0;

	if (!r->new_area.present)
		return fail(RF_EXIT_IO,
			    "%s: The new quorum area was not found. Attach the new disks. If "
			    "they are lost, see --abandon in ringfence-change(8).",
			    r->record.to.path[0]);
	start_slot_monitor(&r->new_area);
	while (!rc && r->progress != RF_PROGRESS_COMPLETE) {
		enum rf_migrate_progress was = r->progress;

		rc = poll_slot_monitor(c, &r->new_area);
		r->progress = rf_store_progress(&r->new_area.store);
		if (r->progress == RF_PROGRESS_POPULATED && was != r->progress)
			note("The new quorum area is in use. Waiting up to %.1f s until all "
			     "nodes have switched, or their earlier leases have expired.",
			     r->record.settle_ms / 1000.0);
		if (!rc && monitor_elapsed_ms() > ACK_TIMEOUT_MS + 3ull * r->record.settle_ms)
			rc = fail(
				RF_EXIT_TIMED_OUT,
				"Timed out waiting for a daemon to complete the change. The "
				"next daemon that starts will complete it. To complete it "
				"without daemons, run `ringfence change --finish --offline`.");
	}
	for (uint32_t n = 1; n <= monitor.nodes && !rc; n++)
		if (is_node_joined(n) && monitor.slot[n].change & RF_CHANGE_COPIED)
			note("Node %u (%s) has not switched to the new quorum area yet.", n,
			     monitor.slot[n].host);
	return rc;
}

/*
 * A daemon without the flag RF_CHANGE_RUNNING completes a change only after the in-flight time,
 * and so does an offline change. Its flag RF_CHANGE_SETTLED proves nothing beside other
 * daemons, because it sets that flag at once if it starts after the change (rule OLD_SPACE).
 */
static bool do_slots_show_busy_area(void)
{
	bool is_busy = false;

	for (uint32_t n = 1; n <= monitor.nodes; n++) {
		const uint8_t flags =
			monitor.slot[n].state ? monitor.slot[n].change : RF_CHANGE_RUNNING;

		if (flags & RF_CHANGE_RUNNING && flags & RF_CHANGE_SETTLED)
			return false;
		is_busy |= flags & RF_CHANGE_RUNNING;
	}
	return is_busy;
}

bool node_acks_is_former_area_busy(const struct change *c, struct rf_area *disk_set)
{
	start_slot_monitor(disk_set);
	return c->redirect.record.settle_ms && do_slots_show_busy_area();
}

int node_acks_await_former_area(struct change *c, struct rf_area *disk_set)
{
	const uint32_t ms = c->redirect.record.settle_ms;
	int rc = 0;

	if (node_acks_is_former_area_busy(c, disk_set))
		note("Waiting up to %.1f s until no write to the former quorum area can be in "
		     "flight, so that its disk space can be reused.",
		     ms / 1000.0);
	while (!rc && do_slots_show_busy_area() && monitor_elapsed_ms() < ms)
		rc = poll_slot_monitor(c, disk_set);
	if (!rc)
		c->redirect.record.settle_ms = 0;
	return rc;
}
