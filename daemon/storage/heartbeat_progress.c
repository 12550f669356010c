/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Does this node's own heartbeat move? See heartbeat_progress.h. */
#include <errno.h>

#include "heartbeat_progress.h"

#define MS_NS 1000000ull

/* An operation on a disk that hangs is told after a lease: by then it is known. */
void rf_pulse_begin(struct rf_pulse *p, uint32_t disks, uint32_t suspect_ms, uint32_t lease_ms)
{
	*p = (struct rf_pulse){.disks = disks,
			       .suspect_ns = suspect_ms * MS_NS,
			       .patience_ns = 2 * lease_ms * MS_NS};
}

static void forget_others(struct rf_pulse *p)
{
	for (uint32_t d = 0; d < p->disks; d++)
		p->disk[d].other_ns = 0;
}

void rf_pulse_rest(struct rf_pulse *p, uint64_t now_ns)
{
	p->moved_ns = now_ns;
	forget_others(p);
}

void rf_pulse_beat(struct rf_pulse *p, uint64_t durable_seq, uint64_t now_ns)
{
	if (durable_seq == p->seq)
		return;
	p->seq = durable_seq;
	rf_pulse_rest(p, now_ns);
}

void rf_pulse_disk(struct rf_pulse *p, uint32_t disk, int status, bool late, uint64_t now_ns)
{
	struct rf_pulse_disk *d = &p->disk[disk];

	if (late && d->stuck)
		d->stuck--;
	if (status == -ETIME && !late)
		d->stuck++;
	if (status == 0)
		d->good_ns = now_ns;
	/* one that comes back from beyond its deadline: until now it was in trouble. Refused
	 * here is not refused by the disk. */
	if (late || (status != 0 && status != -EBUSY && status != -ECANCELED))
		d->bad_ns = now_ns;
}

void rf_pulse_other(struct rf_pulse *p, uint32_t disk, uint64_t now_ns)
{
	if (!p->disk[disk].other_ns)
		p->disk[disk].other_ns = now_ns;
}

uint64_t rf_pulse_age_ns(const struct rf_pulse *p, uint64_t now_ns)
{
	return now_ns > p->moved_ns ? now_ns - p->moved_ns : 0;
}

bool rf_pulse_stopped(const struct rf_pulse *p, uint64_t now_ns)
{
	return rf_pulse_age_ns(p, now_ns) >= p->suspect_ns;
}

bool rf_pulse_asks(const struct rf_pulse *p, uint32_t disk, uint64_t now_ns)
{
	return rf_pulse_age_ns(p, now_ns) >= p->patience_ns && p->disk[disk].stuck &&
	       !p->disk[disk].other_ns;
}

/*
 * Nothing hangs in it and nothing failed of late. Or nothing at all comes back from it,
 * good or bad, while another process can read it, and that for a while: then the answers
 * are lost on their way to us. (Where reads succeed and writes hang, as when a pool is
 * full, they are not.)
 */
static bool answers(const struct rf_pulse *p, const struct rf_pulse_disk *d, uint64_t now_ns)
{
	if (!d->stuck)
		return now_ns - d->bad_ns >= p->patience_ns;
	return now_ns - d->good_ns >= p->patience_ns && d->other_ns &&
	       now_ns - d->other_ns >= p->patience_ns;
}

bool rf_pulse_lost(const struct rf_pulse *p, uint64_t now_ns)
{
	uint32_t good = 0;

	for (uint32_t d = 0; d < p->disks; d++)
		good += answers(p, &p->disk[d], now_ns);
	return rf_pulse_age_ns(p, now_ns) >= p->patience_ns && good > p->disks / 2;
}
