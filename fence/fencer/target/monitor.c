/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Monitors the NBD server and reports its state to the daemon, after the first probe and after
 * every change. The daemon needs the state for two reasons:
 * - A node must not try to become leader while the server is unreachable or rejects the node,
 *   because each failed attempt would increment the epoch.
 * - A leader must repeat its GRANT request when the server returns, because a restarted server
 *   does not have the epoch open.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "fence/fencer/driver.h"
#include "target.h"

/* The NBD server is probed at this interval while it is unreachable or otherwise unusable. */
#define UNHEALTHY_PROBE_MS 2000u
/*
 * The fencer checks a healthy NBD server after this much idle time. Each request from the
 * daemon restarts the interval.
 */
#define HEALTHY_PROBE_MS 7000u

static void arm_probe_timer(const struct target *t, uint32_t after_ms)
{
	struct itimerspec at = {.it_value = {after_ms / 1000, after_ms % 1000 * 1000000L + 1}};

	timerfd_settime(t->timer_fd, 0, &at, NULL);
}

/*
 * Return the health of the NBD server to report to the daemon. If the server reports data loss
 * (lost writes) while this node leads, return the health that was last reported. The data loss
 * is reported only after rf_target_check_epoch_end() has ended the leadership.
 */
static enum target_health get_target_health(const struct target *t)
{
	if (*t->write_loss)
		return t->granted.epoch ? t->reported_health : TARGET_LOST_WRITES;
	if (*t->unreachable_reason)
		return TARGET_UNREACHABLE;
	if (*t->unsafe_reason)
		return TARGET_UNSAFE;
	return t->was_probed ? TARGET_SERVING : TARGET_UNKNOWN;
}

static bool is_hello_due(const struct target *t)
{
	return get_target_health(t) != t->reported_health || t->server != t->reported_server;
}

void rf_target_arm_monitor(const struct target *t)
{
	bool has_event = *t->end_reason || is_hello_due(t);
	bool is_serving =
		t->reported_health == TARGET_SERVING || t->reported_health == TARGET_UNSAFE;

	arm_probe_timer(t, has_event ? 0 : is_serving ? HEALTHY_PROBE_MS : UNHEALTHY_PROBE_MS);
}

void rf_target_schedule_probe(void *state)
{
	arm_probe_timer(state, 0);
}

void rf_target_check_epoch_end(struct target *t, const struct stat_report *r)
{
	if (!t->granted.epoch || r->epoch != t->granted.epoch ||
	    r->incarnation != t->granted.incarnation || strcmp(r->state, "ended") != 0)
		return;
	if (*r->write_loss)
		snprintf(t->end_reason, sizeof(t->end_reason), RF_TARGET_WRITE_LOSS_TEXT,
			 r->write_loss);
	else
		snprintf(t->end_reason, sizeof(t->end_reason),
			 "The NBD server now rejects writes because it has closed epoch "
			 "%" PRIu64,
			 r->epoch);
}

static bool report_epoch_end(struct target *t, struct rf_fence_reply *reply)
{
	reply->epoch = t->granted.epoch;
	rf_reply_set_text(reply, "%s", t->end_reason);
	*t->end_reason = 0;
	memset(&t->granted, 0, sizeof(t->granted));
	return reply->epoch;
}

static void probe_target(struct target *t)
{
	struct rf_link l;
	struct stat_report r;

	rf_target_init_link(t, &l, true);
	l.yields_to_any = true;
	rf_target_read_stat(t, &r, &l);
}

static bool report_target_health(struct target *t, struct rf_fence_reply *reply)
{
	enum target_health now = get_target_health(t);

	if (!is_hello_due(t))
		return false;
	t->reported_health = now;
	t->reported_server = t->server;
	reply->id = RF_FENCE_HELLO_ID;
	if (now == TARGET_SERVING)
		return true;
	if (now == TARGET_UNSAFE) {
		reply->can |= RF_FENCE_UNSAFE;
		rf_reply_set_text(reply, "%s", t->unsafe_reason);
		return true;
	}
	reply->result = RF_FENCE_FAILED;
	reply->can = 0;
	if (now == TARGET_LOST_WRITES)
		rf_reply_set_text(reply, RF_TARGET_WRITE_LOSS_TEXT, t->write_loss);
	else
		rf_reply_set_text(reply, "%s", t->unreachable_reason);
	return true;
}

/*
 * Return the ID of the NBD server as last reported to the daemon. A newly seen ID is held back
 * until the fencer reports it together with that server's state in a HELLO message.
 */
uint64_t rf_target_get_identity(void *state)
{
	return ((struct target *)state)->reported_server;
}

int rf_target_event_fd(void *state)
{
	return ((struct target *)state)->timer_fd;
}

bool rf_target_read_event(void *state, struct rf_fence_reply *reply)
{
	struct target *t = state;
	uint64_t n;
	bool has_reply;

	if (read(t->timer_fd, &n, sizeof(n)) != sizeof(n))
		return false;
	if (!*t->end_reason && !is_hello_due(t))
		probe_target(t);
	has_reply =
		*t->end_reason ? report_epoch_end(t, reply) : report_target_health(t, reply);
	rf_target_arm_monitor(t);
	return has_reply;
}
