/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the daemon hears of the target without having asked (target.h).
 *
 * A target that does not answer, or refuses the volume, is no fence to lead with: each try
 * would cost an epoch. So the daemon is told whether it serves before anybody claims: first
 * once it has been looked at, then whenever that changes. Who leads is told, too, and grants
 * its epoch again when the target is back: a server that was restarted has forgotten it.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "fence/fencer/driver.h"
#include "target.h"

#define LOOK_MS 2000u /* between two looks at a target that does not serve the volume */
#define IDLE_MS 7000u /* at one that does, unless the daemon asks: it does so more often */

static void wake(const struct target *t, uint32_t after_ms)
{
	struct itimerspec at = {.it_value = {after_ms / 1000, after_ms % 1000 * 1000000L + 1}};

	timerfd_settime(t->wake_fd, 0, &at, NULL);
}

/* Lost writes end a leadership first (rf_target_note_end); then they are said. */
static enum target_fit fit(const struct target *t)
{
	if (*t->lost)
		return t->bound.epoch ? t->said : TARGET_LOST;
	if (*t->away)
		return TARGET_AWAY;
	if (*t->unsafe)
		return TARGET_UNSAFE;
	return t->met ? TARGET_SERVES : TARGET_UNKNOWN;
}

static bool is_hello_due(const struct target *t)
{
	return fit(t) != t->said || t->server != t->reported_server;
}

void rf_target_judge(const struct target *t)
{
	bool news = *t->ended || is_hello_due(t);
	bool is_serving = t->said == TARGET_SERVES || t->said == TARGET_UNSAFE;

	wake(t, news ? 0 : is_serving ? IDLE_MS : LOOK_MS);
}

void rf_target_look_soon(void *state)
{
	wake(state, 0);
}

/* ---- it ended what we hold open, and no daemon asked for it ---- */

void rf_target_note_end(struct target *t, const struct report *r)
{
	if (!t->bound.epoch || r->epoch != t->bound.epoch ||
	    r->incarnation != t->bound.incarnation || strcmp(r->state, "ended") != 0)
		return;
	if (*r->lost)
		snprintf(t->ended, sizeof(t->ended), RF_TARGET_LOST, r->lost);
	else
		snprintf(t->ended, sizeof(t->ended), "epoch %" PRIu64 " was shut at the target",
			 r->epoch);
}

static bool say_ended(struct target *t, struct rf_fence_reply *reply)
{
	reply->epoch = t->bound.epoch;
	rf_reply_text(reply, "%s", t->ended);
	*t->ended = 0;
	memset(&t->bound, 0, sizeof(t->bound));
	return reply->epoch;
}

/* ---- does it serve the volume? ---- */

static void look(struct target *t)
{
	struct rf_link l;
	struct report r;

	rf_target_begin(t, &l, true);
	l.idle = true;
	rf_target_read(t, &r, &l);
}

static bool say_fit(struct target *t, struct rf_fence_reply *reply)
{
	enum target_fit now = fit(t);

	if (!is_hello_due(t))
		return false;
	t->said = now;
	t->reported_server = t->server;
	reply->id = RF_FENCE_HELLO_ID;
	if (now == TARGET_SERVES)
		return true;
	if (now == TARGET_UNSAFE) {
		reply->can |= RF_FENCE_UNSAFE;
		rf_reply_text(reply, "%s", t->unsafe);
		return true;
	}
	reply->result = RF_FENCE_FAILED;
	reply->can = 0;
	if (now == TARGET_LOST)
		rf_reply_text(reply, RF_TARGET_LOST, t->lost);
	else
		rf_reply_text(reply, "%s", t->away);
	return true;
}

/* The value changes only together with a HELLO event, which also carries the server's state. */
uint64_t rf_target_identity(void *state)
{
	return ((struct target *)state)->reported_server;
}

int rf_target_event_fd(void *state)
{
	return ((struct target *)state)->wake_fd;
}

bool rf_target_event(void *state, struct rf_fence_reply *reply)
{
	struct target *t = state;
	uint64_t n;
	bool said;

	if (read(t->wake_fd, &n, sizeof(n)) != sizeof(n))
		return false;
	if (!*t->ended && !is_hello_due(t))
		look(t);
	said = *t->ended ? say_ended(t, reply) : say_fit(t, reply);
	rf_target_judge(t);
	return said;
}
