/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends the daemon's status text and watchdog keep-alives to systemd. While the node is joining
 * the cluster, the status text gives the reason for the wait. The daemon also extends systemd's
 * start timeout, so that the wait is not treated as a hang (tests/CASES, case 28).
 */
#include <inttypes.h>
#include <string.h>

#include "daemon/control/status.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/timing.h"
#include "daemon/io/sd_notify.h"
#include "daemon/faults/faults.h"
#include "daemon/lib/sys/text.h"
#include "daemon/lib/status/terms.h"
#include "daemon/node/daemon.h"
#include "health.h"

#define STATUS_INTERVAL_NS 1000000000ull
/*
 * While the node joins, systemd's start timeout is extended by the remaining join time plus
 * this margin. The margin covers the time until the next notification to systemd.
 */
#define START_MARGIN_MS 15000ull

static struct rf_timer status_timer, watchdog_timer;

#define STATUS_BYTES 200

static void append_leader_status(char *text, const char *name, const struct rf_core_volume *v)
{
	rf_append(text, STATUS_BYTES,
		  "%sleader of %s, epoch %" PRIu64 ", margin %" PRId64 " ms", *text ? "; " : "",
		  name, v->epoch, v->margin_min_ns / (int64_t)RF_MS_NS);
}

static void append_follower_status(char *text, const struct daemon *d, uint32_t volume,
				   const struct rf_core_volume *v)
{
	char why[RF_CTL_TEXT_BYTES];
	size_t length;

	rf_faults_format_wait_reason(why, sizeof(why), d, volume, true);
	rf_append(text, STATUS_BYTES, "%s%s: ", *text ? "; " : "",
		  d->config.volume[volume].name);
	length = strlen(why);
	if (length)
		rf_append(text, STATUS_BYTES, "no leader: %.*s",
			  (int)(length - (why[length - 1] == '.')), why);
	else if (v->role == RF_ROLE_STOPPED)
		rf_append(text, STATUS_BYTES, "stopped");
	else if (v->role > RF_ROLE_FOLLOWER)
		rf_append(text, STATUS_BYTES, "%s", rf_term("role", rf_role_name(v->role)));
	else if (v->has_leader)
		rf_append(text, STATUS_BYTES, "node %u leads, epoch %" PRIu64, v->owner,
			  v->epoch);
	else
		rf_append(text, STATUS_BYTES, "no leader");
}

/*
 * Append the status of all volumes. The volumes that this node leads come first, because the
 * text may be truncated.
 */
static void append_volume_statuses(char *text, struct daemon *d)
{
	for (int leads = 1; leads >= 0; leads--) {
		for (uint32_t i = 0; i < d->config.volumes; i++) {
			const struct volume_state *m = &d->volume_state[i];
			struct rf_core_volume v;

			rf_volume_core_view(m, &v);
			if ((v.role == RF_ROLE_ACTIVE) != leads)
				continue;
			if (d->config.volume[i].is_pool)
				rf_append(text, STATUS_BYTES, "%s%s pool %s", *text ? "; " : "",
					  leads ? "active in" : "not active in",
					  d->config.volume[i].name);
			else if (leads)
				append_leader_status(text, d->config.volume[i].name, &v);
			else
				append_follower_status(text, d, i, &v);
		}
	}
}

/*
 * Append to the systemd status why this node has not yet joined a quorum area. Returns the
 * remaining wait in milliseconds, or 0 if it is unknown.
 */
static uint64_t append_join_status(char *text, const struct area_state *p)
{
	uint64_t now = rf_loop_clock_ns();
	struct rf_core_self self;
	char reason[RF_CTL_TEXT_BYTES];

	rf_core_self(rf_node_core(p->node), &self);
	rf_status_describe_join_wait(reason, &self, now);
	rf_append(text, STATUS_BYTES, "%s", reason);
	return self.join_until_ns > now ? (self.join_until_ns - now) / RF_MS_NS : 0;
}

void rf_sd_status_update(struct daemon *d)
{
	char text[STATUS_BYTES] = "";

	if (!rf_sd_notify_is_enabled())
		return;
	if (d->leaving)
		rf_append(text, STATUS_BYTES, "shutting down");
	for (uint32_t i = 0; i < d->areas && !d->leaving; i++) {
		if (d->area_state[i]->joined || d->area_state[i]->halted)
			continue;
		rf_sd_notify_extend_timeout(append_join_status(text, d->area_state[i]) +
					    START_MARGIN_MS);
		rf_sd_notify_status("%s", text);
		return;
	}
	append_volume_statuses(text, d);
	rf_sd_notify_status("%s", text);
}

static void on_status_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;

	rf_sd_status_update(d);
	rf_loop_set_timer(d->loop, t, now_ns + STATUS_INTERVAL_NS);
}

/*
 * Send the watchdog keep-alive to systemd. A stalled event loop never runs this timer. The
 * keep-alive is also withheld if the disk heartbeat has stopped and only a restart can recover
 * it.
 */
static void on_sd_watchdog_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;

	if (!d->heartbeat_lost)
		rf_sd_notify_watchdog();
	rf_loop_set_timer(d->loop, t, now_ns + d->sd_watchdog_ns);
}

void rf_sd_status_attach(struct daemon *d)
{
	status_timer = (struct rf_timer){
		.fire = on_status_timer, .owner = d, .slack_ns = STATUS_INTERVAL_NS};
	watchdog_timer = (struct rf_timer){.fire = on_sd_watchdog_timer, .owner = d};
	d->sd_watchdog_ns = rf_sd_notify_watchdog_ns();
	if (rf_sd_notify_is_enabled())
		rf_loop_set_timer(d->loop, &status_timer, rf_loop_clock_ns());
	/*
	 * The first keep-alive is due at once, because systemd's timer continues across
	 * execve(2).
	 */
	if (d->sd_watchdog_ns)
		rf_loop_set_timer(d->loop, &watchdog_timer, rf_loop_clock_ns());
}
