/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Notifications about changes of role and leader. */
#ifndef RF_DAEMON_ROLES_ROLES_H
#define RF_DAEMON_ROLES_ROLES_H

#include <stdint.h>

struct daemon;
struct area_state;

/* ---- role_notify.c ---- */

/* Report what an event of the core changed. `volume` can be RF_NO_VOLUME, which means all. */
void rf_role_notify(struct area_state *area_state, uint32_t volume);

/* ---- next_leader.c ---- */

/* Allocate the per-volume state for detecting the next leader. Returns 0 or -ENOMEM. */
int rf_next_leader_init(struct daemon *daemon);
/* Call this after the node has released a volume. If a client waits for a handover, this polls
 * until the next leader is active, because success must mean that the volume is usable there.
 */
void rf_next_leader_start_watch(struct daemon *daemon, uint32_t volume);

#endif
