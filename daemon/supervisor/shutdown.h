/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Hands the services over when the host shuts down.
 *
 * systemd-logind announces a shutdown, and delays it for the holders of an inhibitor lock, but
 * for at most InhibitDelayMaxSec= (org.freedesktop.login1(5), logind.conf(5)). The services
 * move during that delay, so their outage does not include the stop of the rest of the system.
 * Whatever remains, or a shutdown that logind has not announced, follows the order of the
 * units.
 */
#ifndef RF_DAEMON_SUPERVISOR_SHUTDOWN_H
#define RF_DAEMON_SUPERVISOR_SHUTDOWN_H

/* Takes over the pause that a previous supervisor has requested. */
void shutdown_adopt(void);
/* Updates supervisor.is_shutdown, and sends the daemon the requests that are due. */
void shutdown_examine(void);

#endif
