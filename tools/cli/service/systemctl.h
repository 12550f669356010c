/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the service manager is asked and told. */
#ifndef RF_TOOLS_CLI_SERVICE_SYSTEMCTL_H
#define RF_TOOLS_CLI_SERVICE_SYSTEMCTL_H

#include <stdbool.h>
#include <stdint.h>

#define UNIT_NAME_BYTES 256u

/* Properties of org.freedesktop.systemd1(5). */
struct unit_state {
	char name[UNIT_NAME_BYTES];
	char load[24], active[24], sub[32], text[256];
	bool has_job;             /* a start or stop is under way, or waits its turn */
	uint64_t pid, changed_us; /* on the monotonic clock */
};

/* Not in a chroot or an image: sd_booted(3). */
bool systemd_is_running(void);
/* unit may be NULL. Exit code. */
int systemctl_run(const char *verb, const char *unit);
/* Fills in the units by their names. False: no answer within that time. */
bool systemctl_show(struct unit_state *unit, unsigned units, unsigned seconds);

#endif
