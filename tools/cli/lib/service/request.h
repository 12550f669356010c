/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Records the requests of administrators on the quorum disks, through the local daemon. */
#ifndef RF_TOOLS_CLI_LIB_SERVICE_REQUEST_H
#define RF_TOOLS_CLI_LIB_SERVICE_REQUEST_H

#include <stdint.h>

#include "ringfence/annex.h"

/* Returns 0 if the value of --reason can be stored. Otherwise prints an error. */
int service_request_check_reason(const char *reason);

struct service_receipt {
	uint64_t epoch;
	uint64_t serial; /* Without a change, this is that of the last request, or 0. */
	bool has_changed;
};

/*
 * Records a request with the user who runs this command, and waits until it is committed.
 * `service` is "" for the whole volume, and `reason` may be NULL. Returns an exit code, and
 * prints any error.
 */
int service_request_record(const char *volume, const char *service,
			   enum rf_service_action action, const char *reason,
			   struct service_receipt *receipt);

/*
 * Records in the history who is about to end the current leadership of a volume, with
 * RF_ACTION_MOVE or RF_ACTION_FAILOVER_TEST. A leader that cannot record this within a second
 * must still be moved, so a failure is ignored.
 */
void service_request_note(const char *volume, enum rf_service_action action,
			  const char *reason);

#endif
