/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Repairs the lock records of a pool.
 *
 * A running owner is asked to rewrite its record from memory (rule LOCK_REWRITE). If the owner
 * has left or was evicted, the command writes a placeholder. That write is safe even if it
 * lands after the owner has rejoined (rule LOCK_PLACEHOLDER).
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "lock_records.h"
#include "tools/cli/lib/disk/pool_read.h"
#include "tools/cli/lib/fence/node_alive.h"
#include "tools/common/control_client.h"
#include "tools/common/tool.h"

#define POLL_MS 10u
/* The request travels in a datagram, which can be lost. */
#define POLLS_PER_REQUEST 25u
#define REWRITE_TIMEOUT_MS 20000

/* Each remedy completes a sentence that starts with the owner. */
static const char reset_record[] =
	"has no host lease and holds no locks. The record is reset to empty.";
static const char request_rewrite[] =
	"is running, and is asked to rewrite the record from memory. It keeps its locks.";
static const char await_rejoin[] =
	"is running without a host lease, so it cannot rewrite the record. Wait "
	"until it has rejoined the pool.";
static const char use_other_host[] =
	"is running and must rewrite the record itself, but no daemon on this host can forward "
	"the request. Use a host on which ringfenced serves the pool.";
static const char specify_all_disks[] =
	"may still hold the locks in this record. Specify all quorum disks to check that.";
static const char fence_owner[] =
	"may still hold the locks in this record, because it has not been fenced. Start "
	"ringfenced on its host, or evict it with `ringfence fence --wait`.";

static void on_served_pool(void *arg, const union rf_ctl_packet *row)
{
	const struct rf_ctl_pool *pool = &row->pool;
	struct lock_repairs *l = arg;

	if (pool->h.kind == RF_CTL_ROW_POOL &&
	    rf_uuid_equal(pool->uuid, rf_super_origin(&l->set->area.super)))
		memcpy(l->pool, pool->name, sizeof(l->pool) - 1);
}

/* `live` is filled in when it is first needed, because that takes several heartbeats. */
static const char *inspect_lock_owner(struct lock_repairs *l, uint32_t node,
				      struct liveness_report *live)
{
	/* The slot is read last, so a free slot proves that the claimed epoch has ended. */
	const struct pool_lease lease = pool_read_lease(l->set, node);
	struct rf_ctl_request request;
	struct merged_record m;
	struct rf_slot slot;
	bool is_open;

	l->owner[node].last_epoch = lease.claimed;
	if (lease.is_evicted)
		return reset_record;
	if (!merge_read_slot(l->merge, l->set, node, &m, &slot) ||
	    !merge_has_majority(l->set, &m))
		return disk_set_is_complete(l->set) ? fence_owner : specify_all_disks;
	is_open = rf_bit_get(slot.gate_open, rf_host_lease_of(node));
	/* An epoch that was never opened may be undecided, so the node could still win it. */
	if (slot.state == RF_SLOT_FREE && !is_open && lease.claimed == lease.fenced_below)
		return reset_record;
	if (!live->nodes)
		node_alive_watch_all(l->set, live);
	if (live->liveness[node] != LIVENESS_ALIVE)
		return fence_owner;
	if (!is_open)
		return await_rejoin;
	if (!control_init_request(&request, RF_CTL_POOLS, ""))
		control_query_quiet(&request, on_served_pool, l);
	return *l->pool ? request_rewrite : use_other_host;
}

void lock_repairs_plan(struct lock_repairs *l, struct repair_plan *plan)
{
	struct liveness_report *live = check_alloc(calloc(1, sizeof(*live)));

	for (unsigned i = 0; i < plan->count; i++) {
		struct repair *p = &plan->list[i];
		struct lock_owner *owner;

		if (p->record.kind != RF_KIND_LOCKS || p->verdict != REPAIR_WRITE)
			continue;
		owner = &l->owner[p->record.index];
		if (!owner->remedy)
			owner->remedy = inspect_lock_owner(l, p->record.index, live);
		if (owner->remedy != reset_record && owner->remedy != request_rewrite)
			p->verdict = REPAIR_REFUSE;
		snprintf(p->reason, sizeof(p->reason), "Node %u %s%s", p->record.index,
			 owner->remedy,
			 p->verdict == REPAIR_REFUSE ? " Then repeat this command." : "");
		plan->total[REPAIR_WRITE]--;
		plan->total[p->verdict]++;
	}
	free(live);
}

static bool is_lock_copy_valid(const struct lock_repairs *l, const struct repair *p)
{
	struct merged_record m;

	merge_read(l->merge, l->set, &p->record, &m);
	return m.verdict[p->disk] == RF_RECORD_OK &&
	       !record_find_out_of_range(l->merge->buf[p->disk], &p->record, NULL);
}

static int await_owner_rewrite(const struct lock_repairs *l, const struct repair *p)
{
	const long long until_ms = rf_boot_ms() + REWRITE_TIMEOUT_MS;
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_REWRITE_LOCKS, l->pool);

	request.node = p->record.index;
	request.epoch = p->record.volume;
	for (unsigned polls = 0; !rc && !is_lock_copy_valid(l, p); polls++) {
		if (rf_boot_ms() > until_ms)
			return fail(RF_EXIT_TIMED_OUT,
				    "%s: Node %u did not rewrite its lock record for bucket %u "
				    "within %d s. Repair the network to that host, or run the "
				    "command there. Stopping ringfenced there also permits the "
				    "repair, but frees its locks.",
				    l->set->disk[p->disk].path, p->record.index,
				    p->record.volume, REWRITE_TIMEOUT_MS / 1000);
		if (polls % POLLS_PER_REQUEST == 0)
			rc = control_query(&request, NULL, NULL);
		tool_sleep_ms(POLL_MS);
	}
	return rc;
}

int lock_repairs_write(const struct lock_repairs *l, const struct repair *p)
{
	const struct disk *d = &l->set->disk[p->disk];
	const struct record *r = &p->record;
	void *buf;
	int rc;

	if (l->owner[r->index].remedy == request_rewrite)
		return await_owner_rewrite(l, p);
	buf = disk_alloc_buffer(r->capacity_bytes);
	rf_lock_record_init_placeholder(buf, &d->super.id, r->volume, r->index,
					l->owner[r->index].last_epoch);
	rc = disk_write(d, buf, r->capacity_bytes, d->base_bytes + r->offset_bytes);
	free(buf);
	if (!rc && !is_lock_copy_valid(l, p))
		rc = -EIO;
	return rc ? disk_fail_io(d, rc,
				 "Failed to write the lock record of node %u for bucket %u",
				 r->index, r->volume)
		  : 0;
}
