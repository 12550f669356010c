/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connects the core to the temporary fencer of the devices that a reload adds to a volume. The
 * core decides whether this node may take over those devices (rule ADD_DEVICES).
 */
#ifndef RF_DAEMON_RELOAD_ADDED_DEVICES_H
#define RF_DAEMON_RELOAD_ADDED_DEVICES_H

#include "daemon/lib/sys/helper.h"
#include "daemon/lib/array/array.h"
#include "daemon/node/daemon.h"

/*
 * The temporary fencer gets this much time in addition to the grace period. On a LUN with an
 * older key, it can wait for another host's abort and then for its own.
 */
#define RF_ADDED_DEVICES_WAIT_MS (3 * RF_ARRAY_ABORT_MS)

/*
 * Take over the fencer with the socket fd[0]. When it has finished, the socket fd[1] receives
 * the outcome as a struct rf_fence_reply, whose epoch is 0 if this node does not lead. Set both
 * descriptors to -1, unless the fencer cannot be used.
 */
void rf_added_devices_attach(struct daemon *d, uint32_t volume, int fd[RF_HELPER_FDS]);
/* Send a request of the core to that fencer. A failure ends the reload, not the leadership. */
void rf_added_devices_send(const struct rf_fence_request *request);

#endif
