/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Formats the key=value lines of the stat export. This code never waits for a write in flight.
 */
#include <inttypes.h>
#include <string.h>

#include "daemon/lib/sys/text.h"
#include "plugin.h"
#include "ringfence/error.h"

#define append_stat(text, ...) rf_append(text, RF_STAT_BYTES, __VA_ARGS__)

static void append_owner_stat(char *text, struct rf_volume *v)
{
	static const char *const states[] = {"idle", "serving", "ended"};
	struct rf_epoch_lock_view view = rf_volume_get_view(v);

	append_stat(text, "volume=%u\nname=%s\nstate=%s\n", v->number, v->name,
		    states[view.state]);
	append_stat(text, "epoch=%" PRIu64 "\nnode=%u\nincarnation=%016" PRIx64 "\n",
		    view.owner.epoch, view.owner.node, view.owner.incarnation);
	append_stat(text, "devices=%u\nserver=%016" PRIx64 "\n", v->devices, v->identity);
	append_stat(text, "switching=%u\n", atomic_load(&v->epoch_lock.waiting));
}

static const char *const claim_result_names[] = {
	[RF_CLAIM_READ_OWNED] = "owned",       [RF_CLAIM_READ_SUPERSEDED] = "superseded",
	[RF_CLAIM_READ_RELEASED] = "released", [RF_CLAIM_READ_OTHER] = "other",
	[RF_CLAIM_READ_CLOSED] = "closed",     [RF_CLAIM_READ_UNREADABLE] = "unreadable",
};

/*
 * Appends what the quorum disks show about the volume's epoch. This is needed in two cases:
 * - The server has served no epoch since it started. A node that joins the cluster must then
 *   learn which earlier epoch could still resume writing (REVOKE of epoch 0 in fence.h).
 * - The server has refused a node, and that node asks whether its epoch is still current.
 *
 * Epoch numbers are reported only if a majority of the disks was read. A minority could wrongly
 * suggest that no epoch exists.
 */
static void append_disk_stat(char *text, struct rf_target *target, struct rf_volume *v,
			     const struct rf_owner *requester)
{
	bool idle = rf_epoch_lock_get_view(&v->epoch_lock).state == RF_EPOCH_LOCK_IDLE;
	struct rf_claim_read r;

	/*
	 * Read the volume's election records from the quorum disks. Fencers poll the NBD
	 * server's status regularly, and each poll runs this code. Disks that were unreadable
	 * when the server started are therefore retried without a separate timer.
	 */
	if (requester->epoch)
		rf_migrate_read_claim(target, v->number, requester, false, &r);
	else if (idle || atomic_load(&v->pre_start_epoch) == UINT64_MAX)
		rf_migrate_read_claim(target, v->number, NULL, false, &r);
	else
		return;
	rf_volume_update_bound(v, &r);
	if (requester->epoch)
		append_stat(text, "disk_says=%s\n", claim_result_names[r.result]);
	else if (!idle)
		return;
	if (r.disks_read < r.majority)
		return;
	if (r.sector_state)
		append_stat(text,
			    "disk_epoch=%" PRIu64 "\ndisk_node=%u\ndisk_incarnation=%016" PRIx64
			    "\n",
			    r.sector.epoch, r.sector.node, r.sector.incarnation);
	append_stat(text, "disk_decided=%" PRIu64 "\ndisk_instance=%" PRIu64 "\n",
		    r.highest_decided, r.highest_instance);
}

static void append_write_loss_stat(char *text, const struct rf_target *target,
				   const struct rf_volume *v)
{
	int error = rf_sync_get_error(v->sync);
	char advice[RF_STAT_BYTES / 2];

	if (!error)
		return;
	rf_write_loss_format_advice(target, v, advice, sizeof(advice));
	append_stat(text, "lost_writes=%s\nlost_advice=%s\n", rf_error_text(-error), advice);
}

static void append_refused_stat(char *text, const char *prefix,
				const struct rf_reject_counters *counters)
{
	unsigned i;

	append_stat(text, "%s=%llu\n", prefix, rf_reject_log_total(counters));
	for (i = 1; i < RF_REFUSE_COUNT; i++) {
		unsigned long long n = atomic_load(&counters->count[i]);

		if (n)
			append_stat(text, "%s_%s=%llu\n", prefix, rf_refusal_name(i), n);
	}
}

size_t rf_stat_format(struct rf_target *target, struct rf_volume *v,
		      const struct rf_owner *requester, char text[RF_STAT_BYTES])
{
	size_t length;

	*text = 0;
	append_stat(text, "stat=1\narea=%s\n",
		    rf_uuid_hex(rf_super_origin(&target->initial.area.super)));
	append_owner_stat(text, v);
	append_write_loss_stat(text, target, v);
	/*
	 * Before the cluster moves to a new quorum area, the fencer asks whether the NBD server
	 * can open that area (RF_FENCE_PREPARE and RF_FENCE_MOVE). The fencer encodes its
	 * request in the NBD export name. For this question, it sends epoch 0 and puts the
	 * area's ID in place of the ID of the daemon run (`incarnation`).
	 */
	if (!requester->epoch && requester->incarnation)
		append_stat(text, "reaches=%d\n",
			    rf_migrate_can_reach(target, requester->incarnation));
	append_disk_stat(text, target, v, requester);
	append_stat(text, "connections=%u\nadmitted=%llu\n", atomic_load(&v->connections),
		    atomic_load(&v->admitted));
	append_stat(text, "switches=%llu\nshuts=%llu\nlast_switch_us=%llu\n",
		    atomic_load(&v->switches), atomic_load(&v->closes),
		    atomic_load(&v->last_switch_us));
	append_refused_stat(text, "refused", &v->refused);
	append_refused_stat(text, "target_refused", &target->refused);
	length = strlen(text);
	memset(text + length, '\n', RF_STAT_BYTES - length);
	return length;
}
