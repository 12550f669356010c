/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Follows the leadership of a volume through two RF_CTL_RUN sessions, which survive a restart
 * of the daemon. The guard session ends when the gate closes, and the other one when an orderly
 * stop begins. The daemon's own process stops the units and writes the caches back, so a
 * session that dies with the supervisor never shortens that stop.
 */
#ifndef RF_DAEMON_SUPERVISOR_SESSION_H
#define RF_DAEMON_SUPERVISOR_SESSION_H

#include "supervisor.h"

/* Opens the sessions if necessary, and keeps `role` and `epoch` of the volume current. */
void session_maintain(struct volume *v);
/* Lets the daemon release an epoch whose gate has closed. */
void session_release(struct volume *v);
void session_close(struct volume *v);

#endif
