/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the faults that keep this node from serving a volume (impairments). */
#ifndef RF_DAEMON_CORE_IMPAIRMENT_H
#define RF_DAEMON_CORE_IMPAIRMENT_H

#include "core.h"

/*
 * Hosts notice at different times that the storage has returned. multipathd checks a failed
 * path every 5 s by default, and a fencer needs up to 7 s.
 */
#define RECOVERY_MIN_NS (8000 * RF_MS_NS)

struct volume;

struct host_impairments {
	/* Times at which each fault began; 0 = the fault is absent. */
	uint64_t no_disks_ns, no_carrier_ns, minority_ns;
	/* Time of the next extra heartbeat (rule STORAGE_PROBE); 0 = none. */
	uint64_t probe_ns;
	/* Times at which rule LINK_PROBE began to apply, and of its next reads; 0 = none. */
	uint64_t link_fault_ns, link_probe_ns;
	/* Nodes with a disk heartbeat, and those that are reachable. Both include this node. */
	uint32_t alive, heard;
};

struct volume_impairments {
	/* Times at which each fault began; 0 = the fault is absent. */
	uint64_t no_device_ns, no_fence_ns;
	struct rf_impairment check[RF_IMPAIRMENTS - RF_IMPAIRED_FIRST_CHECK];
};

/* Handle RF_EV_IMPAIRMENT. `v` is NULL if the event names no valid volume. */
void rf_impairment_on_report(struct rf_core *c, struct volume *v, const struct rf_event *e);
void rf_impairment_on_fence_report(const struct rf_core *c, struct volume *v);
/* Discard the results of the health checks, which apply to one leadership. */
void rf_impairment_on_closing(struct volume *v);
void rf_impairment_on_link(struct rf_core *c, bool is_up);
void rf_impairment_on_datagram(struct rf_core *c);
void rf_impairment_tick(struct rf_core *c);
void rf_impairment_advance(struct rf_core *c);
/* Speed up the exchange through the disks while a volume's owner has no carrier. */
void rf_impairment_probe_link(struct rf_core *c);
/* Return true if this node or a live peer has no carrier. */
bool rf_lacks_carrier(const struct rf_core *c, uint32_t node);

/* Return the state and the waiting times of one kind of impairment. */
struct rf_impairment rf_impairment_get(const struct rf_core *c, const struct volume *v,
				       enum rf_impairment_kind kind);
/* Return true if a fault keeps this node from draining the volume or recording its release. */
bool rf_impairment_blocks_release(const struct rf_core *c, const struct volume *v);
/* Return true if `node` is unreachable and in contact with more nodes than this node is. */
bool rf_is_on_larger_side(const struct rf_core *c, uint32_t node);

#endif
