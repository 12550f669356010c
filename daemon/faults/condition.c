/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Encodes and decodes the contents of status reports. See condition.h. */
#include "condition.h"
#include "daemon/lib/format/codec_bytes.h"

void rf_condition_encode(struct rf_wire_condition *out, struct rf_wire_services *services,
			 const struct rf_condition *in)
{
	*services = (struct rf_wire_services){put16(in->services.names), 0, in->failed_node,
					      (uint8_t)in->failed_obstacle};
	*out = (struct rf_wire_condition){
		.obstacle = (uint8_t)in->obstacle,
		.flags = (in->is_fault_severe ? RF_WIRE_FAULT_SEVERE : 0) |
			 (in->is_active ? RF_WIRE_ACTIVE : 0) |
			 (in->is_service_down ? RF_WIRE_SERVICE_DOWN : 0) |
			 (in->is_stopping ? RF_WIRE_STOPPING : 0) |
			 (in->is_starting ? RF_WIRE_STARTING : 0) |
			 (in->is_move_planned ? RF_WIRE_PLANNED : 0) | in->services.filesystems,
		.fence = in->fence,
		.services = in->services.count,
		.join_left_s = put16(in->join_left_s),
	};
	put_text(out->fault, in->fault, sizeof(out->fault));
	for (unsigned use = 0; use < RF_LUN_USES; use++) {
		out->paths[use].working = put16(in->paths[use].working);
		out->paths[use].total = put16(in->paths[use].total);
		out->paths[use].has_one_path_map = in->paths[use].has_one_path_map;
	}
}

static enum rf_obstacle decode_obstacle(uint8_t obstacle)
{
	return obstacle < RF_OBSTACLE_COUNT ? obstacle : RF_OBSTACLE_UNKNOWN;
}

void rf_condition_decode(struct rf_condition *out, const struct rf_wire_condition *in,
			 const struct rf_wire_services *services)
{
	*out = (struct rf_condition){
		.obstacle = decode_obstacle(in->obstacle),
		.is_fault_severe = in->flags & RF_WIRE_FAULT_SEVERE,
		.is_active = in->flags & RF_WIRE_ACTIVE,
		.is_service_down = in->flags & RF_WIRE_SERVICE_DOWN,
		.fence = in->fence <= RF_FENCED_LAST ? in->fence : RF_FENCED_UNKNOWN,
		.is_stopping = in->flags & RF_WIRE_STOPPING,
		.is_starting = in->flags & RF_WIRE_STARTING,
		.is_move_planned = in->flags & RF_WIRE_PLANNED,
		.services = {in->services, rf_get16(services->names),
			     in->flags & (RF_WIRE_USES_EXT4 | RF_WIRE_USES_XFS)},
		.failed_node =
			services->failed_node <= RF_NODES_MAX ? services->failed_node : 0,
		.failed_obstacle = decode_obstacle(services->failed_obstacle),
		.join_left_s = rf_get16(in->join_left_s),
	};
	/* The name is shown on terminals and in metric labels, so restrict its characters. */
	for (size_t i = 0; i < sizeof(in->fault) - 1 && in->fault[i]; i++)
		out->fault[i] = strchr("abcdefghijklmnopqrstuvwxyz0123456789", in->fault[i])
					? in->fault[i]
					: '-';
	for (unsigned use = 0; use < RF_LUN_USES; use++)
		out->paths[use] = (struct rf_path_count){rf_get16(in->paths[use].working),
							 rf_get16(in->paths[use].total),
							 in->paths[use].has_one_path_map, 0};
}

size_t rf_report_details_bytes(uint32_t count)
{
	return offsetof(struct rf_wire_report_details, volume) +
	       count * sizeof(struct rf_wire_services);
}

bool rf_report_is_valid(const void *message, size_t len, uint32_t volumes)
{
	const struct rf_wire_report *r = message;
	const size_t header = offsetof(struct rf_wire_report, volume);

	return len >= header && r->count <= RF_WIRE_REPORT_VOLUMES &&
	       len >= header + r->count * sizeof(r->volume[0]) +
			       rf_report_details_bytes(r->count) &&
	       (uint32_t)rf_get16(r->first) + r->count <= volumes;
}
