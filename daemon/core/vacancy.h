/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the lease renewals that skip the ballots of vacant node IDs. */
#ifndef RF_DAEMON_CORE_VACANCY_H
#define RF_DAEMON_CORE_VACANCY_H

#include "core.h"

struct disk_op;
struct volume;

/* A record of this node's slot that is durable on a majority of the disks. */
struct durable_slot {
	uint64_t seq;      /* Its sequence number; 0 = none. */
	uint64_t start_ns; /* Time from which it renews a lease. */
};

struct vacancy {
	/* A read of all slots is smaller than the parts of the claim regions that it saves. */
	bool is_worthwhile;
	bool reads_sectors; /* Each record is read separately, without its padding. */
	/* The record that the current read of all slots follows, and the newest record. */
	struct durable_slot current, newest;
	/* Bitmaps of the disks that have received and answered that read. */
	uint8_t submitted, answered;
	uint8_t renewed; /* Bitmap of the disks on which the renewals have begun since. */
	/*
	 * For each disk and node ID, 1 + the sequence number of the free slot at the last read;
	 * 0 = the slot was in use or unreadable.
	 */
	uint64_t free_seq[RF_DISKS_MAX][RF_NODES_MAX + 1];
	uint64_t changed_ns; /* Time at which `free_seq` last changed. */
	/* Marks the ballots to skip. The index is the node ID, and 0 is the epoch sector. */
	bool is_vacant[RF_NODES_MAX + 1];
};

struct volume_vacancy {
	/* For each disk, the last slot record whose renewal waited for a read of all slots. */
	uint64_t deferred_seq[RF_DISKS_MAX];
};

/* Choose how the leases are renewed after the slot record that is about to be written. */
void rf_vacancy_plan(struct rf_core *c);
/* Return true if the volume's next renewal should wait for a read of all slots. */
bool rf_vacancy_defers_renewal(const struct rf_core *c, const struct volume *v);
/* Renew the leases that the completed slot write `op` has not renewed by its own read. */
void rf_vacancy_renew_leases(struct rf_core *c, const struct disk_op *op);
void rf_vacancy_on_slots(struct rf_core *c, struct volume *v, const struct disk_op *op,
			 const uint8_t *slots);
void rf_vacancy_on_records(struct rf_core *c, struct volume *v, const struct disk_op *op,
			   const uint8_t *records);

#endif
