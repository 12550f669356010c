/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads a volume's leadership history from a quorum disk, from the current epoch backwards. See
 * handover_history.h.
 */
#include <errno.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/timing.h"
#include "daemon/node/daemon.h"
#include "handover_history.h"

static_assert(RF_HEALTH_HANDOVERS_MAX <= RF_PAST_HANDOVERS,
	      "The core must be able to count up to handovers-per-hour");

static struct history_scan {
	bool is_running, has_failed;
	/* The epoch at which the last scan began, and the epoch that is being read. */
	uint64_t first_epoch, epoch;
	/*
	 * Number of records of the volume's on-disk leadership history that this scan has not
	 * read yet.
	 */
	uint32_t left;
	uint32_t disk; /* Index of the quorum disk that the scan reads. */
	/*
	 * Bitmap of the quorum disks on which a read of a history record has not completed yet.
	 */
	uint32_t busy_disks;
} history_scans[RF_CONFIG_VOLUMES_MAX];

static void submit_history_read(struct daemon *d, uint32_t volume);

static void finish_history_scan(struct daemon *d, uint32_t volume, int status)
{
	struct history_scan *w = &history_scans[volume];
	const struct volume_state *m = &d->volume_state[volume];
	struct rf_event e = {
		.kind = RF_EV_HISTORY,
		.history = {.volume = m->number, .complete_epoch = w->first_epoch}};

	w->is_running = false;
	w->has_failed = status;
	if (status)
		w->disk = (w->disk + 1) % m->area_state->area.super.disk_count;
	else
		rf_area_dispatch(m->area_state, &e);
}

static void report_past_handover(const struct volume_state *m, struct rf_past_handover handover)
{
	struct rf_event e = {.kind = RF_EV_HISTORY,
			     .history = {.volume = m->number, .handover = handover}};

	rf_area_dispatch(m->area_state, &e);
}

/*
 * Return the age of a wall-clock timestamp. A timestamp in the future, written by a host whose
 * clock is ahead, has the age 0.
 */
static uint64_t wall_clock_age_ns(uint64_t unix_ns)
{
	uint64_t now = rf_unix_ns();

	return now > unix_ns ? now - unix_ns : 0;
}

/*
 * Report one history record to the core if an impairment ended that leadership recently.
 * Returns false if all earlier leaderships ended more than an hour ago, so that the scan can
 * stop.
 */
static bool count_history_entry(const struct history_scan *w, const struct volume_state *m,
				const uint8_t *record)
{
	const struct rf_super *super = &m->area_state->area.super;
	struct rf_past_handover e = {w->epoch, rf_loop_clock_ns() + RF_HOUR_NS, 0,
				     RF_CAUSE_NONE};
	struct rf_history h;

	if (rf_history_decode(record, &super->id, m->number,
			      (uint32_t)(w->epoch % super->history), &h) != RF_RECORD_OK) {
		/*
		 * The on-disk record of this past leadership is corrupt. That leadership may
		 * have ended in a handover, so count it towards the configured limit
		 * handovers-per-hour.
		 */
		report_past_handover(m, e);
		return true;
	}
	/*
	 * This epoch has no history record, because the node that won it never became the
	 * active leader.
	 */
	if (h.epoch != w->epoch)
		return true;
	if (h.end_reason && wall_clock_age_ns(h.end_unix_ns) < RF_HOUR_NS) {
		e.until_ns -= wall_clock_age_ns(h.end_unix_ns);
		e.node = h.owner;
		e.cause = h.end_reason;
		report_past_handover(m, e);
	}
	return wall_clock_age_ns(h.start_unix_ns) < RF_HOUR_NS;
}

static void on_history_entry_read(void *owner, uint32_t volume, uint32_t disk, int status,
				  bool wrote, const uint8_t *data, size_t len, bool late)
{
	struct daemon *d = ((struct area_state *)owner)->daemon;
	struct history_scan *w = &history_scans[volume];

	(void)wrote;
	(void)len;
	if (status != -ETIME || late)
		w->busy_disks &= ~(1u << disk);
	if (late)
		return;
	if (!status && count_history_entry(w, &d->volume_state[volume], data) && --w->left &&
	    --w->epoch)
		submit_history_read(d, volume);
	else
		finish_history_scan(d, volume, status);
}

static void submit_history_read(struct daemon *d, uint32_t volume)
{
	const struct volume_state *m = &d->volume_state[volume];
	const struct rf_super *super = &m->area_state->area.super;
	struct history_scan *w = &history_scans[volume];
	struct rf_disk_request r = {
		.done = on_history_entry_read,
		.op = volume,
		.disk = w->disk,
		.read_offset =
			rf_geo_history(super, m->number, (uint32_t)(w->epoch % super->history)),
		.read_len = super->sector_bytes,
		.deadline_ns = rf_loop_clock_ns() + super->timing.lease_ms * RF_MS_NS,
	};
	int rc = w->busy_disks & 1u << w->disk ? -ETIME
					       : rf_disks_submit(m->area_state->disks, &r);

	if (rc)
		finish_history_scan(d, volume, rc);
	else
		w->busy_disks |= 1u << w->disk;
}

bool rf_handover_history_read(struct daemon *d, uint32_t volume)
{
	struct history_scan *w = &history_scans[volume];
	struct rf_core_volume v;

	rf_volume_core_view(&d->volume_state[volume], &v);
	/* After a change of the quorum area, a new core needs the history in the same epoch. */
	if (!w->is_running && (w->has_failed || w->first_epoch != v.epoch ||
			       v.verdict == RF_POLICY_NEEDS_HISTORY)) {
		w->is_running = true;
		w->first_epoch = w->epoch = v.epoch;
		w->left = d->volume_state[volume].area_state->area.super.history;
		submit_history_read(d, volume);
	}
	return !w->has_failed;
}
