/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passes each event of the simulation to the oracles that check it. */
#include "oracle.h"

#include <stdlib.h>
#include <string.h>

static void *alloc_array(size_t count, size_t size)
{
	void *p = calloc(count ? count : 1, size);

	if (!p)
		abort();
	return p;
}

void oracle_free(struct sim *w)
{
	struct oracles *o = w->oracles;

	if (!o)
		return;
	free(o->landed);
	free(o->epochs);
	free(o->owner);
	free(o->put);
	free(o->vote);
	free(o->ballot);
	free(o->claim);
	free(o->fence);
	free(o->paused);
	free(o->duplicate_since);
	free(o->resumed);
	free(o->superseded_since);
	free(o->holdoff);
	free(o->leader);
	free(o->leader_epoch);
	free(o);
	w->oracles = NULL;
}

static void alloc_oracles(struct sim *w)
{
	struct oracles *o = alloc_array(1, sizeof(*o));
	uint32_t v = w->super.volumes, h = w->hosts;

	o->volumes = v;
	o->hosts = h;
	o->landed = alloc_array(v, sizeof(*o->landed));
	o->epochs = alloc_array(v, sizeof(*o->epochs));
	o->owner = alloc_array((size_t)v * EPOCHS_MAX, sizeof(*o->owner));
	o->put = alloc_array((size_t)h * v, sizeof(*o->put));
	o->vote = alloc_array((size_t)h * v, sizeof(*o->vote));
	o->ballot = alloc_array((size_t)h * v, sizeof(*o->ballot));
	o->claim = alloc_array((size_t)h * v, sizeof(*o->claim));
	o->fence = alloc_array((size_t)h * v, sizeof(*o->fence));
	o->paused = alloc_array(h, sizeof(*o->paused));
	o->duplicate_since = alloc_array(h, sizeof(*o->duplicate_since));
	o->resumed = alloc_array(h, sizeof(*o->resumed));
	o->holdoff = alloc_array((size_t)h * v, sizeof(*o->holdoff));
	o->superseded_since = alloc_array((size_t)h * v, sizeof(*o->superseded_since));
	o->leader = alloc_array(v, sizeof(*o->leader));
	o->leader_epoch = alloc_array(v, sizeof(*o->leader_epoch));
	w->oracles = o;
}

void oracle_reset(struct sim *w)
{
	oracle_free(w);
	alloc_oracles(w);
}

/* Discards all observations of the previous area. */
void oracle_formatted(struct sim *w)
{
	struct oracles *o = w->oracles;
	uint32_t v = w->super.volumes, h = w->hosts;

	memset(o->landed, 0, v * sizeof(*o->landed));
	memset(o->epochs, 0, v * sizeof(*o->epochs));
	memset(o->put, 0, (size_t)h * v * sizeof(*o->put));
	memset(o->vote, 0, (size_t)h * v * sizeof(*o->vote));
	memset(o->ballot, 0, (size_t)h * v * sizeof(*o->ballot));
	memset(o->claim, 0, (size_t)h * v * sizeof(*o->claim));
}

struct owner *oracle_owner_at(struct sim *w, uint32_t volume, uint32_t place)
{
	return &w->oracles->owner[(size_t)volume * EPOCHS_MAX + place];
}

/*
 * Returns the index of an epoch in the sorted list of observed epochs, or its insertion point.
 */
uint32_t oracle_epoch_index(struct sim *w, uint32_t volume, uint64_t epoch)
{
	uint32_t low = 0, high = w->oracles->epochs[volume];

	if (high && oracle_owner_at(w, volume, high - 1)->epoch < epoch)
		return high; /* Most calls are for a new highest epoch. */
	while (low < high) {
		uint32_t middle = (low + high) / 2;

		if (oracle_owner_at(w, volume, middle)->epoch < epoch)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/*
 * Returns the entry for an epoch and inserts it if it is new. An insertion invalidates the
 * pointers from earlier calls.
 */
struct owner *oracle_owner(struct sim *w, uint32_t volume, uint64_t epoch)
{
	uint32_t place = oracle_epoch_index(w, volume, epoch),
		 *count = &w->oracles->epochs[volume];
	struct owner *o = oracle_owner_at(w, volume, place);

	if (place < *count && o->epoch == epoch)
		return o;
	if (*count == EPOCHS_MAX) {
		report_violation(w, "world", "epoch %llu: more than a run can need",
				 (unsigned long long)epoch);
		return oracle_owner_at(w, volume, EPOCHS_MAX - 1);
	}
	memmove(o + 1, o, (*count - place) * sizeof(*o));
	++*count;
	*o = (struct owner){.epoch = epoch};
	return o;
}

bool oracle_applies(const struct sim *w, uint32_t volume)
{
	return !w->mix.drift_beyond || volume_at_target(w, volume);
}

enum stride_kind oracle_stride(const struct sim *w, uint32_t stride, uint32_t *volume,
			       uint32_t *node, uint32_t *half)
{
	const struct rf_super *s = &w->super;
	uint32_t n = s->id.nodes, at = stride, claims = 1 + 2 * n + s->volumes;

	*volume = *node = *half = 0;
	if (at >= 1 && at <= 2 * n) {
		*node = (at + 1) / 2;
		return at % 2 ? STRIDE_SLOT : STRIDE_OTHER;
	}
	if (at < claims)
		return STRIDE_OTHER;
	at -= claims;
	if (at < s->volumes * (n + 1)) {
		*volume = at / (n + 1);
		*node = at % (n + 1);
		return *node ? STRIDE_BALLOT : STRIDE_EPOCH;
	}
	at -= s->volumes * (n + 1);
	if (at < s->volumes * s->history)
		return STRIDE_OTHER;
	at -= s->volumes * s->history;
	if (at >= 2 * s->state_strides * n * s->volumes || at % s->state_strides)
		return STRIDE_OTHER;
	at /= s->state_strides;
	*volume = at / (2 * n);
	*node = at % (2 * n) / 2 + 1;
	*half = at % 2;
	return STRIDE_STATE;
}

void oracle_started(struct sim *w, struct host *h)
{
	w->oracles->resumed[h->index] = w->now;
	w->oracles->duplicate_since[h->index] = 0;
	for (uint32_t v = 0; v < w->super.volumes; v++) {
		w->oracles->holdoff[h->index * w->super.volumes + v] = (struct holdoff){0};
		/* The previous daemon may have died before it could act on its last read. */
		w->oracles->claim[h->index * w->super.volumes + v].superseded = false;
	}
	for (uint32_t v = 0; v < w->super.volumes; v++)
		if (rng_below(&w->rng, 3))
			h->gate[v].has_opener =
				false; /* The dead incarnation's mount has been removed. */
}

void oracle_died(struct sim *w, struct host *h)
{
	w->oracles->duplicate_since[h->index] = 0;
}

void oracle_stepped(struct sim *w, struct host *h)
{
	if (!host_in_current_area(w, h))
		return;
	oracle_fence_stepped(w, h);
	oracle_stop_stepped(w, h);
}

void oracle_decision(struct sim *w, struct host *h, const struct rf_decision *d)
{
	if (d->code == RF_DECISION_ACTIVE)
		w->counters.leaderships++;
	w->counters.evictions += d->code == RF_DECISION_HOST_EVICTED;
	if (!host_in_current_area(w, h))
		return;
	oracle_epoch_decision(w, h, d);
	oracle_fence_decision(w, h, d);
	oracle_evidence_decision(w, h, d);
	oracle_state_decision(w, h, d);
	oracle_live_decision(w, h, d);
	oracle_stop_decision(w, h, d);
}

void oracle_sent(struct sim *w, struct host *h, const struct rf_effect *e)
{
	if (host_in_current_area(w, h))
		oracle_live_sent(w, h, e);
}

void oracle_hook(struct sim *w, struct host *h, const struct rf_effect *e)
{
	(void)w;
	(void)h;
	(void)e;
}

void oracle_submit(struct sim *w, struct host *h, const struct disk_op *op)
{
	if (host_in_current_area(w, h))
		oracle_state_submit(w, h, op);
}

void oracle_read(struct sim *w, struct host *h, const struct disk_op *op)
{
	if (!host_in_current_area(w, h))
		return;
	if (op->writes)
		oracle_epoch_read(w, h, op);
	oracle_fence_read(w, h, op);
}

/* Checks that a replayed datagram of an earlier incarnation has no effect (tests/CASES). */
void oracle_received(struct sim *w, struct host *h, uint32_t from, uint64_t incarnation,
		     const struct rf_core_peer *before)
{
	struct rf_core_peer now;

	if (!h->alive || !before->incarnation || incarnation == before->incarnation)
		return;
	rf_core_peer(rf_node_core(h->node), from, &now);
	if (now.net_ns != before->net_ns && now.incarnation == before->incarnation)
		violate_rule(w, "live", "n%u believes a datagram of a dead incarnation of n%u",
			     h->id, from);
}

void oracle_disk(struct sim *w, const struct disk_op *op, const uint8_t *cell)
{
	if (!memcmp(((const struct rf_disk_header *)op->data)->area, w->super.id.area,
		    RF_UUID_BYTES))
		oracle_epoch_disk(w, op, cell);
}

void oracle_granted(struct sim *w, struct host *h, uint32_t volume, uint64_t epoch,
		    uint64_t incarnation)
{
	if (h->gate[volume].area != w->area)
		return;
	oracle_epoch_owned(w, volume, epoch, h->id, incarnation, "granted to");
	oracle_write_granted(w, h, volume, epoch);
	oracle_fence_granted(w, h, volume, epoch, incarnation);
}

void oracle_landed(struct sim *w, uint32_t volume, uint32_t node, uint64_t incarnation,
		   uint64_t epoch)
{
	w->counters.landed++;
	oracle_write_landed(w, volume, node, incarnation, epoch);
}
