/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The committed state of a leader. */
#ifndef RF_DAEMON_CORE_COMMIT_H
#define RF_DAEMON_CORE_COMMIT_H

#include "core.h"

struct disk_op;
struct volume;

struct state_stamp {
	uint64_t epoch, version;
};

struct commit {
	bool loading, writing, is_put;
	uint8_t done, failed;    /* disks */
	uint8_t known;           /* disks for which `own` was read */
	uint8_t submitted;       /* disks to which the pending write was submitted */
	uint64_t id;             /* of the pending write */
	uint64_t version;        /* last attempted; never used twice in one epoch */
	uint64_t committed;      /* last version that was committed */
	struct state_stamp best; /* newest state found while loading */
	struct state_stamp own[RF_DISKS_MAX]
			      [2]; /* durable in this node's halves; 0 = nothing */
	uint32_t length;           /* bytes in `payload` */
	uint8_t *payload;          /* holds up to rf_geo_payload_bytes() */
	uint8_t *halves;           /* record and payload being written, encoded for each half */
};

void rf_commit_init(struct volume *v, uint8_t *payload, uint8_t *halves);
void rf_commit_restore(struct volume *v, const struct rf_checkpoint_volume *saved);
/* Return true if the state that the previous process committed has been read. */
bool rf_commit_is_restored(const struct volume *v);
void rf_commit_load(struct volume *v);
void rf_commit_on_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
		       const uint8_t *states);
void rf_commit_put(struct rf_core *c, struct volume *v, const uint8_t *data, uint32_t len);
void rf_commit_on_written(struct rf_core *c, struct volume *v, const struct disk_op *op,
			  const uint8_t *region);
void rf_commit_abort(struct rf_core *c, struct volume *v);
void rf_commit_discard_disk(struct volume *v, uint32_t disk);
void rf_commit_advance(struct rf_core *c, struct volume *v);

#endif
