/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Operations on the quorum disks (disk_ops.c); a part of state.h. */
#ifndef RF_CORE_DISK_OPS_H
#define RF_CORE_DISK_OPS_H

#include "core.h"

struct volume;

enum purpose {
	OP_NONE = 0,
	OP_OWN,     /* read own slot and mailbox */
	OP_PEER,    /* read the slot of one node */
	OP_CHECK,   /* read own ballot of a volume: has the disk lost it? */
	OP_REGION,  /* read a claim region: to learn, or to prepare a campaign */
	OP_RENEW,   /* read a claim region after a slot write: a renewal */
	OP_SLOT,    /* write own slot, then read the region of one led volume */
	OP_SLOTS,   /* read all slots: at join, and afresh after a ballot */
	OP_FRESH,   /* read a claim region afresh after phase 2 */
	OP_BALLOT,  /* write own ballot, then read the claim region */
	OP_EPOCH,   /* write the epoch sector */
	OP_HISTORY, /* write a history entry */
	OP_STATES,  /* read all committed states of a volume */
	OP_COMMIT,  /* write own state, then read the claim region */
	OP_LAST = OP_COMMIT,
};

struct op {
	uint8_t purpose;
	uint8_t disk;
	bool late;          /* deadline passed, the kernel still owns it */
	bool writes, wrote; /* is to write; has written, durably */
	uint16_t generation;
	uint32_t volume, index; /* see struct io */
	uint32_t read_len;      /* less is a failure */
	struct push *push;      /* that this writes, or NULL */
	uint64_t begun_ns;      /* before it was submitted */
	uint64_t counts_ns;     /* a renewal's: what its lease counts from */
	uint64_t until_ns;      /* failed: no ghost of it can land after this; 0 = not failed */
	uint64_t tag;
};

/* A record that is pushed to every disk. */
struct push {
	enum purpose purpose; /* of the operations that write it */
	uint32_t volume, index;
	uint64_t since_ns;              /* when this content was made; 0 = does not matter */
	uint64_t version;               /* of the wanted content, 0 = nothing yet */
	uint64_t given[RF_DISKS_MAX];   /* version last submitted to a disk */
	uint64_t done[RF_DISKS_MAX];    /* version durable on a disk, */
	uint64_t done_ns[RF_DISKS_MAX]; /* and when that was known */
	uint8_t retry;                  /* disks whose last write failed: again at a beat */
	uint8_t bytes[RF_RECORD_BYTES];
};

/* What an operation is to do; where follows from it (disk_ops.c). Handlers get what was
 * read, or NULL when the operation failed; and the volume, NULL when it concerns none. */
struct io {
	enum purpose purpose;
	uint32_t volume;     /* or RF_NO_VOLUME */
	uint32_t index;      /* node, half of a state, entry of the history */
	uint64_t tag;        /* push version, epoch, number of a commit: comes back in op */
	uint64_t begun_ns;   /* 0 = now; a renewal counts from its slot write */
	struct push *push;   /* what is pushed, or */
	const uint8_t *data; /* what else is written, */
	uint32_t data_len;   /* 0 = nothing */
};
/* Start an operation; false when the record is busy or the same read already runs
 * on that disk (the caller tries again later). */
bool rf_op_start(struct rf_core *c, uint32_t disk, const struct io *io);
/* Read from every disk that is not among those done. */
void rf_read(struct rf_core *c, enum purpose purpose, uint32_t volume, uint32_t index,
	     uint8_t done);
void rf_op_event(struct rf_core *c, const struct rf_event *e);
uint8_t rf_volume_writes(const struct volume *v); /* disks where one of its may yet land */
/* Give the record to every disk that is free and does not have it yet. */
void rf_push(struct rf_core *c, struct push *p);
bool rf_push_wanted(struct rf_core *c, const struct push *p); /* by any disk */
void rf_push_retry(struct rf_core *c);                        /* once a beat: all that failed */
/* The present version is durable on a majority. */
bool rf_push_settled(const struct rf_core *c, const struct push *p);

#endif
