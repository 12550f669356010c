/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts and stops, over D-Bus, the systemd unit that runs while this node leads a volume
 * (org.freedesktop.systemd1(5)). A shell and systemctl(1) would take longer than the rest of a
 * handover.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/service/systemd_bus.h"
#include "runner.h"

/*
 * The timeout for D-Bus calls to systemd is short, because the process that runs the hook
 * scripts can do nothing else during a call. It must still outlast the work that a
 * takeover gives systemd, because the script would then wait for systemd too.
 */
#define BUS_TIMEOUT_MS 500u
/*
 * After a D-Bus failure, the hook runner avoids D-Bus for this long. Otherwise it would wait
 * for the D-Bus timeout once per volume.
 */
#define BUS_BACKOFF_MS 5000u
#define DEPENDENCY_CACHE_MS 1000u
#define UNIT_BYTES 256u

/*
 * The connection to the D-Bus system bus stays open between calls. It subscribes to no D-Bus
 * signals, so no unread messages accumulate.
 */
static sd_bus *system_bus;
static uint64_t retry_at_ns;

static bool disconnect_bus(void)
{
	rf_bus_close(&system_bus);
	retry_at_ns = rf_runner_deadline_ns(BUS_BACKOFF_MS);
	return false;
}

/*
 * Returns 1 if other units are ordered after `unit`, 0 if none are, or -errno. Stopping a unit
 * waits only for those units (Before= in systemd.unit(5)). shutdown.target is ignored, because
 * every target unit is ordered before it (systemd.target(5)).
 */
static int has_dependent_units(const char *unit)
{
	char *path = NULL, **before = NULL;
	int r = sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", unit, &path), any = 0;

	if (r >= 0)
		r = sd_bus_get_property_strv(system_bus, RF_SYSTEMD, path, RF_SYSTEMD ".Unit",
					     "Before", NULL, &before);
	for (char **name = before; name && *name; name++) {
		any |= strcmp(*name, "shutdown.target") != 0;
		free(*name);
	}
	free(before);
	free(path);
	return r < 0 ? r : any;
}

/*
 * Calls a method of the systemd manager for a unit. Returns 0 if systemd queued the job, or
 * -errno.
 */
static int call_manager(const char *method, const char *unit)
{
	int r = rf_bus_call_manager(system_bus, method, NULL, "ss", unit, "replace");

	return r < 0 ? r : 0;
}

static int start_unit(const char *unit)
{
	return call_manager("StartUnit", unit);
}

static int stop_unit(const char *unit)
{
	return call_manager("StopUnit", unit);
}

/* Calls `action` for the volume's instance of a unit, and returns true if it returned 0. */
static bool apply_to_unit(int (*action)(const char *unit), const char *template,
			  const struct rf_hooks_call *call)
{
	const char *at = strchr(template, '@');
	char unit[UNIT_BYTES];
	int r;

	if (!at || rf_runner_now_ns() < retry_at_ns ||
	    snprintf(unit, sizeof(unit), "%.*s@%s%s", (int)(at - template), template,
		     call->volume_name, at + 1) >= (int)sizeof(unit))
		return false;
	if (!rf_bus_connect(&system_bus, RF_BUS_SYSTEM, BUS_TIMEOUT_MS))
		return disconnect_bus();
	r = action(unit);
	return r < 0 ? disconnect_bus() : !r;
}

static struct unit_stop_state {
	uint64_t epoch;
	/*
	 * Expiry time of a cached answer from systemd: no other unit is ordered after the unit
	 * that runs while this node leads the volume. systemd is not queried again before this
	 * time.
	 */
	uint64_t independent_until_ns;
	/*
	 * True if the `lost` hook has already stopped the volume's systemd unit. The `demote`
	 * hook then skips the stop, for which systemd would have to load the unit again.
	 */
	bool stopped;
} stop_states[RF_VOLUMES_MAX];

static struct unit_stop_state *get_stop_state(const struct rf_hooks_call *call)
{
	struct unit_stop_state *e = &stop_states[call->volume % RF_VOLUMES_MAX];

	if (e->epoch != call->epoch)
		*e = (struct unit_stop_state){.epoch = call->epoch};
	return e;
}

bool rf_systemd_unit_start(const char *template, const struct rf_hooks_call *call)
{
	*get_stop_state(call) = (struct unit_stop_state){0};
	return apply_to_unit(start_unit, template, call);
}

bool rf_systemd_unit_is_independent(const char *template, const struct rf_hooks_call *call)
{
	struct unit_stop_state *e = get_stop_state(call);

	if (e->stopped || rf_runner_now_ns() < e->independent_until_ns)
		return true;
	if (!apply_to_unit(has_dependent_units, template, call))
		return false;
	e->independent_until_ns = rf_runner_deadline_ns(DEPENDENCY_CACHE_MS);
	return true;
}

bool rf_systemd_unit_stop(const char *template, const struct rf_hooks_call *call)
{
	struct unit_stop_state *e = get_stop_state(call);
	bool done = e->stopped || apply_to_unit(stop_unit, template, call);

	*e = (struct unit_stop_state){.epoch = e->epoch,
				      .stopped = done && !strcmp(call->event, "lost")};
	return done;
}
