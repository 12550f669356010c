/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Monitors this node's disk heartbeat from outside the protocol core. See heartbeat_monitor.h.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "daemon/control/server.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "heartbeat_monitor.h"
#include "heartbeat_progress.h"
#include "reopen.h"

/*
 * The disk heartbeat is checked this many times within the shortest suspect timeout of all
 * quorum areas.
 */
#define CHECKS_PER_SUSPECT 4u
#define DISK_PROBE_NS 1000000000ull

static struct {
	struct rf_timer timer;
	uint64_t interval_ns, due_ns, next_probe_ns;
} stall_check;

uint64_t rf_heartbeat_age_ns(const struct area_state *p)
{
	return rf_heartbeat_progress_age_ns(p->heartbeat, rf_loop_clock_ns());
}

bool rf_heartbeat_is_stalled(const struct area_state *p)
{
	return rf_heartbeat_progress_is_stalled(p->heartbeat, rf_loop_clock_ns());
}

static void report_heartbeat_state(struct area_state *p, const char *name, const char *message)
{
	struct rf_ctl_event ev = {.event = RF_CTL_EV_DECISION, .node = p->daemon->config.node};

	snprintf(ev.text, sizeof(ev.text), "%s node=%u silent_ms=%" PRIu64, name, ev.node,
		 (uint64_t)(rf_heartbeat_age_ns(p) / RF_MS_NS));
	rf_log(p->heartbeat_stall_logged ? RF_LOG_ERR : RF_LOG_INFO, "%s area=%s msg=\"%s\"",
	       ev.text, p->area.disks.disk[0], message);
	rf_control_broadcast_event(p->daemon->control, &ev);
}

/*
 * Logs when the heartbeat of an area stalls or resumes. A heartbeat is expected only while the
 * node is joined. A pause of the whole process does not count as a stalled heartbeat.
 */
static void check_area_heartbeat(struct area_state *p, uint64_t now_ns, bool was_suspended)
{
	struct rf_core_self self;
	bool stopped;

	rf_core_self(rf_node_core(p->node), &self);
	if (was_suspended || !self.joined || self.halted || p->daemon->leaving)
		rf_heartbeat_progress_reset(p->heartbeat, now_ns);
	/*
	 * A restart does not help if the disk is overwritten, if it has a write of the previous
	 * daemon in flight, or if only its writes are refused.
	 */
	for (uint32_t d = 0; d < self.disks; d++)
		if ((self.disks_overwritten | self.disks_pending) >> d & 1 ||
		    (self.write_error[d] == EBUSY && !(self.health & RF_HEALTH_READ_FAILING)))
			rf_heartbeat_progress_on_io(p->heartbeat, d, -EROFS, false, now_ns);
	p->is_heartbeat_late =
		rf_heartbeat_age_ns(p) > 2 * p->area.super.timing.heartbeat_ms * RF_MS_NS;
	stopped = rf_heartbeat_progress_is_stalled(p->heartbeat, now_ns);
	if (stopped != p->heartbeat_stall_logged && !p->daemon->leaving) {
		p->heartbeat_stall_logged = stopped;
		if (stopped)
			report_heartbeat_state(
				p, "heartbeat-stopped",
				rf_is_pool(p)
					? "This node's heartbeat is not reaching the quorum "
					  "disks of the pool, so this host cannot acquire "
					  "locks. Check the quorum disks and their paths."
					: "This node's heartbeat is not reaching the quorum "
					  "disks. The "
					  "node loses its leaderships when their leases "
					  "expire. Check "
					  "the quorum disks and their paths.");
		else
			report_heartbeat_state(
				p, "heartbeat-moves",
				"This node's heartbeat is reaching the quorum disks again.");
	}
}

static void check_restart_needed(struct daemon *d, uint64_t now_ns)
{
	bool lost = false;

	for (uint32_t i = 0; i < d->areas; i++)
		lost |= rf_heartbeat_progress_is_lost(d->area_state[i]->heartbeat, now_ns);
	if (lost && !d->heartbeat_lost)
		rf_log(RF_LOG_ERR,
		       "restart-needed: The heartbeat has stalled although the quorum disks "
		       "respond. %s Please report this as a bug and include this log.",
		       d->sd_watchdog_ns ? "ringfenced has stopped its watchdog notifications, "
					   "so systemd will restart it."
					 : "Restart ringfenced.");
	d->heartbeat_lost = lost;
}

static void on_heartbeat_check_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	bool was_suspended = now_ns - stall_check.due_ns > 2 * stall_check.interval_ns;
	bool probe_due = now_ns >= stall_check.next_probe_ns;

	for (uint32_t i = 0; i < d->areas; i++) {
		check_area_heartbeat(d->area_state[i], now_ns, was_suspended);
		if (probe_due)
			rf_reopen_probe_hung_disks(d->area_state[i]);
	}
	if (probe_due)
		stall_check.next_probe_ns = now_ns + DISK_PROBE_NS;
	check_restart_needed(d, now_ns);
	stall_check.due_ns = now_ns + stall_check.interval_ns;
	t->slack_ns = stall_check.interval_ns;
	/*
	 * Schedule the next check for the exact time at which the heartbeat would count as
	 * stalled. With a fixed interval, the stall could be reported up to one interval late.
	 */
	for (uint32_t i = 0; i < d->areas; i++) {
		const struct rf_heartbeat_progress *progress = d->area_state[i]->heartbeat;
		uint64_t stall_at_ns = progress->advanced_ns + progress->suspect_ns;

		if (stall_at_ns > now_ns && stall_at_ns < stall_check.due_ns)
			stall_check.due_ns = stall_at_ns;
		if (stall_at_ns < stall_check.due_ns + stall_check.interval_ns)
			t->slack_ns = 0;
	}
	rf_loop_set_timer(d->loop, t, stall_check.due_ns);
}

void rf_heartbeat_attach(struct daemon *d)
{
	uint32_t min_ms = UINT32_MAX;

	for (uint32_t i = 0; i < d->areas; i++) {
		const struct rf_super *s = &d->area_state[i]->area.super;

		uint32_t answer_ms = rf_timing_response_timeout_ms(&s->timing);

		rf_heartbeat_progress_init(d->area_state[i]->heartbeat, s->disk_count,
					   answer_ms, s->timing.lease_ms);
		if (answer_ms < min_ms)
			min_ms = answer_ms;
	}
	stall_check.interval_ns = min_ms * RF_MS_NS / CHECKS_PER_SUSPECT;
	stall_check.due_ns = rf_loop_clock_ns();
	stall_check.timer = (struct rf_timer){.fire = on_heartbeat_check_timer, .owner = d};
	rf_loop_set_timer(d->loop, &stall_check.timer, stall_check.due_ns);
}
