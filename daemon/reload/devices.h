/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes the device lists of volumes with fence = reservation during a reload.
 *
 * The reload helper validates the new lists, and starts a temporary fencer for the added
 * devices. If this node leads the volume, the core takes over those devices through that fencer
 * (added_devices.h), so an unusable disk fails only the reload. The daemon then re-executes
 * itself without a failover, because all its helper processes hold a copy of the lists. The new
 * daemon starts a fencer that finds every device already reserved.
 */
#ifndef RF_DAEMON_RELOAD_DEVICES_H
#define RF_DAEMON_RELOAD_DEVICES_H

#include "daemon/node/daemon.h"

/* The state of a change, in memory that the daemon shares with the reload helper. */
struct rf_device_change;

/* Passes the descriptors of rf_added_devices_attach() to the daemon, and closes them. */
struct rf_fencer_handover {
	void (*send)(void *ctx, uint32_t volume, int fencer_fd, int outcome_fd);
	void *ctx;
};

/* Allocate the state before the helper is forked. Return NULL if memory is exhausted. */
struct rf_device_change *rf_device_change_create(const struct daemon *d);
void rf_device_change_free(struct rf_device_change *change, const struct daemon *d);
/* Record whether a switch is possible. The daemon calls this before each reload. */
void rf_device_change_begin(struct rf_device_change *change, struct daemon *d);
/*
 * Validate and fence the devices of the configuration `loaded`, in the helper. Return 1 if the
 * daemon is to switch to them, 0 if they are unchanged or need a restart, or -errno with a
 * message. -EAGAIN means that the daemon cannot switch now.
 */
int rf_device_change_prepare(struct rf_device_change *change, const struct daemon *d,
			     const struct rf_config *loaded,
			     const struct rf_fencer_handover *to, char *err, size_t err_bytes);
/* Schedule the switch to the prepared lists. Return NULL, or the reason why that is impossible.
 */
const char *rf_device_change_commit(const struct rf_device_change *change, struct daemon *d);

#endif
