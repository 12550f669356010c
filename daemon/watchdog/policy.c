/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Arms the watchdog, and pets it while every volume has a valid lease or a drained gate. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "daemon/node/pause.h"
#include "device.h"
#include "policy.h"
#include "ringfence/error.h"

#define PETS 8u /* in the time of the watchdog */
#define PET_MAX_NS 1000000000ull

/* ---- when is it petted ---- */

bool rf_policy_safe(const struct rf_policy_volume *v, uint64_t now_ns,
		    char text[RF_GUARD_TEXT_BYTES])
{
	if (v->target_side)
		return true;
	if (v->draining_ns && now_ns - v->draining_ns > v->grace_ns) {
		snprintf(text, RF_GUARD_TEXT_BYTES, "%s did not drain within %" PRIu64 " ms",
			 v->name, (uint64_t)(v->grace_ns / RF_MS_NS));
		return false;
	}
	if (v->lease_ns && now_ns > v->lease_ns + v->hold_ns + v->grace_ns) {
		snprintf(text, RF_GUARD_TEXT_BYTES,
			 "%s is held without a lease for %" PRIu64 " ms", v->name,
			 (uint64_t)((now_ns - v->lease_ns) / RF_MS_NS));
		return false;
	}
	return true;
}

uint32_t rf_policy_timeout_s(uint32_t lease_ms, uint32_t grace_ms)
{
	uint32_t s = (lease_ms + grace_ms + 999) / 1000;

	return s < 2 ? 2 : s; /* 1 s is a hiccup */
}

static struct rf_policy_gate *gate_of(const struct managed *m)
{
	const struct daemon *d = m->member->daemon;

	return &d->policy->gate[m - d->managed];
}

static void view(const struct managed *m, const char *name, struct rf_policy_volume *v)
{
	const struct rf_timing *t = &m->member->area.super.timing;
	struct rf_core_volume now;

	rf_volume_now(m, &now);
	*v = (struct rf_policy_volume){.name = name,
				       .target_side = m->target_side,
				       .draining_ns = gate_of(m)->draining_ns,
				       .lease_ns = now.lease_ns,
				       .grace_ns = t->grace_ms * RF_MS_NS,
				       .hold_ns = t->hold_ms * RF_MS_NS};
}

static bool safe(const struct daemon *d, uint64_t now_ns, char text[RF_GUARD_TEXT_BYTES])
{
	struct rf_policy_volume v;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		view(&d->managed[i], d->config.volume[i].name, &v);
		if (!rf_policy_safe(&v, now_ns, text))
			return false;
	}
	return true;
}

/* The last thing this host may be able to do: it may take as long as it likes. */
static void give_up(struct rf_policy *g, const char *why)
{
	int rc;

	snprintf(g->text, sizeof(g->text), "%s", why);
	rc = rf_policy_record(RF_GUARD_RECORD, g->boot, why);
	rf_log(RF_LOG_ERR,
	       "watchdog: %s: not petted any more, this host is reset within %u s unless it "
	       "drains%s%s",
	       why, g->dog.timeout_s, rc ? "; cannot be written down: " : "",
	       rc ? rf_error_text(-rc) : "");
	g->unsafe = true;
}

static void go_on(struct rf_policy *g)
{
	rf_log(RF_LOG_WARNING, "watchdog: petted again: every volume is led or drained");
	unlink(RF_GUARD_RECORD);
	g->text[0] = 0;
	g->unsafe = false;
}

/* CASES 16: `required` leads with a watchdog behind it, or not at all. Asked at each
 * failure: somebody may have resumed meanwhile. */
static void lead_no_more(struct daemon *d)
{
	struct rf_event e = {.kind = RF_EV_ADMIN, .admin.verb = RF_ADMIN_RESIGN};
	struct rf_core_self self;
	bool paused = true;

	for (uint32_t i = 0; i < d->members; i++) {
		rf_core_self(rf_node_core(d->member[i]->node), &self);
		paused &= self.paused;
	}
	if (paused)
		return;
	rf_log(RF_LOG_ERR, "watchdog: [watchdog] mode = required: every leadership is given up "
			   "and this node is paused; see to it, then `ringfence resume`");
	rf_pause_set(d, true); /* first, or it campaigns again */
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		e.admin.volume = d->managed[i].number;
		rf_member_event(d->managed[i].member, &e);
	}
}

/* rc: of the last petting. */
static void judge(struct daemon *d, int rc)
{
	struct rf_policy *g = d->policy;

	if (rc && !g->said) {
		snprintf(g->text, sizeof(g->text), "cannot be petted: %s", rf_error_text(-rc));
		rf_log(RF_LOG_ERR, "watchdog: %s: it may reset this host", g->text);
	} else if (!rc && g->said && !g->unsafe) {
		rf_log(RF_LOG_WARNING, "watchdog: petted again");
		g->text[0] = 0;
	}
	g->said = rc != 0;
	if (rc && d->config.watchdog == RF_WATCHDOG_REQUIRED)
		lead_no_more(d);
}

static void pet(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	struct rf_policy *g = d->policy;
	char why[RF_GUARD_TEXT_BYTES];
	bool good = safe(d, now_ns, why);

	if (!good && !g->unsafe)
		give_up(g, why);
	else if (good && g->unsafe)
		go_on(g);
	judge(d, good ? rf_watchdog_pet(&g->dog) : 0);
	rf_loop_timer(d->loop, t, now_ns + g->every_ns);
}

/* ---- what is asked of the fences ---- */

void rf_policy_asked(const struct managed *m, uint32_t verb, uint64_t now_ns)
{
	struct rf_policy_gate *g = gate_of(m);

	if (verb == RF_FENCE_GRANT)
		g->maybe_open = true;
	/* a driver that never came up has let nothing through: no reason for a reset */
	if (verb == RF_FENCE_REVOKE && !g->draining_ns && (m->can || g->maybe_open)) {
		g->maybe_open = true;
		g->draining_ns = now_ns;
	}
}

void rf_policy_answered(const struct managed *m, uint32_t verb, uint32_t result)
{
	struct rf_policy_gate *g = gate_of(m);

	if (verb != RF_FENCE_REVOKE || (result != RF_FENCE_OK && result != RF_FENCE_STALE))
		return;
	g->draining_ns = 0;
	g->maybe_open = false;
}

/* ---- beginning and end ---- */

static void read_boot(char boot[40])
{
	FILE *f = fopen("/proc/sys/kernel/random/boot_id", "re");

	if (!f || fscanf(f, "%39s", boot) != 1)
		strcpy(boot, "unknown");
	if (f)
		fclose(f);
}

static uint32_t timeout_s(const struct daemon *d)
{
	uint32_t most = 0;

	for (uint32_t i = 0; i < d->members; i++) {
		const struct rf_timing *t = &d->member[i]->area.super.timing;
		uint32_t s = rf_policy_timeout_s(t->lease_ms, t->grace_ms);

		most = s > most ? s : most;
	}
	return most;
}

/* `automatic` goes on without, and says what that means. */
static int none(struct daemon *d, const char *why)
{
	if (d->config.watchdog == RF_WATCHDOG_REQUIRED) {
		rf_log(RF_LOG_ERR,
		       "watchdog: %s. [watchdog] mode = required: not started. Load the "
		       "driver of this hardware, name another device, or set mode = automatic",
		       why);
		return RF_EXIT_CONFIG;
	}
	snprintf(d->policy->text, sizeof(d->policy->text), "%s", why);
	rf_log(RF_LOG_WARNING,
	       "watchdog: %s: no watchdog behind this node: a gate that does not drain, or a "
	       "kernel that hangs, is not reset",
	       why);
	return RF_EXIT_YES;
}

static void say_armed(const struct rf_policy *g, const char *device, uint32_t wanted_s)
{
	const struct rf_watchdog *w = &g->dog;

	rf_log(RF_LOG_INFO, "watchdog: %s \"%s\" resets this host when not petted for %u s",
	       device, w->identity, w->timeout_s);
	if (w->soft)
		rf_log(RF_LOG_WARNING,
		       "watchdog: \"%s\" is a timer of this kernel: it helps against a gate "
		       "that does not drain, not against a kernel that hangs",
		       w->identity);
	if (w->timeout_s > 2 * wanted_s)
		rf_log(RF_LOG_WARNING, "watchdog: it was to fire after %u s, it takes %u s",
		       wanted_s, w->timeout_s);
	if (w->stays)
		rf_log(RF_LOG_WARNING,
		       "watchdog: it cannot be disarmed: when this daemon is stopped for "
		       "longer than %u s, this host is reset",
		       w->timeout_s);
}

int rf_policy_start(struct daemon *d)
{
	const char *device = d->config.watchdog_device;
	bool hard = d->config.watchdog == RF_WATCHDOG_REQUIRED;
	struct rf_policy *g = d->policy;
	uint32_t wanted_s = timeout_s(d);
	char err[RF_GUARD_TEXT_BYTES];
	uint64_t unix_ns;
	int rc;

	g->dog.fd = -1;
	read_boot(g->boot);
	if (rf_policy_recall(RF_GUARD_RECORD, g->boot, g->last, &unix_ns)) {
		rf_log(RF_LOG_WARNING, "watchdog: it has reset this host: %s", g->last);
		rf_policy_past(d, g->last, unix_ns);
	}
	if (d->config.watchdog == RF_WATCHDOG_OFF)
		return RF_EXIT_YES;
	rc = rf_watchdog_open(&g->dog, &rf_watchdog_kernel, device, wanted_s, hard, err,
			      sizeof(err));
	if (rc)
		return none(d, err);
	g->every_ns = g->dog.timeout_s * 1000 * RF_MS_NS / PETS;
	if (g->every_ns > PET_MAX_NS)
		g->every_ns = PET_MAX_NS;
	say_armed(g, device, wanted_s);
	return RF_EXIT_YES;
}

void rf_policy_attach(struct daemon *d)
{
	if (d->policy->dog.fd < 0)
		return;
	d->policy->timer = (struct rf_timer){.fire = pet, .owner = d};
	rf_loop_timer(d->loop, &d->policy->timer, rf_loop_clock_ns());
}

/* An incarnation that did not join knows nothing of the gates of the one before it, unless
 * that one left. */
static bool all_drained(const struct daemon *d)
{
	for (uint32_t i = 0; i < d->members; i++)
		if (!d->member[i]->joined && d->member[i]->crashed)
			return false;
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->policy->gate[i].maybe_open && !d->managed[i].target_side)
			return false;
	return true;
}

void rf_policy_stop(struct daemon *d)
{
	struct rf_policy *g = d->policy;
	bool clean = d->managed && all_drained(d);

	if (clean)
		unlink(RF_GUARD_RECORD); /* what it said was read, and is over */
	if (g->dog.fd < 0)
		return;
	if (!clean)
		rf_log(RF_LOG_ERR,
		       "watchdog: not every gate is known to be shut and drained: it stays "
		       "armed and resets this host within %u s unless ringfenced is started",
		       g->dog.timeout_s);
	rf_watchdog_close(&g->dog, clean);
}

/* ---- for people ---- */

void rf_policy_show(const struct daemon *d, struct rf_ctl_daemon *row)
{
	const struct rf_policy *g = d->policy;

	if (d->config.watchdog == RF_WATCHDOG_OFF)
		row->watchdog = RF_CTL_WATCHDOG_OFF;
	else if (g->dog.fd < 0)
		row->watchdog = RF_CTL_WATCHDOG_NONE;
	else if (g->unsafe || g->said)
		row->watchdog = RF_CTL_WATCHDOG_FIRING;
	else
		row->watchdog = g->dog.soft ? RF_CTL_WATCHDOG_SOFT : RF_CTL_WATCHDOG_ARMED;
	row->watchdog_s = g->dog.timeout_s;
	snprintf(row->watchdog_text, sizeof(row->watchdog_text), "%s", g->text);
	snprintf(row->watchdog_last, sizeof(row->watchdog_last), "%s", g->last);
}
