/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Operations on the quorum disks.
 *
 * A record that must reach every disk is "pushed". Its content has a version, and each disk
 * tracks the version last submitted to it. A disk whose record is busy receives the newest
 * content when the record is free again (rule BUSY).
 */
#ifndef RF_DAEMON_CORE_DISK_OPS_H
#define RF_DAEMON_CORE_DISK_OPS_H

#include "core.h"

struct volume;

enum op_purpose {
	OP_NONE = 0,
	OP_OWN_SLOT,     /* read own slot and mailbox */
	OP_PEER_SLOT,    /* read the slot of one node */
	OP_OWN_BALLOT,   /* read own ballot of a volume: has the disk lost it? */
	OP_REGION,       /* read a claim region: to learn, or to prepare a campaign */
	OP_RENEW,        /* read a claim region after a slot write: a renewal */
	OP_SLOT,         /* write own slot, then read the region of one led volume */
	OP_SLOTS,        /* read all slots: at join, and afresh after a ballot */
	OP_FRESH_REGION, /* read a claim region afresh after phase 2 */
	OP_BALLOT,       /* write own ballot, then read the claim region */
	OP_EPOCH,        /* write the epoch sector */
	OP_HISTORY,      /* write a history entry */
	OP_STATES,       /* read all committed states of a volume */
	OP_COMMIT,       /* write own state, then read the claim region */
	OP_LAST = OP_COMMIT,
};

struct disk_op {
	uint8_t purpose;
	uint8_t disk;
	bool timed_out;     /* deadline passed, the kernel still owns it */
	bool writes, wrote; /* is to write; has written, durably */
	uint16_t generation;
	uint32_t volume, index;     /* see struct io */
	uint32_t read_len;          /* less is a failure */
	struct pushed_record *push; /* that this writes, or NULL */
	uint64_t submitted_ns;      /* before it was submitted */
	uint64_t lease_start_ns;    /* a renewal's: what its lease counts from */
	uint64_t busy_until_ns; /* failed: no ghost of it can land after this; 0 = not failed */
	uint64_t tag;
};

/* A record that is pushed to every disk. */
struct pushed_record {
	enum op_purpose purpose; /* of the operations that write it */
	uint32_t volume, index;
	uint64_t since_ns;                 /* when this content was made; 0 = does not matter */
	uint64_t version;                  /* of the wanted content, 0 = nothing yet */
	uint64_t submitted[RF_DISKS_MAX];  /* version last submitted to a disk */
	uint64_t durable[RF_DISKS_MAX];    /* version durable on a disk, */
	uint64_t durable_ns[RF_DISKS_MAX]; /* and when that was known */
	uint8_t retry;                     /* disks whose last write failed: again at a beat */
	uint8_t bytes[RF_RECORD_BYTES];
};

/* What an operation is to do; where follows from it (disk_ops.c). Handlers get what was
 * read, or NULL when the operation failed; and the volume, NULL when it concerns none. */
struct disk_request {
	enum op_purpose purpose;
	uint32_t volume;         /* or RF_NO_VOLUME */
	uint32_t index;          /* node, half of a state, entry of the history */
	uint64_t tag;            /* push version, epoch, number of a commit: comes back in op */
	uint64_t lease_start_ns; /* 0 = now; a renewal counts from its slot write */
	struct pushed_record *push; /* what is pushed, or */
	const uint8_t *data;        /* what else is written, */
	uint32_t data_len;          /* 0 = nothing */
};

struct disk_io {
	struct disk_op *op;
	uint32_t op_count, next_op;
	uint8_t busy[OP_LAST + 1]; /* by purpose: disks with an operation for no volume */
	uint8_t peer_busy[RF_NODES_MAX + 1]; /* by node ID: disks that are reading its slot */
	struct pushed_record slot;           /* its version is the sequence of the record */
	uint32_t write_us, read_us, worst_us;
	uint32_t health; /* the RF_HEALTH_* flags for slow and failing disks */
	uint8_t failing; /* disks where an operation recently failed or timed out */
	uint64_t failed_ns[RF_DISKS_MAX];
	uint64_t slow_ns; /* when an operation last took more than a third of the lease */
};

struct volume_io {
	uint8_t busy[OP_LAST + 1]; /* by purpose: disks with an operation in the kernel */
	uint64_t read_retry_ns;    /* a new leader does not repeat a failed read before */
	struct pushed_record ballot, sector, history;
};

void rf_op_init(struct rf_core *c, struct disk_op *ops, uint32_t count);
/* Start an operation. Returns false if the record is busy or the same read is in flight on
 * that disk. The caller then retries later. */
bool rf_op_start(struct rf_core *c, uint32_t disk, const struct disk_request *io);
/* Read from every disk that is not in `done`. */
void rf_op_read(struct rf_core *c, enum op_purpose purpose, uint32_t volume, uint32_t index,
		uint8_t done);
void rf_op_back_off_reads(const struct rf_core *c, struct volume *v);
void rf_op_reset_read_backoff(struct volume *v);
void rf_op_on_event(struct rf_core *c, const struct rf_event *e);
/* Return the disks on which a write for the volume may still complete. */
uint8_t rf_op_pending_writes(const struct volume *v);

/* ---- pushed records of a volume: `purpose` is OP_BALLOT, OP_EPOCH or OP_HISTORY ---- */

/* Store a new version of the record. `index` is the history entry, and otherwise 0. */
void rf_push_update(const struct rf_core *c, struct volume *v, enum op_purpose purpose,
		    uint32_t index, const uint8_t *record);
/* Submit the record to every disk that is free and does not have this version. */
void rf_push(struct rf_core *c, struct volume *v, enum op_purpose purpose);
/* Submit the record again to a disk that has lost it. */
void rf_push_rewrite(struct rf_core *c, struct volume *v, enum op_purpose purpose,
		     uint32_t disk);
/* Treat the current version as written, because the previous process wrote it. */
void rf_push_assume_durable(const struct rf_core *c, struct volume *v, enum op_purpose purpose);

/* ---- the slot, which is encoded only when a disk can take it ---- */

void rf_push_slot_request(struct rf_core *c, uint64_t seq);
/* Return true if a disk is free and does not have the requested sequence. */
bool rf_push_slot_is_due(struct rf_core *c);
void rf_push_slot_update(struct rf_core *c, const uint8_t *record);
/* Submit the slot, followed by a read of the claim region of `volume` unless that is
 * RF_NO_VOLUME. */
void rf_push_slot(struct rf_core *c, uint32_t volume);
/* Take over the record and its durable sequence on each disk from a checkpoint. */
void rf_push_slot_restore(struct rf_core *c, const uint8_t *record, const uint64_t *durable);

/* ---- all pushed records ---- */

/* Schedule the failed writes again. Call this once per heartbeat. */
void rf_push_retry(struct rf_core *c);
/* Return true if the current version is durable on a majority of the disks. */
bool rf_push_is_durable(const struct rf_core *c, const struct pushed_record *p);

#endif
