/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds out whether a service would start on this host, without changing anything. The settings
 * come from systemd, so they are those that a start would use. The generated units run their
 * own scripts with the action `rehearse`.
 */
#ifndef RF_DAEMON_SERVICE_SERVICE_REHEARSAL_H
#define RF_DAEMON_SERVICE_SERVICE_REHEARSAL_H

#include "daemon/lib/sys/program.h"
#include "service_list.h"
#include "service_paths.h"
#include "systemd_bus.h"

struct service_rehearsal {
	char host[HOST_NAME_MAX + 1]; /* The caller stores the host name. */
	sd_bus *bus;
	bool has_timed_out; /* systemd has not replied, so the results are meaningless. */
	struct late_paths late;
	/* These fields describe the last failure. */
	char unit[UNIT_NAME_BYTES], why[RF_PROGRAM_TEXT_BYTES];
};

/* Prepares a zeroed structure for the rehearsal of any number of services. */
void service_rehearsal_begin(struct service_rehearsal *r);
void service_rehearsal_end(struct service_rehearsal *r);
/* Returns false if a user or group lacks the ID that `ringfence setup` has recorded. */
bool service_rehearse_ids(struct service_rehearsal *r, const struct service *s);
/* Returns false if a unit of the service, or a unit that it requires, would fail to start. */
bool service_rehearse_start(struct service_rehearsal *r, const struct service *s);
/* Returns false if this host lacks the module or the programs to mount a type of filesystem. */
bool service_rehearse_filesystem_type(const char *type, char why[RF_PROGRAM_TEXT_BYTES]);

#endif
