/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens the quorum areas, writes a stop request to the mailbox of a node in each area, and
 * waits until the node has provably stopped.
 */
#include <inttypes.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/lock_record.h"
#include "daemon/lib/format/timing.h"
#include "stop_request.h"
#include "tools/cli/lib/disk/worker.h"
#include "tools/common/control_client.h"
#include "tools/common/tool.h"

#define MAX_ATTEMPTS 5u

/*
 * Retry the read, because a read that overlaps the node's own write of its slot may return a
 * torn record.
 */
int stop_request_read_slot(struct stop_request *s)
{
	for (unsigned i = 0; i < MAX_ATTEMPTS; i++) {
		if (mailbox_read_slot(&s->set, s->node, &s->slot))
			return 0;
		tool_sleep_ms(s->set.area.super.timing.heartbeat_ms);
	}
	return fail(RF_EXIT_CANNOT_TELL,
		    "%s: Failed to read the heartbeat record (slot) of node %u at byte %" PRIu64
		    ". A stop request cannot be written without this record. Power the node "
		    "off, then run `ringfence confirm-fenced`.",
		    s->set.disk[0].path, s->node,
		    s->set.disk[0].base_bytes + rf_geo_slot(&s->set.area.super, s->node));
}

int stop_request_write(struct stop_request *s, uint32_t order, uint64_t incarnation)
{
	struct mailbox_state box;

	mailbox_read(&s->set, s->node, &box);
	s->order = (struct rf_mailbox){
		.seq = (box.seq > s->slot.order_seq ? box.seq : s->slot.order_seq) + 1,
		.incarnation = incarnation,
		.unix_ns = rf_unix_ns(),
		.order = order,
		.maintenance = box.maintenance,
		.confirmed_off = s->is_confirmed_off};
	s->disks_written = mailbox_write(&s->set, s->node, &s->order);
	/* The announcement of a host that fences the same node may have replaced the request.
	 */
	for (unsigned i = 1; s->is_announced && i < MAX_ATTEMPTS &&
			     s->disks_written < rf_area_majority(&s->set.area);
	     i++)
		s->disks_written = mailbox_write(&s->set, s->node, &s->order);
	return stop_request_check_written(s, s->disks_written);
}

int stop_request_check_written(const struct stop_request *s, unsigned disks)
{
	if (disks >= rf_area_majority(&s->set.area))
		return 0;
	return fail(
		RF_EXIT_IO,
		"Node %u is NOT stopped. The request was written to only %u of %u quorum "
		"disks, but a majority is required. Fix the disks and run the command again.",
		s->node, disks, s->set.area.super.disk_count);
}

/*
 * Returns true if the node has already acknowledged a stop request, so that no new request is
 * needed.
 */
static bool is_already_acknowledged(struct stop_request *s)
{
	struct mailbox_state box;

	mailbox_read(&s->set, s->node, &box);
	for (unsigned i = 0; i < box.stops; i++)
		if (box.stop[i].incarnation == s->slot.incarnation &&
		    node_stopped_check_slot(&s->slot, s->slot.incarnation, box.stop[i].seq) ==
			    STOP_ACKNOWLEDGED)
			return true;
	return false;
}

/*
 * Asks the local daemon to evict the node from a pool. The node can rejoin before it reads the
 * stop request, so this is repeated for each new epoch. An error is only printed, because the
 * proof comes from the quorum disks and another host may still provide it.
 */
void stop_request_evict(struct stop_request *s)
{
	struct rf_ctl_request request;
	struct rf_ctl_lease pool;
	uint64_t epoch;

	if (!rf_super_is_pool(&s->set.area.super) || s->node_stopped.has_later_incarnation)
		return;
	epoch = proofs_find_unevicted_epoch(&s->set, s->node);
	if (!epoch || (epoch == s->eviction_epoch && s->end_ns < s->eviction_retry_ns))
		return;
	s->eviction_epoch = epoch;
	s->eviction_retry_ns = s->end_ns + 2 * (s->set.area.super.timing.suspect_ms * RF_MS_NS +
						s->node_stopped.expiry_ns);
	/* Find the pool by its UUID, because another cluster can have a pool of the same name.
	 */
	if (!control_find_pool_lease(rf_super_origin(&s->set.area.super), &pool)) {
		fail(RF_EXIT_CANNOT_TELL,
		     "%s: Cannot evict node %u, because this host is not active in the pool. "
		     "Run the command on a host that is.",
		     s->set.disk[0].path, s->node);
	} else if (!control_init_request(&request, RF_CTL_EVICT, pool.name)) {
		request.node = s->node;
		control_query(&request, NULL, NULL);
	}
}

/*
 * Checks that a node that appears to have stopped really cannot write to any volume, which some
 * fences do not guarantee. If the node may still write, resets s->method to STOP_UNVERIFIED.
 * The check is repeated once per heartbeat interval, because a new leader may fence the node at
 * the storage in the meantime.
 */
static void check_stop_proofs(struct stop_request *s)
{
	enum node_stopped_method method = s->method;

	/* A host that has read the request cannot rejoin a pool, so its eviction is enough. */
	if (rf_super_is_pool(&s->set.area.super) && s->slot.health & RF_HEALTH_STOPPED &&
	    method == STOP_UNVERIFIED && s->slot.incarnation == s->order.incarnation)
		method = STOP_ACKNOWLEDGED;
	if (method == STOP_UNVERIFIED) {
		s->proofs.count = s->proofs.missing = 0;
		return;
	}
	s->method = STOP_UNVERIFIED;
	if (s->end_ns < s->next_check_ns)
		return;
	if (rf_super_is_pool(&s->set.area.super))
		proofs_collect_pool(&s->proofs, &s->set, s->node,
				    method == STOP_LEASE_EXPIRED ? &s->node_stopped.last_slot
								 : &s->slot);
	else if (method == STOP_LEASE_EXPIRED)
		proofs_collect(&s->proofs, &s->set, s->node, &s->node_stopped.last_slot,
			       &s->slot);
	else
		proofs_collect_closed(&s->proofs, &s->set, s->node, &s->slot);
	s->next_check_ns = s->end_ns + s->set.area.super.timing.heartbeat_ms * RF_MS_NS;
	if (!s->proofs.missing)
		s->method = method;
}

/*
 * A stop request applies to only one daemon run (incarnation). If the node's daemon restarts
 * while the request is being written, write another request for the new daemon.
 */
int stop_request_send(struct stop_request *s)
{
	s->begin_ns = s->end_ns = rf_boot_ns();
	for (unsigned i = 0; i < MAX_ATTEMPTS; i++) {
		uint64_t target_incarnation;
		int rc = stop_request_read_slot(s);

		if (rc)
			return rc;
		target_incarnation = s->slot.incarnation;
		if (s->slot.state == RF_SLOT_FREE)
			s->method = STOP_CLEAN_EXIT;
		else if (is_already_acknowledged(s))
			s->method = STOP_ACKNOWLEDGED;
		check_stop_proofs(s);
		/* A node that has left needs the request only for rule FENCED_CALLER. */
		if (s->method != STOP_UNVERIFIED)
			return s->is_announced ? stop_request_write(s, RF_ORDER_STOP,
								    target_incarnation)
					       : 0;
		rc = stop_request_write(s, RF_ORDER_STOP, target_incarnation);
		if (!rc)
			rc = stop_request_read_slot(s);
		if (rc)
			return rc;
		node_stopped_begin(&s->node_stopped, &s->set.area.super.timing, &s->slot,
				   s->order.seq, rf_boot_ns());
		if (s->slot.incarnation == target_incarnation) {
			stop_request_evict(s);
			return 0;
		}
	}
	return fail(RF_EXIT_AGAIN,
		    "Failed to stop node %u, because it restarted %u times while the stop "
		    "request was being written. Run the command again.",
		    s->node, MAX_ATTEMPTS);
}

static int report_stop_timeout(const struct stop_request *s, bool readable)
{
	if (!readable)
		return fail(
			RF_EXIT_CANNOT_TELL,
			"%s: The heartbeat record (slot) of node %u on the quorum disks has "
			"become unreadable, so it is unknown whether the node has stopped.",
			s->set.disk[0].path, s->node);
	if (s->proofs.missing) {
		proofs_report_missing(&s->proofs, &s->set, s->node);
		if (rf_super_is_pool(&s->set.area.super))
			return fail(RF_EXIT_CANNOT_TELL,
				    "Node %u is NOT verified to have stopped.", s->node);
		return fail(RF_EXIT_CANNOT_TELL,
			    "Node %u is NOT verified to have stopped. It is no longer a "
			    "leader, but its applications may still be writing to the volumes "
			    "listed above. If you cannot fix the listed problems, power the "
			    "node off and run `ringfence confirm-fenced %u`.",
			    s->node, s->node);
	}
	if (s->node_stopped.drain_failed)
		return fail(RF_EXIT_TIMED_OUT,
			    "Node %u has failed to complete its in-flight I/O on a volume, so "
			    "its writes may still reach the disk. Power the node off, then run "
			    "`ringfence confirm-fenced %u`.",
			    s->node, s->node);
	return fail(RF_EXIT_TIMED_OUT,
		    "Timed out waiting for node %u to acknowledge stop request %" PRIu64
		    ". The node may still be writing. Without an acknowledgement, it counts as "
		    "stopped only after it has written no heartbeat for %" PRIu64
		    " ms. The request remains in effect. Wait longer, or power the node off "
		    "and run `ringfence confirm-fenced %u`.",
		    s->node, s->order.seq, (uint64_t)(s->node_stopped.expiry_ns / RF_MS_NS),
		    s->node);
}

/*
 * Checks, after the node's leases have expired, that the stop request is still stored on a
 * majority of the quorum disks. Without the stored request, a paused node could resume and
 * become leader again. Returns an exit code.
 */
static int check_request_still_stored(struct stop_request *s)
{
	if (s->method == STOP_LEASE_EXPIRED && !s->node_stopped.has_later_incarnation &&
	    mailbox_count_stored(&s->set, s->node, &s->order) <
		    rf_area_majority(&s->set.area)) {
		s->method = STOP_UNVERIFIED;
		return fail(RF_EXIT_IO,
			    "The stop request for node %u was overwritten during the wait. Run "
			    "the command again.",
			    s->node);
	}
	return 0;
}

int stop_request_wait(struct stop_request *s, uint64_t until_ns)
{
	uint32_t pause = s->set.area.super.timing.heartbeat_ms / 4 + 1;
	bool readable = true;

	while (s->method == STOP_UNVERIFIED) {
		uint64_t begun = rf_boot_ns();

		readable = mailbox_read_slot(&s->set, s->node, &s->slot);
		s->end_ns = rf_boot_ns();
		/*
		 * Update the result only if the node's heartbeat record (slot) could be read.
		 * Otherwise keep the previous list of volumes to which the node may still
		 * write.
		 */
		if (readable) {
			s->method = node_stopped_update(&s->node_stopped, &s->slot, begun,
							s->end_ns);
			stop_request_evict(s);
			check_stop_proofs(s);
		}
		if (s->method == STOP_UNVERIFIED && s->end_ns >= until_ns)
			return report_stop_timeout(s, readable);
		if (s->method == STOP_UNVERIFIED)
			tool_sleep_ms(pause);
	}
	return check_request_still_stored(s);
}

static int open_configured_areas(struct stop_request_set *all)
{
	const struct rf_config *config = disk_config();
	uint32_t selected = UINT32_MAX;
	int rc = disk_require_config() ?: disk_find_selected_area(&selected);

	for (uint32_t a = 0; !rc && a < config->areas; a++) {
		const char *paths[RF_DISKS_MAX];
		struct stop_request *s = &all->area[all->count];

		if (disk_volume && a != selected)
			continue;
		for (uint32_t d = 0; d < config->area[a].disks; d++)
			paths[d] = config->area[a].disk[d];
		rc = mailbox_open(&s->set, config->area[a].disks, paths);
		if (rc)
			break;
		all->count++;
		s->caller = config->node <= s->set.area.super.id.nodes ? config->node : 0;
		if (strcmp(config->cluster, s->set.area.super.cluster_name))
			rc = fail(RF_EXIT_BAD_DATA,
				  "%s: The quorum area belongs to cluster '%s', but the "
				  "configuration names cluster '%s'. Correct the cluster name "
				  "or the device path.",
				  s->set.disk[0].path, s->set.area.super.cluster_name,
				  config->cluster);
	}
	return rc;
}

int stop_request_set_open(struct stop_request_set *all, int argc, char **argv)
{
	int rc;

	mailbox_set_activity = worker_set_activity;
	if (!argc)
		return open_configured_areas(all);
	rc = disk_use_configured(&argc, &argv)
		     ?: mailbox_open(&all->area[0].set, (unsigned)argc,
				     (const char *const *)argv);
	all->count = !rc;
	return rc;
}
