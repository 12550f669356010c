/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Encodes and stores the reports about single services (struct rf_wire_service). */
#ifndef RF_DAEMON_FAULTS_SERVICE_REPORTS_H
#define RF_DAEMON_FAULTS_SERVICE_REPORTS_H

#include "daemon/node/daemon.h"
#include "ringfence/wire.h"

/* A finding that a change on all hosts causes briefly is a fault only after this time. */
#define RF_FINDING_DELAY_MS 10000u

/* Returns the time after which an unchanged status report is repeated. */
uint64_t rf_report_repeat_ns(const struct area_state *area_state);
/* Returns true if a status report that arrived at this time has not expired. */
bool rf_report_is_current(const struct area_state *area_state, uint64_t at_ns);

/* Returns false if this host has nothing to report about the service at present. */
bool rf_service_report_encode(struct rf_wire_service *out, const struct volume_state *volume,
			      struct rf_local_service *service, uint64_t now_ns);
/* Stores the report of the node `from`. Any content is safe. */
void rf_service_report_store(const struct area_state *area_state, uint32_t from,
			     const struct rf_wire_service *report);

/*
 * Forgets the views that the current leader does not repeat, although it claims to run all
 * services. A leader with release 0.4.0 has then started a service that was stopped.
 */
void rf_service_forget_stale_views(struct volume_state *volume);
/* Returns the view of the current leader, or NULL if it has reported none. */
const struct rf_service_view *rf_service_get_view(const struct volume_state *volume,
						  const struct rf_local_service *service);
/* Returns the finding of a node, or NULL if none is known. */
const struct rf_service_finding *rf_service_get_finding(const struct volume_state *volume,
							const struct rf_local_service *service,
							uint32_t node);
/* Returns the obstacle that a finding is for a standby. */
enum rf_obstacle rf_finding_get_obstacle(enum rf_run_finding finding);
/* Returns true if the finding `a` matters more for a takeover than `b`. */
bool rf_finding_is_worse(enum rf_run_finding a, enum rf_run_finding b);
/* Returns the service of a volume with the worst finding on a node, or NULL. */
const struct rf_local_service *rf_service_find_worst(const struct volume_state *volume,
						     uint32_t node);

/*
 * Returns a service whose finding on this host is a fault, or NULL. The flag selects the fault
 * rehearsal-fails instead of service-at-risk.
 */
const struct rf_local_service *rf_service_find_fault(const struct volume_state *volume,
						     bool is_rehearsal);
void rf_service_describe_fault(char *text, size_t bytes, const struct volume_state *volume,
			       bool is_rehearsal);

#endif
