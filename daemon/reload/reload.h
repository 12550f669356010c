/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reading the configuration again, for `ringfence reload` and SIGHUP.
 *
 * A file system can hang for minutes and a name service too, so a helper process does
 * it, forked at the start. It checks the whole as a start does, the disks' facts
 * included, and sends what differs; a configuration with one mistake changes nothing.
 * The daemon takes over what it can (config/config.h, rf_config_key_change) and says of the
 * rest that it waits for a restart.
 */
#ifndef RF_DAEMON_RELOAD_RELOAD_H
#define RF_DAEMON_RELOAD_RELOAD_H

#include <stdint.h>

struct daemon;
struct area_state;

/* Areas are open, the loop is not. Forks. 0 or -errno. */
int rf_reload_start(struct daemon *daemon, const char *config_path);
/* From now on the loop looks after it. */
void rf_reload_attach(struct daemon *daemon);
/* For a client, who is told the end (rf_control_finish_reload). 0; -EBUSY: one is under way;
 * -EPIPE: the helper died. */
int rf_reload_request(void *daemon);
/* For a signal: after the one that is under way, if one is. */
void rf_reload_on_signal(struct daemon *daemon);
void rf_reload_stop(struct daemon *daemon);

/* Sets in the encryption layer whether each datagram is sent on more than one path. */
void rf_update_duplicate_filter(struct daemon *daemon);
/* Returns this node's priority in an area, which is the highest of its volumes there. */
uint32_t rf_area_priority(const struct area_state *area_state);

#endif
