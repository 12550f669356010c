/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the checks before a handover, which handover, resign, rebalance and move share. */
#ifndef RF_TOOLS_CLI_LIB_STATUS_HANDOVER_H
#define RF_TOOLS_CLI_LIB_STATUS_HANDOVER_H

#include "tools/common/control_client.h"

/* Holds the option --timeout of a command that gives up a volume. */
struct handover_timeout {
	uint32_t ms;
	bool is_given;
};

struct handover_check {
	uint32_t node; /* The target, or 0 if the daemon shall choose it. */
	/* Has a bit for each enum rf_obstacle. A target that is accepted with one is not ready.
	 */
	uint64_t obstacles;
	char text[RF_CTL_TEXT_BYTES]; /* Describes the target, or the reason for a refusal. */
};

/*
 * Asks the daemon whether check->node could take over the volume, and fills in `check`. Returns
 * an exit code without printing anything.
 */
int handover_check(const char *volume, struct handover_check *check);
/*
 * Works like handover_check(), but waits for the report of a service that was just installed.
 */
int handover_await_check(const char *volume, struct handover_check *check);

/*
 * Sets the timeouts of a request to resign or hand over. The default of 10 s counts from the
 * end of the orderly stop, whose steps have their own limits.
 */
void handover_set_timeout(struct rf_ctl_request *request, struct handover_timeout timeout);

/*
 * Returns true if a request to resign or hand over that ended with `rc` has changed the
 * cluster. The daemon continues after a timeout and after a failed writeback.
 */
static inline bool handover_has_begun(int rc)
{
	return !rc || rc == RF_EXIT_TIMED_OUT || rc == RF_EXIT_IO;
}

#endif
