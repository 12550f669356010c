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

#define PETS_PER_TIMEOUT 8u /* in the time of the watchdog */
#define PET_MAX_NS 1000000000ull

/* ---- when is it petted ---- */

bool rf_watchdog_is_volume_safe(const struct rf_watchdog_volume *v, uint64_t now_ns,
				char text[RF_WATCHDOG_TEXT_BYTES])
{
	if (v->fences_at_storage)
		return true;
	if (v->draining_ns && now_ns - v->draining_ns > v->grace_ns) {
		snprintf(text, RF_WATCHDOG_TEXT_BYTES, "%s did not drain within %" PRIu64 " ms",
			 v->name, (uint64_t)(v->grace_ns / RF_MS_NS));
		return false;
	}
	if (v->lease_ns && now_ns > v->lease_ns + v->hold_ns + v->grace_ns) {
		snprintf(text, RF_WATCHDOG_TEXT_BYTES,
			 "%s is held without a lease for %" PRIu64 " ms", v->name,
			 (uint64_t)((now_ns - v->lease_ns) / RF_MS_NS));
		return false;
	}
	return true;
}

uint32_t rf_watchdog_timeout_s(uint32_t lease_ms, uint32_t grace_ms)
{
	uint32_t s = (lease_ms + grace_ms + 999) / 1000;

	return s < 2 ? 2 : s; /* 1 s is a hiccup */
}

static struct rf_watchdog_gate *get_gate_state(const struct volume_state *m)
{
	const struct daemon *d = m->area_state->daemon;

	return &d->watchdog->gate[m - d->volume_state];
}

static void get_watchdog_volume(const struct volume_state *m, const char *name,
				struct rf_watchdog_volume *v)
{
	const struct rf_timing *t = &m->area_state->area.super.timing;
	struct rf_core_volume now;

	rf_volume_core_view(m, &now);
	*v = (struct rf_watchdog_volume){.name = name,
					 .fences_at_storage = m->fences_at_storage,
					 .draining_ns = get_gate_state(m)->draining_ns,
					 .lease_ns = now.lease_ns,
					 .grace_ns = t->grace_ms * RF_MS_NS,
					 .hold_ns = t->hold_ms * RF_MS_NS};
}

static bool are_all_volumes_safe(const struct daemon *d, uint64_t now_ns,
				 char text[RF_WATCHDOG_TEXT_BYTES])
{
	struct rf_watchdog_volume v;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		get_watchdog_volume(&d->volume_state[i], d->config.volume[i].name, &v);
		if (!rf_watchdog_is_volume_safe(&v, now_ns, text))
			return false;
	}
	return true;
}

/* The last thing this host may be able to do: it may take as long as it likes. */
static void stop_petting(struct rf_watchdog_policy *g, const char *why)
{
	int rc;

	snprintf(g->text, sizeof(g->text), "%s", why);
	rc = rf_watchdog_save_reset_reason(RF_WATCHDOG_RESET_FILE, g->boot_id, why);
	rf_log(RF_LOG_ERR,
	       "watchdog: %s: not petted any more, this host is reset within %u s unless it "
	       "drains%s%s",
	       why, g->device.timeout_s, rc ? "; cannot be written down: " : "",
	       rc ? rf_error_text(-rc) : "");
	g->unsafe = true;
}

static void resume_petting(struct rf_watchdog_policy *g)
{
	rf_log(RF_LOG_WARNING, "watchdog: petted again: every volume is led or drained");
	unlink(RF_WATCHDOG_RESET_FILE);
	g->text[0] = 0;
	g->unsafe = false;
}

/* CASES 16: `required` leads with a watchdog behind it, or not at all. Asked at each
 * failure: somebody may have resumed meanwhile. */
static void pause_and_resign(struct daemon *d)
{
	struct rf_event e = {.kind = RF_EV_ADMIN, .admin.verb = RF_ADMIN_RESIGN};
	struct rf_core_self self;
	bool paused = true;

	for (uint32_t i = 0; i < d->areas; i++) {
		rf_core_self(rf_node_core(d->area_state[i]->node), &self);
		paused &= self.paused;
	}
	if (paused)
		return;
	rf_log(RF_LOG_ERR, "watchdog: [watchdog] mode = required: every leadership is given up "
			   "and this node is paused; see to it, then `ringfence resume`");
	rf_pause_set(d, true); /* first, or it campaigns again */
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		e.admin.volume = d->volume_state[i].number;
		rf_area_dispatch(d->volume_state[i].area_state, &e);
	}
}

/* rc: of the last petting. */
static void handle_pet_result(struct daemon *d, int rc)
{
	struct rf_watchdog_policy *g = d->watchdog;

	if (rc && !g->pet_failure_logged) {
		snprintf(g->text, sizeof(g->text), "cannot be petted: %s", rf_error_text(-rc));
		rf_log(RF_LOG_ERR, "watchdog: %s: it may reset this host", g->text);
	} else if (!rc && g->pet_failure_logged && !g->unsafe) {
		rf_log(RF_LOG_WARNING, "watchdog: petted again");
		g->text[0] = 0;
	}
	g->pet_failure_logged = rc != 0;
	if (rc && d->config.watchdog == RF_WATCHDOG_REQUIRED)
		pause_and_resign(d);
}

static void on_pet_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	struct rf_watchdog_policy *g = d->watchdog;
	char why[RF_WATCHDOG_TEXT_BYTES];
	bool is_safe = are_all_volumes_safe(d, now_ns, why);

	if (!is_safe && !g->unsafe)
		stop_petting(g, why);
	else if (is_safe && g->unsafe)
		resume_petting(g);
	handle_pet_result(d, is_safe ? rf_watchdog_pet(&g->device) : 0);
	rf_loop_set_timer(d->loop, t, now_ns + g->interval_ns);
}

/* ---- what is asked of the fences ---- */

void rf_watchdog_on_fence_request(const struct volume_state *m, uint32_t verb, uint64_t now_ns)
{
	struct rf_watchdog_gate *g = get_gate_state(m);

	if (verb == RF_FENCE_GRANT)
		g->maybe_open = true;
	/* a driver that never came up has let nothing through: no reason for a reset */
	if (verb == RF_FENCE_REVOKE && !g->draining_ns && (m->capabilities || g->maybe_open)) {
		g->maybe_open = true;
		g->draining_ns = now_ns;
	}
}

void rf_watchdog_on_fence_reply(const struct volume_state *m, uint32_t verb, uint32_t result)
{
	struct rf_watchdog_gate *g = get_gate_state(m);

	if (verb != RF_FENCE_REVOKE || (result != RF_FENCE_OK && result != RF_FENCE_STALE))
		return;
	g->draining_ns = 0;
	g->maybe_open = false;
}

/* ---- beginning and end ---- */

static void read_boot_id(char boot_id[40])
{
	FILE *f = fopen("/proc/sys/kernel/random/boot_id", "re");

	if (!f || fscanf(f, "%39s", boot_id) != 1)
		strcpy(boot_id, "unknown");
	if (f)
		fclose(f);
}

static uint32_t required_timeout_s(const struct daemon *d)
{
	uint32_t max_s = 0;

	for (uint32_t i = 0; i < d->areas; i++) {
		const struct rf_timing *t = &d->area_state[i]->area.super.timing;
		uint32_t s = rf_watchdog_timeout_s(t->lease_ms, t->grace_ms);

		max_s = s > max_s ? s : max_s;
	}
	return max_s;
}

/* `automatic` goes on without, and says what that means. */
static int handle_missing_watchdog(struct daemon *d, const char *why)
{
	if (d->config.watchdog == RF_WATCHDOG_REQUIRED) {
		rf_log(RF_LOG_ERR,
		       "watchdog: %s. [watchdog] mode = required: not started. Load the "
		       "driver of this hardware, name another device, or set mode = automatic",
		       why);
		return RF_EXIT_CONFIG;
	}
	snprintf(d->watchdog->text, sizeof(d->watchdog->text), "%s", why);
	rf_log(RF_LOG_WARNING,
	       "watchdog: %s: no watchdog behind this node: a gate that does not drain, or a "
	       "kernel that hangs, is not reset",
	       why);
	return RF_EXIT_YES;
}

static void log_watchdog_armed(const struct rf_watchdog_policy *g, const char *device,
			       uint32_t wanted_s)
{
	const struct rf_watchdog *w = &g->device;

	rf_log(RF_LOG_INFO, "watchdog: %s \"%s\" resets this host when not petted for %u s",
	       device, w->identity, w->timeout_s);
	if (w->is_software)
		rf_log(RF_LOG_WARNING,
		       "watchdog: \"%s\" is a timer of this kernel: it helps against a gate "
		       "that does not drain, not against a kernel that hangs",
		       w->identity);
	if (w->timeout_s > 2 * wanted_s)
		rf_log(RF_LOG_WARNING, "watchdog: it was to fire after %u s, it takes %u s",
		       wanted_s, w->timeout_s);
	if (w->cannot_disarm)
		rf_log(RF_LOG_WARNING,
		       "watchdog: it cannot be disarmed: when this daemon is stopped for "
		       "longer than %u s, this host is reset",
		       w->timeout_s);
}

int rf_watchdog_start(struct daemon *d)
{
	const char *device = d->config.watchdog_device;
	bool needs_hardware = d->config.watchdog == RF_WATCHDOG_REQUIRED;
	struct rf_watchdog_policy *g = d->watchdog;
	uint32_t wanted_s = required_timeout_s(d);
	char err[RF_WATCHDOG_TEXT_BYTES];
	uint64_t unix_ns;
	int rc;

	g->device.fd = -1;
	read_boot_id(g->boot_id);
	if (rf_watchdog_load_reset_reason(RF_WATCHDOG_RESET_FILE, g->boot_id, g->last_reset,
					  &unix_ns)) {
		rf_log(RF_LOG_WARNING, "watchdog: it has reset this host: %s", g->last_reset);
		rf_watchdog_record_in_history(d, g->last_reset, unix_ns);
	}
	if (d->config.watchdog == RF_WATCHDOG_OFF)
		return RF_EXIT_YES;
	rc = rf_watchdog_open(&g->device, &rf_watchdog_kernel, device, wanted_s, needs_hardware,
			      err, sizeof(err));
	if (rc)
		return handle_missing_watchdog(d, err);
	g->interval_ns = g->device.timeout_s * 1000 * RF_MS_NS / PETS_PER_TIMEOUT;
	if (g->interval_ns > PET_MAX_NS)
		g->interval_ns = PET_MAX_NS;
	log_watchdog_armed(g, device, wanted_s);
	return RF_EXIT_YES;
}

void rf_watchdog_attach(struct daemon *d)
{
	if (d->watchdog->device.fd < 0)
		return;
	d->watchdog->timer = (struct rf_timer){.fire = on_pet_timer, .owner = d};
	rf_loop_set_timer(d->loop, &d->watchdog->timer, rf_loop_clock_ns());
}

/* An incarnation that did not join knows nothing of the gates of the one before it, unless
 * that one left. */
static bool are_all_gates_drained(const struct daemon *d)
{
	for (uint32_t i = 0; i < d->areas; i++)
		if (!d->area_state[i]->joined && d->area_state[i]->crashed)
			return false;
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->watchdog->gate[i].maybe_open && !d->volume_state[i].fences_at_storage)
			return false;
	return true;
}

void rf_watchdog_stop(struct daemon *d)
{
	struct rf_watchdog_policy *g = d->watchdog;
	bool clean = d->volume_state && are_all_gates_drained(d);

	if (clean)
		unlink(RF_WATCHDOG_RESET_FILE); /* what it said was read, and is over */
	if (g->device.fd < 0)
		return;
	if (!clean)
		rf_log(RF_LOG_ERR,
		       "watchdog: not every gate is known to be shut and drained: it stays "
		       "armed and resets this host within %u s unless ringfenced is started",
		       g->device.timeout_s);
	rf_watchdog_close(&g->device, clean);
}

/* ---- for people ---- */

void rf_watchdog_fill_status(const struct daemon *d, struct rf_ctl_daemon *row)
{
	const struct rf_watchdog_policy *g = d->watchdog;

	if (d->config.watchdog == RF_WATCHDOG_OFF)
		row->watchdog = RF_CTL_WATCHDOG_OFF;
	else if (g->device.fd < 0)
		row->watchdog = RF_CTL_WATCHDOG_NONE;
	else if (g->unsafe || g->pet_failure_logged)
		row->watchdog = RF_CTL_WATCHDOG_FIRING;
	else
		row->watchdog =
			g->device.is_software ? RF_CTL_WATCHDOG_SOFT : RF_CTL_WATCHDOG_ARMED;
	row->watchdog_s = g->device.timeout_s;
	snprintf(row->watchdog_text, sizeof(row->watchdog_text), "%s", g->text);
	snprintf(row->watchdog_last, sizeof(row->watchdog_last), "%s", g->last_reset);
}
