/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reports to the daemon how long the kernel can delay a write after the fence's dm device has
 * passed it to the lower devices. See inflight.h.
 */
#include <stdio.h>
#include <string.h>

#include "inflight.h"
#include "ringfence/error.h"

#define CHECK_INTERVAL_MS 10000u

/*
 * Convert the longest time that the kernel can delay a write to seconds, for the daemon.
 *
 * If a device timeout is switched off, return RF_FENCE_HOLDS_EVER (unlimited). In all other
 * cases, return the sum of the known timeouts, even if the real delay could be longer.
 */
static uint32_t to_inflight_seconds(uint64_t ms)
{
	if (ms == RF_FLIGHT_EVER)
		return RF_FENCE_HOLDS_EVER;
	return (uint32_t)((ms < RF_FLIGHT_MS_MAX ? ms + 999 : RF_FLIGHT_MS_MAX) / 1000);
}

void rf_gate_inflight_assess(struct rf_gate_inflight *g, const struct rf_flight *f,
			     uint32_t grace_ms)
{
	char cause[81], time[32];

	g->inflight_s = f->ms > grace_ms ? to_inflight_seconds(f->ms) : 0;
	g->is_unbounded = rf_flight_is_unbounded(f);
	g->text[0] = 0;
	if (g->is_unbounded) {
		const char *remedy = rf_flight_explain_unbounded(f, cause, sizeof(cause));

		snprintf(g->text, sizeof(g->text), "Late writes possible: %s. %.55s", cause,
			 remedy);
	} else if (g->inflight_s) {
		rf_flight_time(f->ms, time, sizeof(time));
		snprintf(g->text, sizeof(g->text),
			 "The kernel may delay a write that has passed the fence's gate device "
			 "for %s, which exceeds the "
			 "grace period of %u ms",
			 time, grace_ms);
	}
}

uint32_t rf_gate_inflight_apply(const struct rf_gate_inflight *g, uint32_t can)
{
	can |= g->inflight_s << RF_FENCE_HOLDS_SHIFT;
	if (g->mode == RF_INFLIGHT_REFUSE)
		return g->inflight_s || g->is_unbounded ? 0 : can;
	if (g->mode == RF_INFLIGHT_WARN)
		return can | RF_FENCE_HOLDS_ACCEPTED;
	return can | (g->is_unbounded ? RF_FENCE_UNSAFE : 0);
}

/*
 * Log that the maximum in-flight time has changed. The daemon decides whether to raise a fault.
 */
static void log_inflight_result(const struct rf_gate_inflight *g, const char *gate,
				const struct rf_flight *f)
{
	char cause[RF_FLIGHT_TEXT_BYTES], advice[RF_FLIGHT_TEXT_BYTES];
	enum rf_flight_cause longest = rf_flight_longest(f);

	if (!*g->text) {
		fprintf(stderr,
			"ringfence-fencer: gate %s: The kernel can no longer delay a write for "
			"longer than a new leader waits after lease expiry (the grace period). "
			"No action is needed.\n",
			gate);
		return;
	}
	fprintf(stderr, "ringfence-fencer: gate %s: %s.\n", gate, g->text);
	if (f->unbounded && f->unbounded != RF_UNBOUNDED_TOO_LONG)
		return;
	rf_flight_describe_cause(f, longest, cause, sizeof(cause));
	rf_flight_advise(f, longest, advice, sizeof(advice));
	fprintf(stderr,
		"ringfence-fencer: gate %s: %s. To shorten the time that the kernel can delay "
		"a write, %s\n",
		gate, cause, advice);
}

void rf_gate_inflight_update(struct rf_gate_inflight *g, const char *gate, const char *device,
			     bool is_flakey, uint32_t grace_ms, uint64_t now_ms)
{
	const struct rf_gate_inflight before = *g;
	struct rf_flight f;
	int r;

	if (now_ms < g->next_check_ms)
		return;
	r = rf_flight_below_gate(device, is_flakey, &f);
	/*
	 * If the data device was removed, keep the previous estimate of how long the kernel can
	 * delay a write, because writes to that device may still be pending.
	 */
	if (r && g->next_check_ms)
		return;
	if (r) {
		g->is_unbounded = true;
		snprintf(g->text, sizeof(g->text),
			 "Failed to read the timeouts of %.50s: %.50s. Check the device",
			 device, rf_error_text(-r));
		return;
	}
	g->next_check_ms = now_ms + CHECK_INTERVAL_MS;
	rf_gate_inflight_assess(g, &f, grace_ms);
	if ((!g->is_reserved || g->mode == RF_INFLIGHT_REFUSE) &&
	    strcmp(g->text, before.text) != 0)
		log_inflight_result(g, gate, &f);
}
