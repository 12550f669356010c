/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gives the core the costs of placing each volume (rule PREFERRED_FIRST), and moves a service
 * with `failback` to a better host. See PLACEMENT in ringfence-services(7).
 */
#ifndef RF_DAEMON_HEALTH_PLACEMENT_H
#define RF_DAEMON_HEALTH_PLACEMENT_H

struct daemon;

/* Start to update the placement once per second. */
void rf_placement_attach(struct daemon *daemon);
/* Applies a changed rule at once, so that the next election already follows it. */
void rf_placement_update_soon(struct daemon *daemon);

#endif
