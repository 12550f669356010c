/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reports to the daemon how long a write can stay in flight in the devices below a gate.
 *
 * Other nodes need this time to take over safely from an unresponsive leader. They first wait
 * until its lease has expired. They then wait for the grace period (rule GRACE) or for the
 * in-flight time (rule HELD), whichever is longer.
 *
 * If the in-flight time has no limit, a gate alone is unsafe. The setting gate-flight decides
 * whether such a node may become leader.
 */
#ifndef RF_FENCE_FENCER_GATE_INFLIGHT_H
#define RF_FENCE_FENCER_GATE_INFLIGHT_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/fence.h"
#include "ringfence/flight.h"

struct rf_gate_inflight {
	enum { RF_INFLIGHT_WAIT = 0, RF_INFLIGHT_WARN, RF_INFLIGHT_REFUSE } mode;
	/* 1 if a reservation also protects the volume, so the array rejects a late write. */
	uint32_t is_reserved;
	/*
	 * `inflight_s` is the maximum in-flight time of a write, in seconds. It is 0 if that
	 * time is within the grace period.
	 */
	uint32_t inflight_s;
	bool is_unbounded;
	/*
	 * A warning for the daemon that the kernel can delay a write for longer than a new
	 * leader waits after lease expiry (the grace period). It is "" if there is no such
	 * risk.
	 */
	char text[RF_FENCE_TEXT_BYTES];
	/*
	 * The time at which to reread the I/O timeouts of the data device and the devices below
	 * it.
	 */
	uint64_t next_check_ms;
};

/* Compare the maximum in-flight time `f` with the grace period, and store the result in `g`. */
void rf_gate_inflight_assess(struct rf_gate_inflight *g, const struct rf_flight *f,
			     uint32_t grace_ms);
/*
 * Return the capability word for the daemon. Its low bits are the flags `can`, and its high
 * bits hold the longest time that the kernel can delay a write. If that time exceeds the grace
 * period and gate-flight = refuse is set, return 0, which marks the fence as unusable.
 */
uint32_t rf_gate_inflight_apply(const struct rf_gate_inflight *g, uint32_t can);
/*
 * Recompute the maximum in-flight time of `device` if a check is due at `now_ms`, and log any
 * change. The checks are infrequent, because reading a sysfs attribute of a stuck device can
 * block while another process writes the attribute.
 */
void rf_gate_inflight_update(struct rf_gate_inflight *g, const char *gate, const char *device,
			     bool is_flakey, uint32_t grace_ms, uint64_t now_ms);

#endif
