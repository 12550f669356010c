/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a node paused across daemon restarts, until `ringfence resume` or the next boot. An
 * upgrade or a crash must not let a node campaign that an administrator has paused.
 *
 * The marker file is next to the control socket, on tmpfs, so creating it never waits for a
 * disk. A drain also outlasts a boot, so the command writes its file (drain.h).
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
/* Serve RF_CTL_PAUSE or RF_CTL_RESUME. Returns -EBUSY if a drain keeps the node paused. */
int rf_pause_serve(struct daemon *daemon, uint32_t verb, uint32_t flags);
/*
 * Pause this node in all areas if it was paused or drained before the start. Call this just
 * before the event loop starts.
 */
void rf_pause_restore(struct daemon *daemon);

#endif
