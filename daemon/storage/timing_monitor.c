/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks that the timings of an area still fit the measured disk latency. Disks can become
 * slower over the years, while the timings in the superblock stay the same. The check affects
 * no decision. It warns the administrator before leaderships are lost.
 */
#include <stdio.h>

#include "daemon/control/server.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "heartbeat_progress.h"
#include "timing_monitor.h"

/*
 * The warning that the quorum disks are too slow is cleared after this many consecutive checks
 * with acceptable latency.
 */
#define CHECKS_TO_RECOVER 2u
/*
 * One slow operation is a stall, such as a path failover, which the lease is meant to cover.
 * The warning needs a second one before this many checks with acceptable latency have passed.
 */
#define CHECKS_TO_FORGET 6u

void rf_timing_monitor_on_io(struct area_state *p)
{
	struct rf_core_self self;

	rf_core_self(rf_node_core(p->node), &self);
	rf_heartbeat_progress_advance(p->heartbeat, self.durable, rf_loop_clock_ns());
}

void rf_timing_monitor_add_latency(struct area_state *p, uint64_t took_ns)
{
	uint32_t us = (uint32_t)(took_ns / 1000);

	if (us > p->timing->worst_us)
		p->timing->worst_us = us;
}

static void report_timing_state(struct area_state *p, const char *name, const char *message)
{
	const struct rf_timing *t = &p->area.super.timing;
	const char *disk = p->area.disks.disk[0];
	struct rf_ctl_event ev = {.event = RF_CTL_EV_DECISION, .node = p->daemon->config.node};

	snprintf(ev.text, sizeof(ev.text), "%s measured_ms=%u.%03u lease_ms=%u heartbeat_ms=%u",
		 name, p->timing->worst_us / 1000, p->timing->worst_us % 1000, t->lease_ms,
		 t->heartbeat_ms);
	rf_log(p->timings_too_short ? RF_LOG_WARNING : RF_LOG_INFO, "%s area=%s msg=\"%s\"",
	       ev.text, disk, message);
	rf_control_broadcast_event(p->daemon->control, &ev);
}

void rf_timing_monitor_check(struct area_state *p)
{
	struct rf_timing_monitor *f = p->timing;
	bool fits = rf_timing_check(&p->area.super.timing, f->worst_us) == RF_TIMING_OK;

	/* A period in which no operation has completed is no evidence of either kind. */
	if (!f->worst_us)
		return;
	f->good_checks = fits ? f->good_checks + 1 : 0;
	if (!fits && f->was_slow && !p->timings_too_short) {
		p->timings_too_short = true;
		report_timing_state(
			p, "timing-misfit",
			"The quorum disk is too slow for the lease time, so a healthy leader "
			"may lose its lease. The lease must be at least 3 heartbeat intervals "
			"plus twice the disk latency. Run `ringfence tune` to find suitable "
			"lease and heartbeat times.");
	} else if (p->timings_too_short && f->good_checks >= CHECKS_TO_RECOVER) {
		p->timings_too_short = false;
		report_timing_state(p, "timing-fits",
				    "The quorum disk is fast enough for the lease time again.");
	}
	f->was_slow = !fits || (f->was_slow && f->good_checks < CHECKS_TO_FORGET);
	f->worst_us = 0;
}
