/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reports the maximum in-flight time of the devices below a gate to the daemon.
 *
 * Other nodes take over from an unresponsive host after its deadline plus the grace period
 * (rule GRACE), or plus its in-flight time if that is longer (rule HELD). If the in-flight time
 * has no bound, a gate alone is unsafe. The setting gate-flight selects the consequence.
 */
#ifndef RF_FENCE_FENCER_GATE_INFLIGHT_H
#define RF_FENCE_FENCER_GATE_INFLIGHT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ringfence/fence.h"
#include "ringfence/flight.h"

struct rf_gate_inflight {
	enum {
		RF_INFLIGHT_BY_AREA = 0,
		RF_INFLIGHT_WAIT,
		RF_INFLIGHT_WARN,
		RF_INFLIGHT_REFUSE
	} mode;
	/*
	 * `inflight_s` is the sum of the device timeouts if it exceeds the grace period, or 0
	 * otherwise.
	 */
	uint32_t inflight_s;
	bool is_unbounded;
	/* `text` is the warning for the HELLO, or "" if the grace period is long enough. */
	char text[RF_FENCE_TEXT_BYTES];
	uint64_t next_check_ms; /* The next check is due at this time. */
};

/* Compare the maximum in-flight time `f` with the grace period, and store the result in `g`. */
void rf_gate_inflight_assess(struct rf_gate_inflight *g, const struct rf_flight *f,
			     uint32_t grace_ms);
/*
 * Return the capabilities `can` with the in-flight time added. Return 0 if gate-flight = refuse
 * rejects that time.
 */
uint32_t rf_gate_inflight_apply(const struct rf_gate_inflight *g, uint32_t can);
/* Assess `device` again if a check is due at `now_ms`, and log any change. The checks are
 * spaced out because a sysfs attribute of a stuck device can block while it is being written.
 */
void rf_gate_inflight_update(struct rf_gate_inflight *g, const char *gate, const char *device,
			     bool is_flakey, uint32_t grace_ms, uint64_t now_ms);

#endif
