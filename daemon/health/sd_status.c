/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the service manager is told. CASES 28: whoever waits at start says for what and
 * until when, and is given the time: a start that waits is no start that hangs.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "daemon/control/status.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/timing.h"
#include "daemon/io/sd_notify.h"
#include "daemon/faults/faults.h"
#include "daemon/node/daemon.h"
#include "health.h"

#define EVERY_NS 1000000000ull
#define PATIENCE_MS 15000ull /* for the next word, beyond what is known to be waited for */

static struct rf_timer service, watchdog;

struct words {
	char text[200];
	size_t used;
};

__attribute__((format(printf, 2, 3))) static void put(struct words *w, const char *format, ...)
{
	va_list ap;
	int n;

	if (w->used >= sizeof(w->text))
		return;
	va_start(ap, format);
	n = vsnprintf(w->text + w->used, sizeof(w->text) - w->used, format, ap);
	va_end(ap);
	if (n > 0)
		w->used += (size_t)n;
}

static void put_leader(struct words *w, const char *name, const struct rf_core_volume *v)
{
	put(w, "%sleader of %s, epoch %" PRIu64 ", margin %" PRId64 " ms", w->used ? "; " : "",
	    name, v->epoch, v->margin_min_ns / (int64_t)RF_MS_NS);
}

static void put_follower(struct words *w, const struct daemon *d, uint32_t volume,
			 const struct rf_core_volume *v)
{
	char why[RF_CTL_TEXT_BYTES];

	rf_faults_format_wait_reason(why, sizeof(why), d, volume, true);
	put(w, "%s%s: ", w->used ? "; " : "", d->config.volume[volume].name);
	if (why[0])
		put(w, "nobody leads: %s", why);
	else if (v->role == RF_ROLE_STOPPED)
		put(w, "stopped");
	else if (v->role > RF_ROLE_FOLLOWER)
		put(w, "%s", rf_role_word(v->role));
	else if (v->has_leader)
		put(w, "node %u leads, epoch %" PRIu64, v->owner, v->epoch);
	else
		put(w, "no leader");
}

/* What this node leads comes first: the text may end before all is said. */
static void put_volumes(struct words *w, struct daemon *d)
{
	for (int leads = 1; leads >= 0; leads--) {
		for (uint32_t i = 0; i < d->config.volumes; i++) {
			const struct managed *m = &d->managed[i];
			struct rf_core_volume v;

			rf_volume_now(m, &v);
			if ((v.role == RF_ROLE_ACTIVE) != leads)
				continue;
			if (leads)
				put_leader(w, d->config.volume[i].name, &v);
			else
				put_follower(w, d, i, &v);
		}
	}
}

/* The first area that has not joined: its words. Milliseconds it is known to wait. */
static uint64_t put_waiting(struct words *w, struct daemon *d, const struct member *p)
{
	uint64_t now = rf_loop_clock_ns();
	struct rf_core_self self;
	struct rf_ctl_area row;

	rf_core_self(rf_node_core(p->node), &self);
	rf_status_area(&row, rf_node_core(p->node), &p->area.super, d->config.node, now);
	put(w, "%s", row.waiting);
	return self.join_until_ns > now ? (self.join_until_ns - now) / RF_MS_NS : 0;
}

void rf_service_tell(struct daemon *d)
{
	struct words w = {.used = 0};

	if (!rf_notify_wanted())
		return;
	if (d->leaving)
		put(&w, "leaving");
	for (uint32_t i = 0; i < d->members && !d->leaving; i++) {
		if (d->member[i]->joined || d->member[i]->halted)
			continue;
		rf_notify_extend(put_waiting(&w, d, d->member[i]) + PATIENCE_MS);
		rf_notify_status("%s", w.text);
		return;
	}
	put_volumes(&w, d);
	rf_notify_status("%s", w.text);
}

static void again(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;

	rf_service_tell(d);
	rf_loop_timer(d->loop, t, now_ns + EVERY_NS);
}

/* A loop that stands still does not come here; a heartbeat that only another incarnation can
 * bring back must not be covered by a loop that goes on. */
static void live(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;

	if (!d->heartbeat_lost)
		rf_notify_watchdog();
	rf_loop_timer(d->loop, t, now_ns + d->watchdog_ns);
}

void rf_service_attach(struct daemon *d)
{
	service = (struct rf_timer){.fire = again, .owner = d, .slack_ns = EVERY_NS};
	watchdog = (struct rf_timer){.fire = live, .owner = d};
	d->watchdog_ns = rf_notify_watchdog_ns();
	if (rf_notify_wanted())
		rf_loop_timer(d->loop, &service, rf_loop_clock_ns());
	if (d->watchdog_ns)
		rf_loop_timer(d->loop, &watchdog, rf_loop_clock_ns() + d->watchdog_ns);
}
