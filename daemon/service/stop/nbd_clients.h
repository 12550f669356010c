/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the block devices that may lead to an NBD server. The kernel does not record the
 * export. */
#ifndef RF_DAEMON_SERVICE_STOP_NBD_CLIENTS_H
#define RF_DAEMON_SERVICE_STOP_NBD_CLIENTS_H

#include "daemon/lib/cache/loops.h"

/* `is_local` is false for a loop device that no mount of the caller's namespace is related to.
 */
typedef void rf_nbd_client_fn(void *ctx, const char *path, bool is_local);
/*
 * Visits the connected NBD devices, and the loop devices on FUSE, as nbdfuse(1) needs them.
 * Skips the devices of generated services, because their volumes are known.
 */
void rf_list_nbd_clients(const struct rf_mounts *mounts, const struct rf_loop_devices *loops,
			 rf_nbd_client_fn *visit, void *ctx);

#endif
