/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the functions that query and control systemd. */
#ifndef RF_TOOLS_CLI_LIB_SERVICE_SYSTEMCTL_H
#define RF_TOOLS_CLI_LIB_SERVICE_SYSTEMCTL_H

#include <stdint.h>

#include "daemon/service/definition.h"
#include "daemon/service/systemd_bus.h"

#define SYSTEMCTL_QUERY_S 30

/* Holds the properties of a systemd unit. See org.freedesktop.systemd1(5). */
struct unit_state {
	char name[RF_SERVICE_UNIT_BYTES];
	char load[24], active[24], sub[32], result[24], text[256];
	uint32_t job; /* Holds the ID of a running or queued job, or 0 if there is none. */
	/* Hold si_code and si_status (waitid(2)) of the last main process. */
	uint64_t exit_code, exit_status;
	/*
	 * Hold the unit's main PID and the CLOCK_MONOTONIC time of its last state change. Each
	 * field is 0 if systemd reports no value.
	 */
	uint64_t pid, changed_us;
};

/*
 * Returns true if systemd manages this system (sd_booted(3)). Returns false in a chroot
 * or during an image build.
 */
bool systemd_is_running(void);
/* Runs systemctl for at most `seconds`. Returns the result of host_run(). */
int systemctl_try(const char *const *argv, unsigned seconds);
/* Stores whether the unit ringfence-OWNER`suffix` is active. Returns an exit code. */
int systemd_query_own_unit(const char *owner, const char *suffix, bool *is_active);
/* Runs `systemctl VERB UNIT` and returns an exit code. `unit` may be NULL. */
int systemctl_run(const char *verb, const char *unit);
/*
 * Reads the properties of the units whose names are set in the array `unit`. Returns false if
 * a query fails or systemd does not reply within `seconds`.
 */
bool systemd_query_units(struct unit_state *unit, unsigned units, unsigned seconds);

/* Selects a unit for the functions of systemd_bus.h. A failure sets `has_failed`. */
struct rf_bus_object systemd_open_unit(const char *unit);
/* Releases the object. Prints an error and returns an exit code if any query has failed. */
int systemd_close_unit(struct rf_bus_object *o, const char *unit);
/* Prints the error for a failed query of a unit, and returns its exit code. */
int systemd_fail_query(const char *unit);

#endif
