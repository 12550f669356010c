/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the core knows, as rows of the control socket. */
#ifndef RF_DAEMON_CONTROL_STATUS_H
#define RF_DAEMON_CONTROL_STATUS_H

#include "daemon/core/core.h"
#include "daemon/lib/status/status_keys.h"
#include "server.h"

/* What only the daemon knows of a volume. */
struct rf_status_volume_info {
	const char *name, *driver; /* driver: "expiry" = none */
	uint32_t node;             /* of this host */
	uint32_t area, volume;     /* index of the AREA row, number in the area */
	uint64_t refused;          /* by the enforcement point, since start */
	uint16_t max_inflight_s;   /* others wait for so long: rule HELD */
};

/* Of its head a row has the kind, the client adds the rest. The daemon row is the owner's. */
void rf_status_fill_area(struct rf_ctl_area *row, const struct rf_core *core,
			 const struct rf_super *super, uint32_t node, uint64_t now_ns);
void rf_status_fill_volume(struct rf_ctl_volume *row, const struct rf_core *core,
			   const struct rf_super *super,
			   const struct rf_status_volume_info *info, uint64_t now_ns);
void rf_status_fill_node(struct rf_ctl_node *row, const struct rf_core *core,
			 const struct rf_super *super, uint32_t area, uint32_t node,
			 uint64_t now_ns);
/* Pass one VALUE row to `row` for each core value that the key table lists for the object.
 * `index` is as for rf_core_visit_status(). Returns false if the client is gone. */
bool rf_status_send_values(const struct rf_core *core, enum rf_status_object object,
			   uint32_t area, uint32_t index, rf_control_row_fn row, void *client);
/* A count for a field of 32 bits: it stays at the largest, it does not begin anew. */
uint32_t rf_status_clamp_count(uint64_t count);
/* Does the fence in force, of those that together `can`, refuse at the storage? */
bool rf_status_fences_at_storage(const char *driver, uint32_t can);
/* The weakest link of a fence in words. */
const char *rf_status_describe_fence(const char *driver, uint32_t can);
/* Weaker still: another node whose fence and that of this host (RF_FENCED_*) do not stop each
 * other. */
bool rf_status_describe_mismatch(char *text, size_t bytes, uint32_t node, const char *host,
				 uint32_t peer_fence, uint32_t local_fence);
/*
 * For how long others wait for what this host's kernel may hold below a gate, rule HELD. Where
 * a fence at the storage refuses what comes late, nobody need wait. With RF_FENCE_HOLDS_EVER
 * this host does not begin to lead: in an area of an earlier release (compat) that would end a
 * running service at its upgrade, and is only warned of, unless its user wants it.
 */
uint16_t rf_status_max_inflight_s(uint32_t fenced, uint32_t can, uint64_t compat);
/* Nearly as weak: a gate below which the kernel may hold a write for longer than the grace. */
/* waited: the others wait for it (rule HELD). */
bool rf_status_describe_inflight(char *text, size_t bytes, const char *driver, uint32_t can,
				 bool peers_wait, uint32_t grace_ms);

#endif
