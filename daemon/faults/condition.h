/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The condition of one node for one volume, and its encoding in status reports (wire.h). */
#ifndef RF_DAEMON_FAULTS_CONDITION_H
#define RF_DAEMON_FAULTS_CONDITION_H

#include "daemon/node/daemon.h"
#include "path_monitor.h"
#include "ringfence/wire.h"

/* struct rf_wire_condition and struct rf_wire_report_details describe the fields. */
struct rf_condition {
	enum rf_obstacle obstacle;
	char fault[RF_WIRE_FAULT_BYTES];
	bool is_fault_severe, is_active, is_service_down, is_stopping, is_starting;
	bool is_move_planned;
	uint8_t fence;
	struct rf_service_set services;
	uint8_t failed_node;
	enum rf_obstacle failed_obstacle;
	char interface[16];
	uint16_t join_left_s;
	struct rf_path_count paths[RF_LUN_USES];
};

void rf_condition_encode(struct rf_wire_condition *out, struct rf_wire_services *services,
			 const struct rf_condition *in);
/* Decode any input. An obstacle of a later version becomes RF_OBSTACLE_UNKNOWN. */
void rf_condition_decode(struct rf_condition *out, const struct rf_wire_condition *in,
			 const struct rf_wire_services *services);
/* Return true if a message is a complete status report for an area with `volumes` volumes. */
bool rf_report_is_valid(const void *message, size_t len, uint32_t volumes);
/* Return the length of the details that follow `count` conditions in a report. */
size_t rf_report_details_bytes(uint32_t count);

#endif
