/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports impairments to a core, as the daemon's path monitor, fencer and health checks do. */
#include "sim.h"

#define HANDOVERS_PER_HOUR 3u

static void report_fence_failure(struct sim *w, struct host *h, uint32_t volume)
{
	struct rf_event e = {.kind = RF_EV_CAPABILITIES,
			     .can = {.volume = volume,
				     .abstains = true,
				     .is_failing = true,
				     .fence.kind = RF_FENCED_TARGET}};

	host_event(w, h, &e);
}

/* The simulated history is empty, so each node counts only its own handovers. */
static void report_history(struct sim *w, struct host *h, uint32_t volume)
{
	struct rf_event limit = {
		.kind = RF_EV_ADMIN,
		.admin = {.verb = RF_ADMIN_HANDOVER_LIMIT, .node = HANDOVERS_PER_HOUR}};
	struct rf_event history = {.kind = RF_EV_HISTORY, .history.volume = volume};
	struct rf_core_volume v;

	rf_core_volume(rf_node_core(h->node), volume, &v);
	history.history.complete_epoch = v.epoch;
	host_event(w, h, &limit);
	host_event(w, h, &history);
}

void impairment_set(struct sim *w, struct host *h, uint32_t volume,
		    enum rf_impairment_kind kind, bool is_present)
{
	uint64_t now_ns = host_clock(w, h), lag_ns = 2 * RF_MS_NS * w->super.timing.suspect_ms;
	struct rf_event e = {.kind = RF_EV_IMPAIRMENT,
			     .impairment = {.volume = volume, .kind = kind}};

	if (!h->alive)
		return;
	trace(w, "n%u vol=%u impairment %u %s", h->id, volume, kind,
	      is_present ? "begins" : "ends");
	if (kind == RF_IMPAIRED_DEVICE || kind == RF_IMPAIRED_FENCE) {
		h->gate[volume].storage_faults &= ~(1u << kind);
		h->gate[volume].storage_faults |= (uint32_t)is_present << kind;
	}
	if (is_present) {
		report_history(w, h, volume);
		e.impairment.state.since_ns = now_ns;
	}
	if (is_present && kind >= RF_IMPAIRED_GATEWAY)
		e.impairment.state = (struct rf_impairment){now_ns, lag_ns, lag_ns, now_ns};
	if (kind != RF_IMPAIRED_FENCE)
		host_event(w, h, &e);
	else if (is_present)
		report_fence_failure(w, h, volume);
	else
		target_declare(w, h);
}

static const enum rf_impairment_kind random_kinds[] = {RF_IMPAIRED_DISKS, RF_IMPAIRED_DEVICE,
						       RF_IMPAIRED_SERVICE, RF_IMPAIRED_HOST};

#define RANDOM_KINDS (sizeof(random_kinds) / sizeof(random_kinds[0]))

void impairment_clear(struct sim *w, struct host *h)
{
	for (uint32_t v = 0; h->is_impaired && v < w->super.volumes; v++)
		for (size_t i = 0; i < RANDOM_KINDS; i++)
			impairment_set(w, h, v, random_kinds[i], false);
	h->is_impaired = false;
}

/* The host's I/O continues, so the oracles check that a false report is safe. */
void impairment_inject(struct sim *w, struct host *h, uint32_t volume)
{
	for (uint32_t i = 0; i < w->hosts; i++)
		if (!w->host[i].paused_until && rng_below(&w->rng, 4))
			impairment_clear(w, &w->host[i]);
	if (h->paused_until)
		return;
	h->is_impaired = true;
	impairment_set(w, h, volume, random_kinds[rng_below(&w->rng, RANDOM_KINDS)], true);
}
