/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates a second host that uses the ID of an existing node. The last host of the cluster is
 * reserved for this purpose.
 */
#include "sim.h"

void duplicate_node_toggle(struct sim *w)
{
	struct host *h = &w->host[w->hosts - 1];

	if (!h->is_duplicate)
		return;
	if (h->alive) {
		host_kill(w, h);
		return;
	}
	/* After a power failure, both hosts find a slot that was not freed. */
	if (rng_ppm(&w->rng, w->mix.blackout_ppm))
		for (uint32_t i = 0; i < w->hosts; i++)
			host_kill(w, &w->host[i]);
	h->absent = false;
	host_start(w, h);
}

/* Sometimes resumes a paused host just when its duplicate writes their shared slot. */
void duplicate_node_wake(struct sim *w, const struct host *h, const struct disk_op *op)
{
	uint64_t offset = (uint64_t)op->write_stride * w->super.id.stride_bytes;

	if (!op->writes || offset != rf_geo_slot(&w->super, h->id))
		return;
	for (uint32_t i = 0; i < w->hosts; i++) {
		struct host *other = &w->host[i];

		if (other != h && other->id == h->id && other->paused_until > w->now &&
		    rng_ppm(&w->rng, w->mix.duplicate_wakes_ppm))
			host_resume(w, other);
	}
}
