/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Arms the watchdog, and pets it while every volume either has a valid lease or is closed with
 * no write in flight.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/lib/sys/sysfs.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/node/daemon.h"
#include "daemon/node/pause.h"
#include "device.h"
#include "daemon/lib/status/findings.h"
#include "policy.h"
#include "ringfence/error.h"

/* Number of times that the watchdog is petted within one timeout. */
#define PETS_PER_TIMEOUT 8u
#define PET_MAX_NS 1000000000ull

bool rf_watchdog_is_volume_safe(const struct rf_watchdog_volume *v, uint64_t now_ns,
				char text[RF_WATCHDOG_TEXT_BYTES])
{
	if (v->fences_at_storage)
		return true;
	if (v->draining_ns && now_ns - v->draining_ns > v->grace_ns)
		return rf_errmsg(text, RF_WATCHDOG_TEXT_BYTES, false,
				 "%s did not drain within %" PRIu64 " ms", v->name,
				 (uint64_t)(v->grace_ns / RF_MS_NS));
	if (v->lease_ns && now_ns > v->lease_ns + v->hold_ns + v->grace_ns)
		return rf_errmsg(text, RF_WATCHDOG_TEXT_BYTES, false,
				 "%s is still open %" PRIu64 " ms after its lease expired",
				 v->name, (uint64_t)((now_ns - v->lease_ns) / RF_MS_NS));
	return true;
}

uint32_t rf_watchdog_timeout_s(uint32_t lease_ms, uint32_t grace_ms)
{
	uint32_t s = (lease_ms + grace_ms + 999) / 1000;

	/* Use at least 2 s, because with 1 s a brief stall would reset the host. */
	return s < 2 ? 2 : s;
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
		if (!d->config.volume[i].is_pool &&
		    !rf_watchdog_is_volume_safe(&v, now_ns, text))
			return false;
	}
	return true;
}

/*
 * Stops petting the watchdog and saves the reason in a local file. Writing the file may block
 * the event loop, which is acceptable because the host is about to be reset.
 */
static void stop_petting(struct rf_watchdog_policy *g, const char *why)
{
	int rc;

	snprintf(g->text, sizeof(g->text), "%s", why);
	rc = rf_watchdog_save_reset_reason(RF_WATCHDOG_RESET_FILE, g->boot_id, why);
	rf_log(RF_LOG_ERR,
	       "watchdog: Volume %s, so stale writes could still reach it. The daemon has "
	       "stopped petting the watchdog, which resets this host within %u s unless writes "
	       "to the volume are blocked and all pending writes complete.",
	       why, g->device.timeout_s);
	if (rc)
		rf_log(RF_LOG_ERR,
		       "watchdog: Failed to save the reason for the reset in %s: %s",
		       RF_WATCHDOG_RESET_FILE, rf_error_text(-rc));
	g->unsafe = true;
}

static void resume_petting(struct rf_watchdog_policy *g)
{
	rf_log(RF_LOG_WARNING,
	       "watchdog: Petting resumed, because every volume now has a valid lease or is "
	       "closed with no writes in flight. The host will not be reset.");
	unlink(RF_WATCHDOG_RESET_FILE);
	g->text[0] = 0;
	g->unsafe = false;
}

/*
 * Pauses this node and gives up the leadership of all volumes, because `mode = required`
 * forbids leading without a working watchdog (tests/CASES, case 16). This runs each time a
 * keepalive to the watchdog device fails, because an administrator may have resumed the node in
 * the meantime.
 */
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
	rf_log(RF_LOG_ERR, "watchdog: The watchdog does not work and [watchdog] mode = "
			   "required, so this node releases all volumes and pauses. Fix the "
			   "watchdog, then run `ringfence resume`.");
	/* Mark the node as paused before it resigns, or it would try to become leader again. */
	rf_pause_set(d, true);
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		e.admin.volume = d->volume_state[i].number;
		if (!d->config.volume[i].is_pool)
			rf_area_dispatch(d->volume_state[i].area_state, &e);
	}
}

/*
 * Logs a change in the result of petting the watchdog, and pauses the node after a failure in
 * `required` mode. `rc` is 0 or -errno.
 */
static void handle_pet_result(struct daemon *d, int rc)
{
	struct rf_watchdog_policy *g = d->watchdog;

	if (rc && !g->pet_failure_logged) {
		snprintf(g->text, sizeof(g->text), "Failed to pet the watchdog: %s",
			 rf_error_text(-rc));
		rf_log(RF_LOG_ERR,
		       "watchdog: %s. The watchdog may reset this host. Check the kernel log "
		       "for driver errors.",
		       g->text);
	} else if (!rc && g->pet_failure_logged && !g->unsafe) {
		rf_log(RF_LOG_WARNING, "watchdog: Petting the watchdog works again.");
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

void rf_watchdog_on_fence_request(const struct volume_state *m, uint32_t verb, uint64_t now_ns)
{
	struct rf_watchdog_gate *g = get_gate_state(m);

	if (rf_is_pool(m->area_state))
		return;
	if (verb == RF_FENCE_GRANT)
		g->maybe_open = true;
	/*
	 * Start measuring how long in-flight writes take to complete, because exceeding the
	 * limit resets the host. Skip this if the fence has never been ready, since no write
	 * can be in flight then.
	 */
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

static void read_boot_id(char boot_id[40])
{
	if (!rf_sysfs_read_line(boot_id, 40, "/proc/sys/kernel/random/boot_id"))
		strcpy(boot_id, "unknown");
}

/* Returns 0 if this host has only pools, which never need a reset. */
static uint32_t required_timeout_s(const struct daemon *d)
{
	uint32_t max_s = 0;

	for (uint32_t i = 0; i < d->areas; i++) {
		const struct rf_timing *t = &d->area_state[i]->area.super.timing;
		uint32_t s = rf_watchdog_timeout_s(t->lease_ms, t->grace_ms);

		if (s > max_s && !rf_is_pool(d->area_state[i]))
			max_s = s;
	}
	return max_s;
}

/*
 * Logs that no watchdog is usable. Returns RF_EXIT_CONFIG in `required` mode, or RF_EXIT_YES to
 * continue without a watchdog.
 */
static int handle_missing_watchdog(struct daemon *d, const char *why)
{
	if (d->config.watchdog == RF_WATCHDOG_REQUIRED) {
		char text[768];

		snprintf(text, sizeof(text),
			 "watchdog: %s. The daemon does not start because [watchdog] mode = "
			 "required. Load the driver of a hardware watchdog, set another "
			 "[watchdog] device, or set mode = automatic.",
			 why);
		return rf_log_fatal(RF_EXIT_CONFIG, text);
	}
	snprintf(d->watchdog->text, sizeof(d->watchdog->text), "%s", why);
	rf_log(RF_LOG_WARNING,
	       "watchdog: %s. Continuing without a watchdog, so this host is not reset if the "
	       "kernel hangs or if writes remain in flight after it loses leadership.",
	       why);
	return RF_EXIT_YES;
}

static void log_watchdog_armed(const struct rf_watchdog_policy *g, const char *device,
			       uint32_t wanted_s)
{
	const struct rf_watchdog *w = &g->device;

	rf_log(RF_LOG_INFO,
	       "watchdog: Armed %s (\"%s\"). It resets this host if it is not petted for %u s.",
	       device, w->identity, w->timeout_s);
	if (w->is_software)
		rf_log(RF_LOG_WARNING,
		       "watchdog: \"%s\" is a software watchdog. It resets this host if writes "
		       "remain in flight after a loss of leadership, but not if the kernel "
		       "hangs.",
		       w->identity);
	if (w->timeout_s > 2 * wanted_s)
		rf_log(RF_LOG_WARNING,
		       "watchdog: Requested a timeout of %u s, but the device uses %u s.",
		       wanted_s, w->timeout_s);
	if (w->cannot_disarm)
		rf_log(RF_LOG_WARNING,
		       "watchdog: The device cannot be disarmed. It resets this host if "
		       "ringfenced is stopped for longer than %u s.",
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
		rf_log(RF_LOG_WARNING,
		       "watchdog: This host was reset by the watchdog because volume %s. "
		       "ringfenced allows such a reset when writes to a volume may outlast "
		       "this node's lease.",
		       g->last_reset);
		rf_watchdog_record_in_history(d, g->last_reset, unix_ns);
	}
	if (d->config.watchdog == RF_WATCHDOG_OFF)
		return RF_EXIT_YES;
	if (!wanted_s) {
		snprintf(g->text, sizeof(g->text),
			 "The watchdog is not armed, because pools never reset a host");
		rf_log(RF_LOG_INFO, "watchdog: %s.", g->text);
		return RF_EXIT_YES;
	}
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

/*
 * Returns true if every gate device is known to reject writes and to have none in flight. After
 * a daemon crash, that is unknown until this node has rejoined the cluster.
 */
static bool are_all_gates_drained(const struct daemon *d)
{
	for (uint32_t i = 0; i < d->areas; i++)
		if (!d->area_state[i]->joined && d->area_state[i]->crashed &&
		    !rf_is_pool(d->area_state[i]))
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
		/*
		 * Remove the file that explains the last watchdog reset of this host. The
		 * reason was logged at startup and is not needed again.
		 */
		unlink(RF_WATCHDOG_RESET_FILE);
	if (g->device.fd < 0)
		return;
	if (!clean)
		rf_log(RF_LOG_ERR,
		       "watchdog: Writes to a volume may still be possible or in flight, so "
		       "the watchdog stays armed. It resets this host within %u s unless you "
		       "start ringfenced again.",
		       g->device.timeout_s);
	rf_watchdog_close(&g->device, clean);
}

void rf_watchdog_fill_status(const struct daemon *d, struct rf_watchdog_status *status)
{
	const struct rf_watchdog_policy *g = d->watchdog;

	if (d->config.watchdog == RF_WATCHDOG_OFF)
		status->state = RF_CTL_WATCHDOG_OFF;
	else if (g->device.fd < 0)
		status->state = RF_CTL_WATCHDOG_NONE;
	else if (g->unsafe || g->pet_failure_logged)
		status->state = RF_CTL_WATCHDOG_FIRING;
	else
		status->state =
			g->device.is_software ? RF_CTL_WATCHDOG_SOFT : RF_CTL_WATCHDOG_ARMED;
	status->timeout_s = g->device.timeout_s;
	snprintf(status->reason, sizeof(status->reason), "%s", g->text);
	snprintf(status->last_reset, sizeof(status->last_reset), "%s", g->last_reset);
}
