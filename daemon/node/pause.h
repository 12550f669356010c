/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a node paused across daemon restarts, until `ringfence resume` or the next boot. An
 * upgrade or a crash must not let a node campaign that an administrator has paused.
 *
 * The marker file is next to the control socket, on tmpfs, so creating it never waits for a
 * disk. To exclude a node across reboots, the administrator sets its priority to 0.
 */
#ifndef RF_DAEMON_NODE_PAUSE_H
#define RF_DAEMON_NODE_PAUSE_H

#include <stdint.h>

struct daemon;

/*
 * Check for the marker file that `ringfence pause` leaves next to the control socket, so that a
 * paused node stays paused after a daemon restart. Call this before the event loop starts.
 */
void rf_pause_open(struct daemon *daemon, const char *socket);
/*
 * Pause or resume this node in all areas, and create or remove the marker. Returns 0, or -errno
 * if the marker could not be updated. The change then still takes effect, but does not survive
 * a daemon restart.
 */
int rf_pause_set(struct daemon *daemon, bool paused);
/*
 * Pause this node in all areas if the pause marker file existed at startup. Call this just
 * before the event loop starts.
 */
void rf_pause_restore(struct daemon *daemon);

#endif
