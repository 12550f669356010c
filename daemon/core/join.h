/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a node keeps while it joins (join.c); a part of state.h. */
#ifndef RF_CORE_JOIN_H
#define RF_CORE_JOIN_H

#include <stdbool.h>
#include <stdint.h>

#include "checkpoint.h"

enum join_stage {
	JOIN_READ = 0, /* slots being read */
	JOIN_WATCH,    /* slot not cleanly closed: watching, and waiting for ghosts */
	JOIN_REVOKE,   /* gates of an earlier incarnation being shut and drained */
	JOIN_BALLOTS,  /* own promises being read */
	JOIN_LOOK,     /* has nobody taken it meanwhile? */
	JOIN_WRITE,    /* new incarnation being written */
	JOIN_SETTLE,   /* until nobody can write under what lay there; still mine? */
	JOIN_RESUME,   /* instead of all these: resume.c */
	JOIN_DONE,
};

/* What an earlier incarnation of this node may have left open on one volume. */
struct earlier_gate {
	uint32_t kind; /* RF_FENCED_* of that incarnation; unknown if its gate was closed */
	bool is_revoking, is_revoked;
	bool is_open; /* the slot of this incarnation keeps the gate open */
};

struct join {
	enum join_stage stage;
	uint8_t done, failed; /* disks of the present stage */
	bool unclean, unreadable;
	bool gone;         /* whoever wrote the slot last has left, or died on this host */
	bool is_host_down; /* the host that wrote the slot last has rebooted or is off */
	uint8_t moved;     /* disks whose copy changed while this node watched */
	struct watched {
		uint64_t seq, incarnation; /* seq 0 = not read yet */
	} watched[RF_DISKS_MAX];
	uint64_t old_incarnation, old_seq, old_generation;
	uint16_t held_s; /* another host that has this id may hold a write for so long */
	uint64_t until_ns, began_ns, retry_ns, look_ns;
	/* by disk: before the last look that found it unchanged; when it had this incarnation
	 */
	uint64_t looked_ns[RF_DISKS_MAX], taken_ns[RF_DISKS_MAX];
	uint8_t own_found;   /* disks that showed a readable own slot */
	uint8_t agree;       /* disks that showed the newest of them */
	uint8_t haunted;     /* disks where a write of the process before this one may land, */
	uint64_t haunted_ns; /* until then */
};

struct rf_core;
struct volume;
struct op;
struct rf_slot;

void rf_join_advance(struct rf_core *c);
void rf_join_slots(struct rf_core *c, uint32_t disk, const uint8_t *slots);
void rf_join_own(struct rf_core *c, const struct op *op, const uint8_t *record);
void rf_join_region(struct rf_core *c, struct volume *v, uint32_t disk, const uint8_t *region);
void rf_join_done(struct rf_core *c);

/* ---- earlier_gates.c ---- */
/* Note which gates are open in the newest record of this node's slot. */
void rf_earlier_gates_read(struct rf_core *c, const struct rf_slot *s, const uint8_t *mailbox);
void rf_earlier_gates_begin(struct rf_core *c);
/* Repeat the unanswered revokes if `is_due`. Returns true when all have succeeded. */
bool rf_earlier_gates_revoke(struct rf_core *c, bool is_due);
void rf_earlier_gate_revoked(struct volume *v, uint32_t result);
/* Decide which gates stay open in the slot of the new incarnation. */
void rf_earlier_gates_judge(struct rf_core *c);
bool rf_earlier_gates_are_open(const struct rf_core *c);
void rf_earlier_gate_advance(struct rf_core *c, struct volume *v);

/* ---- checkpoint.c, resume.c ---- */
struct rf_slot rf_life_slot(const struct rf_life *life, const struct rf_super *super,
			    uint32_t node);
void rf_resume_begin(struct rf_core *c);
void rf_resume_advance(struct rf_core *c);
void rf_resume_slot(struct rf_core *c, const uint8_t *record);
uint8_t rf_resume_haunted(const struct rf_core *c); /* disks that are not used yet */

#endif
