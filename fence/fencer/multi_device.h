/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A driver for a volume on several devices, made of one that knows a single device: that one
 * runs once for each device=PATH, and is told which it has by position=N, from 1.
 *
 * The devices are asked in the order given, so that two hosts that contend meet at the first.
 * An answer is OK only when that of every device is: an evict or a revoke is a proof for all.
 * When one shuts by itself, the volume has shut.
 */
#ifndef RF_FENCE_FENCER_MULTI_DEVICE_H
#define RF_FENCE_FENCER_MULTI_DEVICE_H

#include <errno.h>

#include "driver.h"

/* `driver` has all of start, begin, able, serve, event_fd, event and stop. */
int rf_multi_device_start(const struct rf_driver *driver, void **state, char *const *params,
			  char *err, size_t err_bytes);
/* As in struct rf_driver, with that state. */
void rf_multi_device_begin(void *state);
uint32_t rf_multi_device_get_caps(void *state, char *text, size_t bytes);
bool rf_multi_device_prepare(void *state, const struct rf_fence_request *request);
void rf_multi_device_serve(void *state, const struct rf_fence_request *request,
			   struct rf_fence_reply *reply);
int rf_multi_device_event_fd(void *state);
bool rf_multi_device_read_event(void *state, struct rf_fence_reply *reply);
void rf_multi_device_stop(void *state);

/* An order by hand, for one device after the other until it fails. What is said of the last is
 * in the reply, of those before it on stdout. */
int rf_multi_device_run_command(int (*command)(char *const *params,
					       struct rf_fence_reply *reply),
				char *const *params, struct rf_fence_reply *reply);

/* Return true if a failed GRANT with this error rules out leading with another fence of the
 * chain. EBADE means that a reservation rejects this host's writes. EINPROGRESS means that a
 * write of an older epoch is known or suspected to be under way. */
static inline bool rf_error_forbids_leading(int error)
{
	return error == EBADE || error == EINPROGRESS;
}

#endif
