/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prevents health-triggered handovers from flapping. See handover_limit.h. */
#include <string.h>

#include "daemon/lib/format/timing.h"
#include "handover_limit.h"
#include "ringfence/format.h"

bool rf_check_results_add(struct rf_check_results *v, const struct rf_hooks_config *c,
			  bool passed, uint64_t now_ns)
{
	uint64_t first_ns;

	if (passed) {
		v->failing_since_ns = 0;
	} else {
		memmove(v->failed_ns + 1, v->failed_ns, sizeof(v->failed_ns) - sizeof(now_ns));
		v->failed_ns[0] = now_ns;
		if (!v->failing_since_ns)
			v->failing_since_ns = now_ns;
	}
	first_ns = c->health_failures ? v->failed_ns[c->health_failures - 1] : 0;
	if (!first_ns || now_ns - first_ns > c->health_window_ms * RF_MS_NS)
		v->threshold_since_ns = 0;
	else if (!v->threshold_since_ns)
		v->threshold_since_ns = v->failing_since_ns;
	return !passed && v->threshold_since_ns;
}

/*
 * Hosts run their health checks at different times, so a peer can briefly appear healthier than
 * this host. For example, when a shared gateway fails, the peer appears healthy until its next
 * check. To avoid a useless handover, the difference must last for `lag_ns`, the time that a
 * new check result needs to be produced and to reach this host.
 */
bool rf_check_results_are_worse(const struct rf_check_results *v,
				const struct rf_hooks_config *c, uint64_t peer_unhealthy_ns,
				uint64_t propagation_ns, uint64_t now_ns)
{
	uint64_t lag_ns =
		(c->health_interval_ms + c->health_timeout_ms) * RF_MS_NS + propagation_ns;

	return c->health_failures && now_ns - v->threshold_since_ns >= lag_ns &&
	       now_ns - peer_unhealthy_ns >= lag_ns &&
	       peer_unhealthy_ns < v->failed_ns[c->health_failures - 1];
}

void rf_handover_history_add(struct rf_handover_history *l, struct rf_handover_entry entry)
{
	struct rf_handover_entry *oldest = l->entry;

	for (uint32_t i = 0; i < RF_HEALTH_HANDOVERS_MAX; i++) {
		if (l->entry[i].epoch == entry.epoch)
			return;
		if (l->entry[i].epoch < oldest->epoch)
			oldest = &l->entry[i];
	}
	if (oldest->epoch < entry.epoch)
		*oldest = entry;
}

uint32_t rf_handover_history_count(const struct rf_handover_history *l, uint64_t now_ns)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < RF_HEALTH_HANDOVERS_MAX; i++)
		n += l->entry[i].until_ns > now_ns;
	return n;
}

uint32_t rf_handover_history_cause(const struct rf_handover_history *l, uint32_t node,
				   uint64_t now_ns)
{
	struct rf_handover_entry last = {.cause = RF_CAUSE_NONE};

	for (uint32_t i = 0; i < RF_HEALTH_HANDOVERS_MAX; i++) {
		const struct rf_handover_entry *e = &l->entry[i];

		if (e->node == node && e->until_ns > now_ns && e->epoch > last.epoch)
			last = *e;
	}
	return last.cause;
}
