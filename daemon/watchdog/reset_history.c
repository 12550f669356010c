/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records a watchdog reset in the leadership history on the quorum disks, so that every host
 * can see it. After the reboot, the daemon adds the reset to the entry of the leadership that
 * was interrupted. This is safe, because no other node writes that entry and elections do not
 * read it.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "policy.h"

struct history_ring {
	const struct rf_area *area;
	uint32_t disk, volume, node;
	uint8_t *buffer;
};

static bool read_ring_entry(const struct history_ring *r, uint32_t index, struct rf_history *h)
{
	const struct rf_area *a = r->area;
	off_t at = (off_t)(a->offset[r->disk] + rf_geo_history(&a->super, r->volume, index));

	return pread(a->fd[r->disk], r->buffer, RF_STRIDE_MIN, at) == (ssize_t)RF_STRIDE_MIN &&
	       rf_history_decode(r->buffer, &a->super.id, r->volume, index, h) ==
		       RF_RECORD_OK &&
	       h->epoch;
}

static bool write_ring_entry(const struct history_ring *r, const struct rf_history *h)
{
	const struct rf_area *a = r->area;
	uint32_t index = (uint32_t)(h->epoch % a->super.history);
	off_t at = (off_t)(a->offset[r->disk] + rf_geo_history(&a->super, r->volume, index));
	struct iovec iov = {r->buffer, RF_STRIDE_MIN};

	memset(r->buffer, 0, RF_STRIDE_MIN);
	rf_history_encode(r->buffer, &a->super.id, r->volume, index, h);
	return pwritev2(a->fd[r->disk], &iov, 1, at, RWF_DSYNC) == (ssize_t)RF_STRIDE_MIN;
}

/*
 * Finds the history entry for the last time that this node led the volume. Returns true if the
 * watchdog reset interrupted that leadership, which means that it began before the reset and
 * has no end time.
 */
static bool find_unfinished_leadership(const struct history_ring *r, uint64_t unix_ns,
				       struct rf_history *newest)
{
	struct rf_history h;

	newest->epoch = 0;
	for (uint32_t i = 0; i < r->area->super.history; i++)
		if (read_ring_entry(r, i, &h) && h.owner == r->node && h.epoch > newest->epoch)
			*newest = h;
	return newest->epoch && !newest->end_unix_ns && newest->start_unix_ns <= unix_ns;
}

static void mark_ended_by_watchdog(struct history_ring *r, const char *name, uint64_t unix_ns)
{
	const struct rf_area *a = r->area;
	uint64_t epoch = 0;
	struct rf_history h;

	for (r->disk = 0; r->disk < a->super.disk_count; r->disk++) {
		if (a->fd[r->disk] < 0 || !find_unfinished_leadership(r, unix_ns, &h))
			continue;
		h.end_cause = RF_CAUSE_WATCHDOG;
		h.end_unix_ns = unix_ns;
		h.seq++;
		if (write_ring_entry(r, &h))
			epoch = h.epoch;
	}
	if (epoch)
		rf_log(RF_LOG_INFO,
		       "history: volume=%s epoch=%llu was ended by a watchdog reset", name,
		       (unsigned long long)epoch);
}

void rf_watchdog_record_in_history(struct daemon *d, const char *why, uint64_t unix_ns)
{
	uint8_t *buffer = aligned_alloc(RF_STRIDE_MIN, RF_STRIDE_MIN);

	for (uint32_t i = 0; i < d->config.volumes && buffer; i++) {
		const char *name = d->config.volume[i].name;
		struct volume_state *m = &d->volume_state[i];
		struct history_ring r = {.area = &m->area_state->area,
					 .volume = m->number,
					 .node = d->config.node,
					 .buffer = buffer};
		size_t n = strlen(name);

		/*
		 * The saved reason for the watchdog reset begins with the name of the volume
		 * whose writes did not stop in time.
		 */
		if (!strncmp(why, name, n) && why[n] == ' ')
			mark_ended_by_watchdog(&r, name, unix_ns);
	}
	free(buffer);
}
