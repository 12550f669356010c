/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and changes the service records of a volume in their encoded form (ringfence/annex.h).
 * All lengths are checked, and decoded text is printable.
 */
#ifndef RF_DAEMON_LIB_AREA_SERVICE_LOG_H
#define RF_DAEMON_LIB_AREA_SERVICE_LOG_H

#include <stdint.h>

#include "ringfence/annex.h"
#include "ringfence/limits.h"

struct rf_service_log {
	uint8_t *data;
	uint32_t bytes;
	uint32_t capacity; /* Is more than RF_ANNEX_HEAD_BYTES. Only a change needs it. */
};

/* An administrator's request, or with RF_ACTION_NONE a change of a service's state. */
struct rf_service_event {
	uint64_t unix_ns, epoch;
	uint32_t node;
	enum rf_service_action action;
	char service[RF_NAME_BYTES]; /* "" = the event concerns the whole volume. */
	char state[RF_SERVICE_WORD_BYTES];
	char user[RF_SERVICE_USER_BYTES];
	char text[RF_SERVICE_REASON_BYTES]; /* The reason for a request, or a change's cause. */
};

static inline bool rf_action_is_stop(uint32_t action)
{
	return action == RF_ACTION_STOP || action == RF_ACTION_UNMOUNT;
}

/* Returns the keyword of a request, or NULL for RF_ACTION_NONE. */
const char *rf_action_name(enum rf_service_action action);

/*
 * Returns 0, -ENODATA if the records were lost, -EPROTONOSUPPORT for an unknown version, or
 * -EBADMSG. The remaining functions require a log that has passed this check.
 */
int rf_service_log_check(const struct rf_service_log *log);

/*
 * Gets the request that has stopped the service at `index`, or returns false if there are fewer
 * stops. Only `action` and `service` are set if the rest did not fit on the disk.
 */
bool rf_service_log_get_stop(const struct rf_service_log *log, uint32_t index,
			     struct rf_service_event *stop);
/* Works like rf_service_log_get_stop(), and returns false if the service is not stopped. */
bool rf_service_log_find_stop(const struct rf_service_log *log, const char *service,
			      struct rf_service_event *stop);
/* Gets the events from the newest to the oldest. `cursor` starts at 0. */
bool rf_service_log_next(const struct rf_service_log *log, uint32_t *cursor,
			 struct rf_service_event *event);

/*
 * Adds an event, and drops the oldest ones that no longer fit. A request to stop or start also
 * updates the stops, and a start of the whole volume removes all of them. Returns 0, or -ENOSPC
 * without a change if the state record has no room for another stop.
 */
int rf_service_log_add(struct rf_service_log *log, const struct rf_service_event *event);

#endif
