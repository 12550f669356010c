/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the driver `none`, which does not block the writes of a stale node.
 *
 * The driver reports no capabilities and does not support EVICT. GRANT and REVOKE succeed
 * immediately, because there is nothing to open or drain. Only the lease and the hooks that
 * stop the service protect the volume. See ringfence-fencer(8).
 */
#include <errno.h>
#include <stdio.h>

#include "driver.h"

static int none_start(void **state, char *const *params, char *err, size_t err_bytes)
{
	*state = NULL;
	if (!*params)
		return 0;
	snprintf(err, err_bytes, "Invalid parameter %s: the driver none takes no parameters",
		 *params);
	return -EINVAL;
}

static void none_serve(void *state, const struct rf_fence_request *request,
		       struct rf_fence_reply *reply)
{
	(void)state;
	if (request->verb == RF_FENCE_EVICT) {
		reply->result = RF_FENCE_UNSUPPORTED;
		reply->error = EOPNOTSUPP;
		rf_reply_set_text(
			reply,
			"With fence = expiry, nothing blocks the writes of an old leader");
		return;
	}
	reply->result = RF_FENCE_OK;
	rf_reply_set_text(reply, "With fence = expiry, only the lease protects the volume: an "
				 "old leader must stop writing by itself");
}

static void none_stop(void *state)
{
	(void)state;
}

const struct rf_driver rf_driver_none = {
	.name = "none",
	.help = "  none                 Rely on the lease only, without blocking any write\n",
	.can = rf_can_none,
	.start = none_start,
	.serve = none_serve,
	.stop = none_stop,
};
