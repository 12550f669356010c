/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The stages in which a new incarnation joins the area. */
#ifndef RF_DAEMON_CORE_JOIN_H
#define RF_DAEMON_CORE_JOIN_H

#include "core.h"

struct disk_op;
struct volume;

enum join_stage {
	JOIN_READ = 0, /* reading all slots */
	JOIN_WATCH,    /* watching a slot that was not left cleanly */
	JOIN_REVOKE,   /* closing and draining the gates of the earlier incarnation */
	JOIN_BALLOTS,  /* reading this node's ballots */
	JOIN_RECHECK,  /* checking that no other host has taken the slot meanwhile */
	JOIN_WRITE,    /* writing the new incarnation */
	JOIN_VERIFY,   /* waiting for leases under the overwritten record to expire */
	JOIN_RESUME,   /* replaces all stages above after a restart (resume.c) */
	JOIN_DONE,
};

struct join {
	enum join_stage stage;
	uint8_t done, failed; /* disks of the current stage */
	bool unclean, unreadable;
	bool is_writer_gone;   /* the last writer of the slot has left, or has died on this host
				*/
	uint8_t changed_disks; /* disks whose copy changed during the watch */
	struct watched_slot {
		uint64_t seq, incarnation; /* seq 0 = not read yet */
	} watched[RF_DISKS_MAX];
	uint64_t old_incarnation, old_seq, old_generation;
	uint64_t generation; /* of this incarnation */
	uint16_t held_s;     /* maximum in-flight time of another host that had this ID */
	uint64_t until_ns, began_ns, retry_ns, next_read_ns, joined_ns;
	uint64_t checked_ns[RF_DISKS_MAX]; /* start of the last read that showed no change */
	uint64_t written_ns[RF_DISKS_MAX]; /* when the new incarnation became durable */
	uint8_t readable_disks;            /* disks on which this node's slot was readable */
	uint8_t newest_disks;              /* disks that showed the newest record */
	char host[RF_HOST_BYTES];          /* named in the slot at the last read */
};

/* The read of this node's ballot for one volume. */
struct volume_join {
	uint8_t done;     /* disks whose claim region was read */
	uint8_t readable; /* disks on which the ballot was readable */
};

void rf_join_init(struct rf_core *c);
/* Enter JOIN_RESUME, which must complete by `until_ns`. */
void rf_join_restore(struct rf_core *c, const struct rf_core_checkpoint *saved,
		     uint64_t until_ns);
void rf_join_schedule_read(struct rf_core *c, uint64_t at_ns);
void rf_join_on_slots(struct rf_core *c, uint32_t disk, const uint8_t *slots);
void rf_join_on_own_slot(struct rf_core *c, const struct disk_op *op, const uint8_t *record);
void rf_join_on_region(struct rf_core *c, struct volume *v, uint32_t disk,
		       const uint8_t *region);
void rf_join_complete(struct rf_core *c);
void rf_join_advance(struct rf_core *c);

#endif
