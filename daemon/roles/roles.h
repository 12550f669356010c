/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Notifications about changes of role and leader. */
#ifndef RF_DAEMON_ROLES_ROLES_H
#define RF_DAEMON_ROLES_ROLES_H

#include <stdint.h>

struct daemon;
struct area_state;

/* ---- role_notify.c ---- */

/*
 * Notify clients and hooks of the changes that the last event caused in the protocol core. If
 * `volume` is RF_NO_VOLUME, all volumes are checked.
 */
void rf_role_notify(struct area_state *area_state, uint32_t volume);

/* ---- next_leader.c ---- */

/* Allocate the per-volume state for detecting the next leader. Returns 0 or -ENOMEM. */
int rf_next_leader_init(struct daemon *daemon);
/*
 * Call this after this node has given up the leadership of a volume. If a `ringfence handover`
 * client is waiting, this function polls the quorum disks until the next leader is active. The
 * command must report success only when the volume is usable on the new leader.
 */
void rf_next_leader_start_watch(struct daemon *daemon, uint32_t volume);

#endif
