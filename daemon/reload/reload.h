/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reloads the configuration for `ringfence reload` and SIGHUP.
 *
 * A filesystem or a user lookup can block for minutes, so a helper process reads the files. It
 * runs the same checks as at startup, including the comparison with the superblocks, and sends
 * the differences to the daemon. If there is any error, nothing changes. Otherwise the daemon
 * applies the reloadable keys and reports the others as needing a restart.
 */
#ifndef RF_DAEMON_RELOAD_RELOAD_H
#define RF_DAEMON_RELOAD_RELOAD_H

#include <stdint.h>

struct daemon;
struct area_state;

/*
 * Forks the helper process. Call this after the areas are open and before the event loop is
 * created. Returns 0 or -errno.
 */
int rf_reload_start(struct daemon *daemon, const char *config_path);
/*
 * Makes the event loop receive the replies of the helper process that reads the configuration
 * file.
 */
void rf_reload_attach(struct daemon *daemon);
/*
 * Starts a reload for a client, which receives the result through rf_control_finish_reload().
 * Returns 0, -EBUSY if a reload is in progress, or -EPIPE if the helper has exited.
 */
int rf_reload_request(void *daemon);
/* Starts a reload for SIGHUP, or queues it if another reload is in progress. */
void rf_reload_on_signal(struct daemon *daemon);
/* Gives up the volumes that the next daemon cannot resume with the present files. */
void rf_reload_preview_restart(struct daemon *daemon);
void rf_reload_stop(struct daemon *daemon);

/*
 * Configures the replay check to expect duplicates if each datagram is sent over more than one
 * network path.
 */
void rf_update_duplicate_filter(struct daemon *daemon);
/*
 * Returns this node's priority in an area, which is the highest priority of its volumes in that
 * area.
 */
uint32_t rf_area_priority(const struct area_state *area_state);

#endif
