/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks what the core tells a fence with reservations against what the fencers have really
 * done. The driver omits its waits on that evidence. tests/sim/reservation shows that false
 * evidence would admit a stale write.
 */
#include "oracle.h"
#include "pool.h"

static struct fence_seen *get_seen(struct sim *w, const struct host *h, uint32_t volume)
{
	return &w->oracles->fence[h->index * w->super.volumes + volume];
}

/* A rollback of the disks lets an epoch be assigned twice. */
static bool is_checked(const struct sim *w)
{
	return (w->mix.pool == DIRECT_RESERVATION || w->mix.direct == DIRECT_RESERVATION) &&
	       !w->rolled_back && !w->area;
}

static uint32_t count_luns(const struct sim *w, const struct host *h)
{
	return 1 + (w->pool ? pool_host(h)->added_luns : 0);
}

/* Returns the record of the host whose fencer has excluded the most epochs. */
static const struct fence_seen *find_last_proof(struct sim *w, uint32_t volume)
{
	const struct fence_seen *last = get_seen(w, &w->host[0], volume);

	for (uint32_t i = 1; i < w->hosts; i++)
		if (get_seen(w, &w->host[i], volume)->proven > last->proven)
			last = get_seen(w, &w->host[i], volume);
	return last;
}

static void check_evidence(struct sim *w, struct host *h, uint32_t volume, uint64_t epoch,
			   uint64_t evidence)
{
	const struct fence_seen *last = find_last_proof(w, volume);
	const char *wrong = NULL;

	if (evidence & RF_FENCE_FIRST && get_seen(w, h, volume)->requested == epoch)
		wrong = "a repeated request is the first";
	else if (last->proven >= epoch)
		return;
	else if (evidence & RF_FENCE_FOLLOWS && last->proven + 1 != epoch)
		wrong = "the previous epoch has excluded its predecessors";
	else if (evidence & RF_FENCE_DRAINED && last->granted == last->proven &&
		 last->revoked < last->granted)
		wrong = "the last writer has drained";
	else if (evidence & (RF_FENCE_FOLLOWS | RF_FENCE_DRAINED) && last->proven &&
		 last->proven_luns < count_luns(w, h))
		wrong = "the previous epoch had the same LUNs";
	if (wrong)
		violate_rule(w, "evidence", "n%u claims for epoch %llu of vol=%u that %s",
			     h->id, (unsigned long long)epoch, volume, wrong);
}

static void on_evict(struct sim *w, struct host *h, const struct rf_effect *e)
{
	check_evidence(w, h, e->fence.volume, e->fence.epoch, e->fence.evidence);
	get_seen(w, h, e->fence.volume)->requested = e->fence.epoch;
	for (uint32_t i = 0; i < w->hosts; i++) {
		struct fence_seen *other = get_seen(w, &w->host[i], e->fence.volume);

		if (other->requested >= e->fence.epoch || other->overtaken == other->requested)
			continue;
		other->overtaken = other->requested;
		other->overtaken_ns = host_clock(w, &w->host[i]);
	}
}

static void check_declared_luns(struct sim *w, struct host *h, uint32_t volume)
{
	uint32_t disks = 0;
	struct rf_ballot b;

	for (uint32_t d = 0; d < w->super.disk_count; d++)
		disks += rf_ballot_decode(
				 disk_cell(w, d, rf_geo_ballot(&w->super, volume, h->id)),
				 &w->super.id, volume, h->id, &b) == RF_RECORD_OK &&
			 b.fence.device_count == count_luns(w, h);
	if (2 * disks <= w->super.disk_count)
		violate_rule(w, "evidence", "n%u is granted a LUN that it has not declared",
			     h->id);
}

void oracle_evidence_submit(struct sim *w, struct host *h, uint32_t verb,
			    const struct rf_effect *e)
{
	const struct fence_seen *seen = get_seen(w, h, e->fence.volume);

	if (!is_checked(w))
		return;
	if (verb == RF_FENCE_EVICT && !e->fence.is_for_added_devices)
		on_evict(w, h, e);
	if (verb == RF_FENCE_GRANT && count_luns(w, h) > 1)
		check_declared_luns(w, h, e->fence.volume);
	if (verb == RF_FENCE_CONFIRM && seen->overtaken == e->fence.epoch &&
	    e->fence.read_ns > seen->overtaken_ns)
		violate_rule(w, "evidence",
			     "n%u confirms epoch %llu after its successor's EVICT", h->id,
			     (unsigned long long)e->fence.epoch);
}

void oracle_evidence_served(struct sim *w, struct host *h, uint32_t volume, uint32_t verb,
			    uint64_t epoch)
{
	struct fence_seen *seen = get_seen(w, h, volume);

	if (verb == RF_FENCE_EVICT && epoch > seen->proven) {
		seen->proven = epoch;
		seen->proven_luns = count_luns(w, h);
		seen->is_proof_late = seen->overtaken == epoch;
	} else if (verb == RF_FENCE_GRANT) {
		seen->granted = epoch;
	} else if (verb == RF_FENCE_REVOKE && epoch > seen->revoked && w->pool) {
		seen->revoked = epoch; /* A volume without a gate never drains. */
	}
}

void oracle_evidence_decision(struct sim *w, struct host *h, const struct rf_decision *d)
{
	if (is_checked(w) &&
	    (d->code == RF_DECISION_HOST_EVICTED || d->code == RF_DECISION_KEY_REMOVED ||
	     d->code == RF_DECISION_OPENED) &&
	    get_seen(w, h, d->volume)->is_proof_late)
		violate_rule(
			w, "evidence",
			"n%u opens epoch %llu of vol=%u on a proof after its successor's EVICT",
			h->id, (unsigned long long)d->epoch, d->volume);
}
