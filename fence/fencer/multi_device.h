/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a fence driver for a volume that has several devices. One instance of the driver is
 * started for each device=PATH, with the extra parameter position=N, starting at 1.
 *
 * A request goes to the first device alone. If two hosts try to take over at once, the conflict
 * therefore shows there. The other devices follow in parallel if the driver allows that, and
 * otherwise in the configured order. If the fence of one device closes by itself, the whole
 * volume is reported as closed.
 *
 * A request succeeds only if it succeeds on every device. With the parameter missing-devices=N,
 * up to N unreachable devices are exempt, and the driver fences each of them when it returns.
 */
#ifndef RF_FENCE_FENCER_MULTI_DEVICE_H
#define RF_FENCE_FENCER_MULTI_DEVICE_H

#include <errno.h>

#include "driver.h"

/*
 * Start `driver` once for each device. The driver must implement start, begin, get_caps, serve,
 * event_fd, read_event and stop. Returns 0, or -errno with a message in `err`.
 */
int rf_multi_device_start(const struct rf_driver *driver, void **state, char *const *params,
			  char *err, size_t err_bytes);
/*
 * The following functions implement the callbacks of struct rf_driver for the state that
 * rf_multi_device_start() created.
 */
void rf_multi_device_begin(void *state);
void rf_multi_device_maintain(void *state);
uint32_t rf_multi_device_get_caps(void *state, char *text, size_t bytes);
void rf_multi_device_serve(void *state, const struct rf_fence_request *request,
			   struct rf_fence_reply *reply);
int rf_multi_device_event_fd(void *state);
bool rf_multi_device_read_event(void *state, struct rf_fence_reply *reply);
void rf_multi_device_confirm(void *state, const struct rf_fence_request *request);
void rf_multi_device_stop(void *state);

/*
 * Run `command`, such as the creation of a gate, for each data device of the
 * volume until one fails. The message for the last device is stored in `reply`, and the earlier
 * messages are printed to stdout.
 */
int rf_multi_device_run_command(int (*command)(char *const *params,
					       struct rf_fence_reply *reply),
				char *const *params, struct rf_fence_reply *reply);

/*
 * Return true if this error of a GRANT request shows that leading would be unsafe. Such an
 * error is reported in preference to the errors of other devices.
 * - EBADE means that a reservation rejects this host's writes.
 * - EINPROGRESS means that a write of an older epoch may still be in flight.
 */
static inline bool rf_error_forbids_leading(int error)
{
	return error == EBADE || error == EINPROGRESS;
}

#endif
