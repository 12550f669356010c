/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds out whether systemd could start the units of a service. The settings come from systemd,
 * so they are those that a start would use.
 */
#ifndef RF_DAEMON_SERVICE_CHECKS_UNIT_REHEARSAL_H
#define RF_DAEMON_SERVICE_CHECKS_UNIT_REHEARSAL_H

#include "daemon/lib/sys/program.h"
#include "daemon/service/definition.h"
#include "daemon/service/service_paths.h"
#include "daemon/service/systemd_bus.h"

struct unit_rehearsal {
	/* The caller provides these fields. */
	char host[HOST_NAME_MAX + 1];
	sd_bus *bus;
	struct late_paths late;

	bool has_timed_out; /* systemd has not replied, so the results are meaningless. */
	/* These fields describe the last failure. */
	char unit[RF_SERVICE_UNIT_BYTES], why[RF_PROGRAM_TEXT_BYTES];
};

/* Returns false if a user or group lacks the ID that the service file states. */
bool rf_rehearse_ids(struct unit_rehearsal *r, const struct rf_service *s);
/* Returns false if a unit of the service, or a unit that it requires, would fail to start. */
bool rf_rehearse_units(struct unit_rehearsal *r, const struct rf_service *s);

#endif
