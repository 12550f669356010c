/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Walks a volume's history back from the present epoch, see handover_history.h. */
#include <errno.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/timing.h"
#include "daemon/node/daemon.h"
#include "handover_history.h"

static struct walk {
	struct rf_ledger *ledger; /* NULL = none is under way */
	rf_last_hour_done done;
	uint64_t epoch;
	uint32_t left;        /* records of the ring */
	uint32_t disk, stuck; /* the one in use; those where the kernel has a read of ours */
} walks[RF_CONFIG_VOLUMES_MAX];

static void read_record(struct daemon *d, uint32_t volume);

static void end(struct daemon *d, uint32_t volume, int status)
{
	struct walk *w = &walks[volume];

	if (status)
		w->disk = (w->disk + 1) % d->managed[volume].member->area.super.disk_count;
	w->ledger = NULL;
	w->done(d, volume, status);
}

/* What a clock that is ahead wrote has happened just now. */
static uint64_t age_ns(uint64_t unix_ns)
{
	uint64_t now = rf_unix_ns();

	return now > unix_ns ? now - unix_ns : 0;
}

/* False: all before this one ended more than an hour ago. */
static bool note(struct walk *w, const struct managed *m, const uint8_t *record)
{
	const struct rf_super *super = &m->member->area.super;
	struct rf_ledger_entry e = {w->epoch, rf_loop_clock_ns() + RF_HOUR_NS, 0,
				    RF_CAUSE_NONE};
	struct rf_history h;

	if (rf_history_decode(record, &super->id, m->number,
			      (uint32_t)(w->epoch % super->history), &h) != RF_RECORD_OK) {
		rf_ledger_add(w->ledger, e); /* it may have been one */
		return true;
	}
	if (h.epoch != w->epoch) /* its owner never became active */
		return true;
	if (rf_cause_of_health(h.end_reason) && age_ns(h.end_unix_ns) < RF_HOUR_NS) {
		e.until_ns -= age_ns(h.end_unix_ns);
		e.node = h.owner;
		e.cause = h.end_reason;
		rf_ledger_add(w->ledger, e);
	}
	return age_ns(h.start_unix_ns) < RF_HOUR_NS;
}

static void record_read(void *owner, uint32_t volume, uint32_t disk, int status, bool wrote,
			const uint8_t *data, size_t len, bool late)
{
	struct daemon *d = ((struct member *)owner)->daemon;
	struct walk *w = &walks[volume];

	(void)wrote;
	(void)len;
	if (status != -ETIME || late)
		w->stuck &= ~(1u << disk);
	if (late)
		return;
	if (!status && note(w, &d->managed[volume], data) && --w->left && --w->epoch)
		read_record(d, volume);
	else
		end(d, volume, status);
}

static void read_record(struct daemon *d, uint32_t volume)
{
	const struct managed *m = &d->managed[volume];
	const struct rf_super *super = &m->member->area.super;
	struct walk *w = &walks[volume];
	struct rf_disk_request r = {
		.done = record_read,
		.op = volume,
		.disk = w->disk,
		.read_offset =
			rf_geo_history(super, m->number, (uint32_t)(w->epoch % super->history)),
		.read_len = super->sector_bytes,
		.deadline_ns = rf_loop_clock_ns() + super->timing.lease_ms * RF_MS_NS,
	};
	int rc = w->stuck & 1u << w->disk ? -ETIME : rf_disks_submit(m->member->disks, &r);

	if (rc)
		end(d, volume, rc);
	else
		w->stuck |= 1u << w->disk;
}

void rf_last_hour_read(struct daemon *d, uint32_t volume, struct rf_ledger *ledger,
		       rf_last_hour_done done)
{
	struct walk *w = &walks[volume];
	struct rf_core_volume v;

	if (w->ledger)
		return;
	rf_volume_now(&d->managed[volume], &v);
	w->ledger = ledger;
	w->done = done;
	w->epoch = v.epoch;
	w->left = d->managed[volume].member->area.super.history;
	read_record(d, volume);
}
