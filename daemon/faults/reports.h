/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Exchanges status reports (RF_WIRE_REPORT) with the other nodes. Reports serve only status and
 * metrics. Their only effect on the protocol core is a read of the slot of a renamed host.
 */
#ifndef RF_DAEMON_FAULTS_REPORTS_H
#define RF_DAEMON_FAULTS_REPORTS_H

#include "condition.h"

struct area_state;
struct rf_datagram_info;

typedef void (*rf_report_send_fn)(struct area_state *area_state, const uint8_t *message,
				  size_t len);

/* Allocate space for the reports of all nodes. Return 0 or -ENOMEM. */
int rf_reports_create(const struct daemon *daemon);
/* Start to send this node's reports through `send`. */
void rf_reports_attach(struct daemon *daemon, rf_report_send_fn send);
void rf_reports_free(void);
/* Send the changed conditions without waiting for the next poll, and also one service. */
void rf_reports_send_soon(void);
void rf_reports_send_service_soon(struct rf_local_service *service);

/* Store an authenticated report. Return false if it is malformed. */
bool rf_reports_receive(struct area_state *area_state, const struct rf_datagram_info *from,
			const uint8_t *message);
/* Get a peer's condition for a volume of the area. Return false if no report is current. */
bool rf_reports_get(struct rf_condition *condition, const struct area_state *area_state,
		    uint32_t node, uint32_t number);

/* Return the number of conditions per node. A pool has one, which describes the own lease. */
uint32_t rf_reports_count(const struct area_state *area_state);
/*
 * Return the interface that a peer has last reported, or "". A peer without a link sends no
 * report.
 */
const char *rf_reports_get_interface(const struct area_state *p, uint32_t node);

#endif
