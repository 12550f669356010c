/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A leader whose health check fails hands over to a host that is better off:
 * ringfence-health(7). It is an ordinary handover, so that nothing here carries safety.
 */
#ifndef RF_DAEMON_HEALTH_FAILOVER_H
#define RF_DAEMON_HEALTH_FAILOVER_H

#include <stdbool.h>
#include <stdint.h>

struct daemon;

/* 0 or -ENOMEM */
int rf_failover_init(struct daemon *daemon);
/* From now on `leader-command` is run for the volumes that this node leads. */
void rf_failover_attach(struct daemon *daemon);
/* The role of this node is another now. */
void rf_failover_on_role_change(struct daemon *daemon, uint32_t volume);
/* `command` has ended; `leader-command` has, with the status of a hook. */
void rf_failover_on_host_check(struct daemon *daemon, bool passed);
void rf_failover_on_service_check(struct daemon *daemon, uint32_t volume, uint64_t epoch,
				  int32_t status);

#endif
