/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reopens a quorum disk that was missing at startup, or that the kernel removed, when the
 * device appears again.
 *
 * Opening a device can block for minutes, so a helper process opens it. The helper is forked at
 * startup. It verifies the disk's cluster, area, device ID and geometry
 * (daemon/lib/area/open.h), and passes the descriptor to the daemon. The protocol core then
 * reads the disk's current contents.
 *
 * The helper also checks the open disks periodically:
 * - If a disk has become blank or has shrunk, the daemon stops using it.
 * - If a disk has become a path of a multipath device, the daemon switches to that device.
 * - If the configuration names a single path of a multipath device, that path is recorded in
 *   area_state->single_path.
 */
#ifndef RF_DAEMON_STORAGE_REOPEN_H
#define RF_DAEMON_STORAGE_REOPEN_H

#include <stddef.h>
#include <stdint.h>

struct daemon;
struct area_state;

/*
 * Forks ringfence-open, the helper process that reopens lost quorum disks. Call this after the
 * quorum disks are opened and before they are attached to the event loop. Returns 0 or -errno.
 */
int rf_reopen_start(struct daemon *daemon);
/*
 * Registers the helper process that reopens quorum disks with the event loop, and immediately
 * asks it to open the missing disks.
 */
void rf_reopen_attach(struct daemon *daemon);
/* Records the result of a disk operation. A disk that fails repeatedly is reopened. */
void rf_reopen_on_io_result(struct area_state *area_state, uint32_t disk, int status);
/*
 * Returns the error message for the configured disk with the index `path`, or NULL if that disk
 * has no error.
 */
const char *rf_reopen_disk_error(const struct area_state *area_state, uint32_t path);
/*
 * Asks the helper process to test-read each quorum disk on which the daemon's I/O hangs while
 * the heartbeat is stalled. The results are passed to rf_heartbeat_progress_on_probe().
 */
void rf_reopen_probe_hung_disks(struct area_state *area_state);
void rf_reopen_stop(struct daemon *daemon);

#endif
