/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the systemd units that stop together with the leadership of a volume. */
#ifndef RF_DAEMON_SERVICE_STOP_UNIT_LIST_H
#define RF_DAEMON_SERVICE_STOP_UNIT_LIST_H

#include "daemon/service/definition.h"
#include "daemon/service/systemd_bus.h"

enum rf_unit_kind {
	RF_UNIT_PROGRAM,
	RF_UNIT_STORAGE, /* The unit is a mount or a swap area. */
	RF_UNIT_OTHER,   /* The unit is a target, or only represents a part of a service. */
};

struct rf_bound_unit {
	char name[RF_SERVICE_UNIT_BYTES], *path;
	enum rf_unit_kind kind;
	char **after; /* The units that stop only after this one. */
	/* The next six members hold the result of the last query. */
	bool is_running, is_stopping, has_failed;
	bool is_deactivating; /* The stop no longer waits for that of another unit. */
	bool is_killed;       /* systemd has sent SIGKILL, and waits for the exit. */
	uint32_t job_id;
	bool was_running;    /* Any query has found the unit running. */
	bool is_requested;   /* The caller has requested the stop since the last query. */
	long long killed_ms; /* The time at which the caller first saw `is_killed`, or 0. */
	bool is_abandoned; /* The caller no longer waits, so the unit does not count as running.
			    */
};

struct rf_unit_list {
	struct rf_bound_unit *unit;
	unsigned count;
	bool has_service; /* The supervisor provides a service on the volume. */
};

#define rf_each_unit(list, u) \
	for (struct rf_bound_unit *u = (list)->unit; u < (list)->unit + (list)->count; u++)

/* Adds the units that are missing from the list. Returns false if systemd does not reply. */
bool rf_unit_list_load(struct rf_unit_list *list, sd_bus *bus, const char *volume);
/* Updates the state of all units. Returns false if systemd does not reply. */
bool rf_unit_list_query(struct rf_unit_list *list, sd_bus *bus);
void rf_unit_list_free(struct rf_unit_list *list);

#endif
