/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The lease of a leader and the grants to its fence. */
#ifndef RF_DAEMON_CORE_LEASE_H
#define RF_DAEMON_CORE_LEASE_H

#include "core.h"

struct disk_op;
struct volume;

struct lease {
	uint64_t open_seq;                 /* the first slot sequence that shows OPEN */
	uint64_t renewed_ns[RF_DISKS_MAX]; /* start of the last successful renewal */
	uint64_t deadline_ns;              /* 0 = none yet */
	uint64_t sent_deadline_ns;         /* the deadline last sent to the fence */
	uint64_t fence_deadline_ns; /* the deadline that the fence accepted; 0 = unlimited */
	bool granting, opened, hold_logged;
	bool needs_regrant; /* repeat the grant, even to a fence without deadlines */
	bool covers_stop;   /* rule STOP_RENEWS */
	int64_t margin_min_ns;
	/* After a restart: the fence that the slot declared when the gate opened. This process
	 * may be configured with another one. */
	uint32_t restored_fence_kind;
	uint16_t restored_held_s;
};

/* Return true if this node owns the epoch, its slot shows OPEN, and it renews the lease. */
bool rf_lease_is_active(const struct volume *v);
/* Return true if the leadership has ended, but the lease is renewed until the work stops. */
bool rf_lease_covers_stop(const struct volume *v);
/* Return true in either of the two cases above. */
bool rf_lease_is_renewed(const struct volume *v);
/* Return true if no fence stops a late write. */
bool rf_lease_is_unenforced(const struct volume *v);

void rf_lease_reset(struct volume *v);
void rf_lease_restore(const struct rf_core *c, struct volume *v, uint64_t deadline_ns);
void rf_lease_open(struct rf_core *c, struct volume *v);
void rf_lease_on_slot_encoded(struct volume *v, uint64_t seq);
void rf_lease_on_renewal(struct rf_core *c, struct volume *v, const struct disk_op *op,
			 const uint8_t *region);
void rf_lease_on_fence_report(struct rf_core *c, struct volume *v);
void rf_lease_on_granted(struct rf_core *c, struct volume *v, uint64_t epoch, uint32_t result);
void rf_lease_on_closing(struct volume *v);
void rf_lease_advance(struct rf_core *c, struct volume *v);

#endif
