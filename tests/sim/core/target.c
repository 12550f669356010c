/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates fencing at the storage (rule SWITCH). The NBD server accepts an epoch only after it
 * has found that epoch decided in the claim region. The switch to the new epoch waits for the
 * writes already accepted. Writes of older epochs are rejected, however late they arrive.
 */
#include "oracle.h"
#include "sim.h"

bool volume_at_target(const struct sim *w, uint32_t volume)
{
	return w->mix.fence[volume] == FENCE_TARGET;
}

static uint32_t server_of(const struct sim *w, const struct host *h)
{
	return w->mix.other_server >> h->index & 1;
}

struct target *target_of(const struct sim *w, const struct host *h, uint32_t volume)
{
	return &w->target[volume * SERVERS + server_of(w, h)];
}

/* Report each fence to the core, as the daemon does when its fencer has started. */
void target_declare(struct sim *w, struct host *h)
{
	for (uint32_t v = 0; v < w->super.volumes && h->alive; v++) {
		struct rf_event e = {.kind = RF_EV_CAPABILITIES};

		if (!volume_at_target(w, v))
			continue;
		e.can.volume = v;
		e.can.can = RF_FENCE_CAN_EVICT | RF_FENCE_CAN_DRAIN;
		e.can.fence = (struct rf_fence){.kind = RF_FENCED_TARGET,
						.id = {.server = 1 + server_of(w, h)}};
		host_event(w, h, &e);
	}
}

static enum rf_claim_verdict check_claim_on_disk(struct sim *w, uint32_t disk, uint32_t volume,
						 uint32_t node, const struct target_wait *t)
{
	uint64_t first = rf_geo_region(&w->super, volume) / w->super.id.stride_bytes;

	for (uint32_t i = 0; i <= w->super.id.nodes; i++)
		if (w->disk[disk].bad[first + i])
			return RF_CLAIM_UNREADABLE;
	disk_copy_region(w, disk, volume);
	return rf_claim_check(w->scratch, &w->super.id, volume, t->epoch, node, t->incarnation,
			      NULL);
}

/*
 * Checks a claim on all disks as claim.h requires. A "superseded" result on any disk rejects
 * the claim. Acceptance needs "owned" on one disk, and "owned" or "other" on a majority.
 */
static uint32_t check_claim(struct sim *w, uint32_t volume, uint32_t node,
			    const struct target_wait *t)
{
	uint32_t owned = 0, other = 0;

	for (uint32_t d = 0; d < w->super.disk_count; d++) {
		if (w->disk[d].path.lost_until > w->now)
			continue;
		switch (check_claim_on_disk(w, d, volume, node, t)) {
		case RF_CLAIM_SUPERSEDED:
		case RF_CLAIM_RELEASED:
			return RF_FENCE_STALE;
		case RF_CLAIM_OWNED:
			owned++;
			break;
		case RF_CLAIM_OTHER:
			other++;
			break;
		case RF_CLAIM_UNREADABLE:
			break;
		}
	}
	return owned && 2 * (owned + other) > w->super.disk_count ? RF_FENCE_OK
								  : RF_FENCE_FAILED;
}

static void complete_target_request(struct sim *w, uint32_t volume, const struct target_wait *t)
{
	struct host *h = &w->host[t->host];
	struct target *target = target_of(w, h, volume);
	struct fence_request r = {.verb = t->verb,
				  .run_id = t->run_id,
				  .area = w->area,
				  .epoch = t->epoch,
				  .incarnation = t->incarnation};
	uint32_t result = RF_FENCE_OK;

	if (t->epoch < target->epoch)
		result = RF_FENCE_STALE;
	if (t->epoch > target->epoch) {
		target->epoch = t->epoch;
		target->incarnation = t->incarnation;
		target->node = h->id;
	}
	if (result == RF_FENCE_OK && t->verb == RF_FENCE_GRANT)
		result = gate_adopt(w, h, volume, &r);
	if (result == RF_FENCE_OK && t->verb == RF_FENCE_GRANT)
		oracle_granted(w, h, volume, t->epoch, t->incarnation);
	fence_reply(w, h, t->run_id, volume, t->verb, t->epoch, result);
}

static void complete_waiting_requests(struct sim *w, struct target *t, uint32_t volume)
{
	uint32_t n = t->waits;

	if (t->in_flight)
		return;
	t->waits = 0;
	for (uint32_t i = 0; i < n; i++)
		complete_target_request(w, volume, &t->wait[i]);
}

void target_serve(struct sim *w, struct host *h, uint32_t volume, const struct fence_request *r)
{
	struct target *t = target_of(w, h, volume);
	const struct target_wait wait = {.host = h->index,
					 .run_id = r->run_id,
					 .verb = r->verb,
					 .epoch = r->epoch,
					 .incarnation = r->incarnation};
	uint32_t result;

	if (r->area != w->area || r->epoch < t->epoch) {
		fence_reply(w, h, r->run_id, volume, r->verb, r->epoch, RF_FENCE_STALE);
		return;
	}
	if (r->epoch == t->epoch) {
		complete_target_request(w, volume, &wait);
		return;
	}
	select_area(w, current_area(w));
	result = check_claim(w, volume, h->id, &wait);
	select_area(w, h->area_index);
	if (result != RF_FENCE_OK || t->waits == 16) {
		fence_reply(w, h, r->run_id, volume, r->verb, r->epoch,
			    result ? result : RF_FENCE_FAILED);
		return;
	}
	t->wait[t->waits++] = wait;
	complete_waiting_requests(w, t, volume);
}

void target_arrive(struct sim *w, const struct sim_event *e)
{
	uint32_t volume = e->a & 0xffff;
	struct host *h = &w->host[e->host];
	struct target *t = target_of(w, h, volume);

	if ((e->a >> 17 & 7) != (w->area & 7) || t->epoch != e->b || t->waits ||
	    h->gate[volume].connection != e->c) {
		w->counters.refused++;
		return;
	}
	t->in_flight++;
	schedule_event(w, w->now + rng_scale(&w->rng, 1000, 20 * RF_MS_NS), EV_LAND, h->index,
		       e->a, t->epoch, t->incarnation);
}

/*
 * Restarts the NBD servers for a new area. Writes that they had accepted still reach the
 * medium.
 */
void target_formatted(struct sim *w)
{
	for (uint32_t v = 0; v < SERVERS * w->super.volumes; v++) {
		struct target *t = &w->target[v];

		*t = (struct target){.in_flight = t->in_flight};
	}
}

/* Completes the requests that wait for the NBD server to have no writes in flight. */
void target_idle(struct sim *w, struct host *h, uint32_t volume)
{
	struct target *t = target_of(w, h, volume);

	if (t->in_flight)
		return;
	complete_waiting_requests(w, t, volume);
	for (uint32_t i = 0; i < w->hosts; i++)
		if (target_of(w, &w->host[i], volume) == t)
			gate_drained(w, &w->host[i], volume);
}

void target_landed(struct sim *w, struct host *h, uint32_t volume)
{
	target_of(w, h, volume)->in_flight--;
	target_idle(w, h, volume);
}
