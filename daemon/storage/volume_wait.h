/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Waits for data devices that appear after the daemon has started. The node does not campaign
 * for a volume until its devices exist and have the expected identity, because the node could
 * not use the volume as leader. With fence = target, the host does not need the devices, so
 * they are not checked.
 */
#ifndef RF_DAEMON_STORAGE_VOLUME_WAIT_H
#define RF_DAEMON_STORAGE_VOLUME_WAIT_H

struct daemon;

/*
 * Checks the data devices, and forks a helper process if any is missing. The areas must be
 * open. Returns 0 or -errno.
 */
int rf_volume_wait_start(struct daemon *daemon);
void rf_volume_wait_attach(struct daemon *daemon);
void rf_volume_wait_stop(struct daemon *daemon);

#endif
