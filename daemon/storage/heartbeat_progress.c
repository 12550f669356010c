/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tracks whether this node's disk heartbeat advances. See heartbeat_progress.h. */
#include <errno.h>

#include "heartbeat_progress.h"

#define MS_NS 1000000ull

/*
 * The disk heartbeat must stall for two lease lengths before the daemon asks to be restarted.
 * Disk operations time out after one lease length. The daemon thus has time to recognize a hung
 * disk, which a restart would not fix.
 */
void rf_heartbeat_progress_init(struct rf_heartbeat_progress *p, uint32_t disks,
				uint32_t suspect_ms, uint32_t lease_ms)
{
	*p = (struct rf_heartbeat_progress){.disks = disks,
					    .suspect_ns = suspect_ms * MS_NS,
					    .restart_threshold_ns = 2 * lease_ms * MS_NS};
}

static void clear_probe_results(struct rf_heartbeat_progress *p)
{
	for (uint32_t d = 0; d < p->disks; d++)
		p->disk[d].probe_ok_ns = 0;
}

void rf_heartbeat_progress_reset(struct rf_heartbeat_progress *p, uint64_t now_ns)
{
	p->advanced_ns = now_ns;
	clear_probe_results(p);
}

void rf_heartbeat_progress_advance(struct rf_heartbeat_progress *p, uint64_t durable_seq,
				   uint64_t now_ns)
{
	if (durable_seq == p->seq)
		return;
	p->seq = durable_seq;
	rf_heartbeat_progress_reset(p, now_ns);
}

void rf_heartbeat_progress_on_io(struct rf_heartbeat_progress *p, uint32_t disk, int status,
				 bool late, uint64_t now_ns)
{
	struct rf_heartbeat_progress_disk *d = &p->disk[disk];

	if (late && d->overdue_ops)
		d->overdue_ops--;
	if (status == -ETIME && !late)
		d->overdue_ops++;
	if (status == 0)
		d->last_success_ns = now_ns;
	/*
	 * An operation that completes after its timeout counts as a failure, because the disk
	 * was hung until now. -EBUSY and -ECANCELED do not count, because those requests never
	 * reached the disk.
	 */
	if (late || (status != 0 && status != -EBUSY && status != -ECANCELED))
		d->last_failure_ns = now_ns;
}

void rf_heartbeat_progress_on_probe(struct rf_heartbeat_progress *p, uint32_t disk,
				    uint64_t now_ns)
{
	if (!p->disk[disk].probe_ok_ns)
		p->disk[disk].probe_ok_ns = now_ns;
}

uint64_t rf_heartbeat_progress_age_ns(const struct rf_heartbeat_progress *p, uint64_t now_ns)
{
	return now_ns > p->advanced_ns ? now_ns - p->advanced_ns : 0;
}

bool rf_heartbeat_progress_is_stalled(const struct rf_heartbeat_progress *p, uint64_t now_ns)
{
	return rf_heartbeat_progress_age_ns(p, now_ns) >= p->suspect_ns;
}

bool rf_heartbeat_needs_probe(const struct rf_heartbeat_progress *p, uint32_t disk,
			      uint64_t now_ns)
{
	return rf_heartbeat_progress_age_ns(p, now_ns) >= p->restart_threshold_ns &&
	       p->disk[disk].overdue_ops && !p->disk[disk].probe_ok_ns;
}

/*
 * Returns true if this disk works, so that a stalled heartbeat must be caused by the daemon.
 * The disk counts as working in two cases:
 * - No operation on the disk is overdue, and none failed recently.
 * - All of the daemon's operations have hung for a long time, but a helper process can read the
 *   disk. The daemon is then losing I/O completions.
 *
 * A disk whose reads succeed while its writes hang, as on a full thin pool, does not count as
 * working.
 */
static bool is_disk_responsive(const struct rf_heartbeat_progress *p,
			       const struct rf_heartbeat_progress_disk *d, uint64_t now_ns)
{
	if (!d->overdue_ops)
		return now_ns - d->last_failure_ns >= p->restart_threshold_ns;
	return now_ns - d->last_success_ns >= p->restart_threshold_ns && d->probe_ok_ns &&
	       now_ns - d->probe_ok_ns >= p->restart_threshold_ns;
}

bool rf_heartbeat_progress_is_lost(const struct rf_heartbeat_progress *p, uint64_t now_ns)
{
	uint32_t good = 0;

	for (uint32_t d = 0; d < p->disks; d++)
		good += is_disk_responsive(p, &p->disk[d], now_ns);
	return rf_heartbeat_progress_age_ns(p, now_ns) >= p->restart_threshold_ns &&
	       good > p->disks / 2;
}
