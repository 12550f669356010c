/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the driver `none`, which has no gate for programs that write to the LUN itself.
 *
 * The driver reports no capabilities and does not support EVICT. It closes the maps of a
 * service at a REVOKE and at the lease deadline. Other programs must stop by themselves. See
 * ringfence-fencer(8).
 */
#include <errno.h>

#include "local.h"

/* The state is that of the linear gate, or NULL for a volume without a device. */
static int none_start(void **state, char *const *params, char *err, size_t err_bytes)
{
	*state = NULL;
	return *params ? rf_driver_linear_gate.start(state, params, err, err_bytes) : 0;
}

static void none_set_deadline(void *state, const struct rf_fence_request *request)
{
	if (state)
		rf_driver_linear_gate.set_deadline(state, request);
}

static void none_serve(void *state, const struct rf_fence_request *request,
		       struct rf_fence_reply *reply)
{
	if (state && (request->verb == RF_FENCE_MAP || request->verb == RF_FENCE_REVOKE)) {
		rf_driver_linear_gate.serve(state, request, reply);
		return;
	}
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
	if (state)
		rf_driver_linear_gate.stop(state);
}

const struct rf_driver rf_driver_none = {
	.name = "none",
	.help = "  none                 Rely on the lease, and close a service's maps at its "
		"end\n"
		"    map=VOLUME         Own the maps of this volume (needs area=, volume=, "
		"node=)\n"
		"    deadline-file=PATH Close the maps at the lease deadline, and record it "
		"here\n"
		"    lease-ms=N         Close maps without a recorded deadline after this "
		"time\n",
	.can = rf_can_none,
	.start = none_start,
	.set_deadline = none_set_deadline,
	.serve = none_serve,
	.stop = none_stop,
};
