/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's side of ringfence/supervision.h. It keeps the reports of the supervisor, replies
 * with its orders, and announces each change of a service's state.
 */
#ifndef RF_DAEMON_HEALTH_SUPERVISION_H
#define RF_DAEMON_HEALTH_SUPERVISION_H

#include "daemon/node/daemon.h"

/* Allocates the table of services, and reads their names from the files. Returns 0 or -ENOMEM.
 */
int rf_supervision_init(struct daemon *daemon);
void rf_supervision_attach(struct daemon *daemon);
void rf_supervision_free(void);

/* Serves a report of RF_CTL_SUPERVISE. Returns an exit code, with the cause in `text`. */
uint32_t rf_supervision_on_report(void *daemon, uint32_t volume,
				  const struct rf_service_report *report,
				  struct rf_service_orders *orders,
				  char text[RF_CTL_TEXT_BYTES]);
void rf_supervision_on_round_end(void *daemon);
/* Handles a change of the role or the leader, and the start of an orderly stop. */
void rf_supervision_on_role_change(struct daemon *daemon, uint32_t volume);

/* ---- service_update.c ---- */

/* Counts the services of a volume for the status report. */
void rf_supervision_update_set(struct volume_state *volume);
/* Derives the state of each service of a volume, and stores their summary in the volume. */
void rf_supervision_update(struct volume_state *volume, uint64_t now_ns);
/* Summarizes the gateways and the interfaces of all services in the daemon. */
void rf_supervision_update_network(struct daemon *daemon, uint64_t now_ns);

/* ---- service_events.c ---- */

/* Sends the change from `old` to the current view to the log, clients, hooks and history. */
void rf_announce_service_change(struct volume_state *volume,
				const struct rf_local_service *service,
				const struct rf_service_view *old);

#endif
