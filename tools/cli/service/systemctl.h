/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the functions that query and control systemd. */
#ifndef RF_TOOLS_CLI_SERVICE_SYSTEMCTL_H
#define RF_TOOLS_CLI_SERVICE_SYSTEMCTL_H

#include <stdbool.h>
#include <stdint.h>

#include "daemon/lib/sys/service_list.h"

/* Holds the properties of a systemd unit. See org.freedesktop.systemd1(5). */
struct unit_state {
	char name[UNIT_NAME_BYTES];
	char load[24], active[24], sub[32], text[256];
	/* Is true if a start or stop job for the unit is running or queued. */
	bool has_job;
	/*
	 * Hold the unit's main PID and the CLOCK_MONOTONIC time of its last state change. Each
	 * field is 0 if systemd reports no value.
	 */
	uint64_t pid, changed_us;
};

/*
 * Returns true if systemd manages this system, as sd_booted(3) does. Returns false in a chroot
 * or during an image build.
 */
bool systemd_is_running(void);
/* Runs `systemctl VERB UNIT` and returns an exit code. `unit` may be NULL. */
int systemctl_run(const char *verb, const char *unit);
/*
 * Reads the properties of the units whose names are set in the array `unit`. Returns false if
 * systemctl fails or does not finish within `seconds`.
 */
bool systemctl_show(struct unit_state *unit, unsigned units, unsigned seconds);

#endif
