/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the leader's lease and the grants that pass its deadline to the fence. */
#ifndef RF_DAEMON_CORE_LEASE_H
#define RF_DAEMON_CORE_LEASE_H

#include "core.h"

struct disk_op;
struct volume;

struct lease {
	/*
	 * Sequence number of this node's first disk heartbeat that announces that the node may
	 * write to the volume.
	 */
	uint64_t open_seq;
	/* For each disk, the start time of the last successful renewal. */
	uint64_t renewed_ns[RF_DISKS_MAX];
	/*
	 * For each disk, the start time of the last renewal's read of the whole claim region;
	 * 0 = that read did not show this node as the owner.
	 */
	uint64_t owned_ns[RF_DISKS_MAX];
	/* Time at which the lease expires; 0 = there is no lease yet. */
	uint64_t deadline_ns;
	/* The lease deadline that was last sent to the fence. */
	uint64_t sent_deadline_ns;
	/* The lease deadline that the fence has accepted; 0 = unlimited. */
	uint64_t fence_deadline_ns;
	bool granting, opened, hold_logged;
	/*
	 * The daemon must request write access again, because the fencer process may have lost
	 * its state.
	 */
	bool needs_regrant;
	/*
	 * The lease is renewed while the work of an ending leadership stops (rule STOP_RENEWS).
	 */
	bool covers_stop;
	int64_t margin_min_ns;
	/*
	 * The kind of fence and the maximum write delay that the previous daemon published when
	 * it obtained write access. They are kept after a restart, because the configuration
	 * may have changed.
	 */
	uint32_t restored_fence_kind;
	uint16_t restored_held_s;
};

/*
 * Return true if this node has won the volume's current epoch, announces on the quorum disks
 * that it may write to the volume, and renews its lease.
 */
bool rf_lease_is_active(const struct volume *v);
/*
 * Return true if this node is stepping down as leader, but keeps renewing its lease until the
 * hooks and services that use the volume have stopped.
 */
bool rf_lease_covers_stop(const struct volume *v);
/*
 * Return true if this node renews the volume's lease. It does so as the leader, and also while
 * it steps down and waits for the hooks and services that use the volume to stop.
 */
bool rf_lease_is_renewed(const struct volume *v);
/*
 * Return true if the volume has no fence that would reject a write after the lease has expired.
 */
bool rf_lease_is_unenforced(const struct volume *v);
/* Return true if this node cannot or must not write to the volume after the lease deadline. */
bool rf_lease_ends_writes(const struct volume *v);
/* Return true for a host lease that does not expire (rule LEASE_KEPT). */
bool rf_lease_is_kept(const struct volume *v);

/*
 * Return the start of the last renewal, or 0. Reads that were submitted at or after that time
 * have shown no newer epoch on a majority of the disks.
 */
uint64_t rf_lease_confirmed_ns(const struct rf_core *c, const struct volume *v);

void rf_lease_reset(struct volume *v);
void rf_lease_restore(const struct rf_core *c, struct volume *v, uint64_t deadline_ns);
void rf_lease_open(struct rf_core *c, struct volume *v);
void rf_lease_on_slot_encoded(struct volume *v, uint64_t seq);
/* Return true if the read `op` follows a slot record that can renew the lease. */
bool rf_lease_accepts_renewal(const struct volume *v, const struct disk_op *op);
/* Count the disk of `op` towards the lease, because its records show no later epoch. */
void rf_lease_count_renewal(struct rf_core *c, struct volume *v, const struct disk_op *op);
void rf_lease_on_renewal(struct rf_core *c, struct volume *v, const struct disk_op *op,
			 const uint8_t *region);
void rf_lease_on_fence_report(struct rf_core *c, struct volume *v);
void rf_lease_on_granted(struct rf_core *c, struct volume *v, uint64_t epoch, uint32_t result);
void rf_lease_on_closing(struct volume *v);
/* End the leadership because the fence has started to block writes without a request. */
void rf_lease_on_fence_closed(struct rf_core *c, struct volume *v, uint64_t epoch,
			      uint32_t result);
/* Register this host on the devices that a reload adds, if the lease is valid. */
void rf_lease_add_devices(struct rf_core *c, const struct volume *v);
void rf_lease_advance(struct rf_core *c, struct volume *v);

#endif
