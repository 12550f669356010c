/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reports failed health checks to the core, which decides on a handover (daemon/core/policy.c),
 * and explains those decisions to the administrator. See ringfence-services(7).
 */
#ifndef RF_DAEMON_HEALTH_FAILOVER_H
#define RF_DAEMON_HEALTH_FAILOVER_H

#include <stdint.h>

struct daemon;
struct rf_decision;

/* Allocate the health-check state. Returns 0 or -ENOMEM. */
int rf_failover_init(struct daemon *daemon);
/* Start running `leader-command` periodically for each volume that this node leads. */
void rf_failover_attach(struct daemon *daemon);
/* Ends the checks of a leadership whose orderly stop begins. */
void rf_failover_on_stop(struct daemon *daemon, uint32_t volume);
/* Reset the health-check results of a volume after the role of this node has changed. */
void rf_failover_on_role_change(struct daemon *daemon, uint32_t volume);
/*
 * Record the result of the host check (`command`) or the service check (`leader-command`), and
 * report it to the core. `status` is the exit status of the check, or -errno.
 */
void rf_failover_on_host_check(struct daemon *daemon, bool passed);
void rf_failover_on_service_check(struct daemon *daemon, uint32_t volume, uint64_t epoch,
				  int32_t status);
/* Report the current state of the services and of their gateways to the core. */
void rf_failover_on_services(struct daemon *daemon);
/* Handle these two decisions of the core about a volume. Neither sends an event to the core. */
void rf_failover_on_policy(struct daemon *daemon);
void rf_failover_on_impairment(struct daemon *daemon, uint32_t volume,
			       const struct rf_decision *decision);

#endif
