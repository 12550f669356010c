/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What another process needs to go on with an incarnation: its life. The core gives it out
 * before it acts on it (rule CHECKPOINT_FIRST), the host keeps it until the boot ends, and
 * resume.c takes it up. Between two daemons a stand-in writes the slot, by the functions below.
 *
 * It passes from release to release: a change of these structs needs another
 * RF_CHECKPOINT_VERSION.
 */
#ifndef RF_DAEMON_CORE_CHECKPOINT_H
#define RF_DAEMON_CORE_CHECKPOINT_H

#include "daemon/lib/format/codec.h"

/* The promise of a ballot. The declaration of the fence is read back from the quorum disks. */
struct rf_checkpoint_ballot {
	uint64_t seq, instance, mbal, bal, value_incarnation;
	uint32_t value_node;
};

static inline struct rf_checkpoint_ballot rf_checkpoint_pack_ballot(const struct rf_ballot *b)
{
	return (struct rf_checkpoint_ballot){b->seq, b->instance,          b->mbal,
					     b->bal, b->value_incarnation, b->value_node};
}

struct rf_checkpoint_volume {
	uint64_t epoch;       /* the last that this incarnation owned */
	uint64_t deadline_ns; /* of its lease */
	uint64_t sector_seq, state_seq;
	uint64_t state_attempted, state_committed; /* versions */
	struct rf_checkpoint_ballot ballot;
	struct rf_history history;
	uint32_t cause;    /* why it ends, RF_CAUSE_*; 0 = it does not */
	bool open;         /* the gate may be */
	bool work_started; /* hooks or users may have run under it */
	bool active;       /* it leads, and its hooks were told */
};

struct rf_core_checkpoint {
	uint64_t incarnation; /* 0 = it has not joined */
	bool resumable;
	/* Disks on which a write may yet land: of the slot, of any other record. */
	uint8_t slot_in_flight, other_in_flight;
	uint64_t durable[RF_DISKS_MAX];                    /* sequence of the slot */
	uint64_t old_incarnation, old_seq, old_generation; /* what it found when it joined */
	uint8_t slot[RF_RECORD_BYTES];                     /* the newest, perhaps unwritten */
	struct rf_checkpoint_volume volume[];
};

_Static_assert(sizeof(struct rf_core_checkpoint) == 592 &&
		       sizeof(struct rf_checkpoint_volume) == 264,
	       "see RF_CHECKPOINT_VERSION");

static inline size_t rf_core_checkpoint_bytes(uint32_t volumes)
{
	return sizeof(struct rf_core_checkpoint) +
	       volumes * sizeof(struct rf_checkpoint_volume);
}

/* Return the decoded slot record of the checkpoint. */
struct rf_slot rf_checkpoint_decode_slot(const struct rf_core_checkpoint *checkpoint,
					 const struct rf_super *super, uint32_t node);

/* When the first lease of it runs out; UINT64_MAX: it leads nothing. */
uint64_t rf_checkpoint_deadline_ns(const struct rf_core_checkpoint *checkpoint,
				   uint32_t volumes);

/* Its process is gone: may another one use the disks? completed: the kernel is done with all
 * that it submitted. */
bool rf_checkpoint_is_quiescent(const struct rf_core_checkpoint *checkpoint, bool completed);

/* ---- for the stand-in, when it is at rest ---- */

/* May the slot be written on a disk that shows this record there? Asked before the next two. */
bool rf_checkpoint_can_write_slot(const struct rf_core_checkpoint *checkpoint,
				  const struct rf_super *super, uint32_t node, uint32_t disk,
				  const uint8_t *record);
/* life->slot says from now on: restarting, for so long. */
void rf_checkpoint_mark_restarting(struct rf_core_checkpoint *checkpoint,
				   const struct rf_super *super, uint32_t node, uint32_t ms,
				   uint64_t unix_ns);
/* It says free, or that its daemon died (rule CRASH_RECORD), and the life is over. False: not
 * while a gate is open, or a write in flight. */
bool rf_checkpoint_release_slot(struct rf_core_checkpoint *checkpoint,
				const struct rf_super *super, uint32_t node, bool died,
				uint64_t unix_ns);

#endif
