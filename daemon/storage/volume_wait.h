/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Devices of volumes that come after the daemon. Until one is there, and is the one that the
 * volume was made on, this node does not campaign for it: whoever leads could not use it. With
 * a fence at the target this host may not have it at all, and nothing is asked.
 */
#ifndef RF_DAEMON_STORAGE_VOLUME_WAIT_H
#define RF_DAEMON_STORAGE_VOLUME_WAIT_H

struct daemon;

/* Areas are open. Forks when one is missing. 0 or -errno. */
int rf_volume_wait_start(struct daemon *daemon);
void rf_volume_wait_attach(struct daemon *daemon);
void rf_volume_wait_stop(struct daemon *daemon);

#endif
