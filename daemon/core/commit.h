/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the loading and writing of the state that a leader commits to the quorum disks. */
#ifndef RF_DAEMON_CORE_COMMIT_H
#define RF_DAEMON_CORE_COMMIT_H

#include "core.h"
#include "daemon/lib/format/state_half.h"

struct disk_op;
struct volume;

struct state_stamp {
	uint64_t epoch, version;
};

struct commit {
	bool loading, writing, is_put;
	/*
	 * Bitmaps of the quorum disks on which the current read or write of the volume's
	 * application state has succeeded or failed.
	 */
	uint8_t done, failed;
	/*
	 * This node writes the volume's application state alternately to two buffers on each
	 * disk. This is a bitmap of the disks for which the node knows which version each
	 * buffer holds.
	 */
	uint8_t known;
	/* Bitmap of the disks to which the pending write was submitted. */
	uint8_t submitted;
	uint64_t id; /* Sequence number of the pending state write. */
	/* Version of the last attempted write. A version is never reused within an epoch. */
	uint64_t version;
	uint64_t committed; /* Version of the last committed write. */
	/*
	 * Epoch and version of the newest application state that this node has found on the
	 * quorum disks while taking over the volume.
	 */
	struct state_stamp best;
	/*
	 * This node writes the volume's application state alternately to two buffers on each
	 * disk. These are the epoch and version of the copy in each buffer; 0 = none.
	 */
	struct state_stamp own[RF_DISKS_MAX][2];
	uint32_t length; /* Number of valid bytes in `payload`. */
	/* Buffer for the state's data, with a capacity of rf_geo_payload_bytes(). */
	uint8_t *payload;
	struct rf_newest_annex annex; /* Is written together with `payload`. */
	/*
	 * Write buffer for a commit. It holds two encoded copies of the state, one for each
	 * on-disk location (half).
	 */
	uint8_t *halves;
	uint32_t half_length; /* Number of valid bytes in each of those copies. */
};

void rf_commit_init(struct volume *v, uint8_t *payload, uint8_t *annex, uint8_t *halves);
void rf_commit_restore(struct volume *v, const struct rf_checkpoint_volume *saved);
/*
 * Return true if the restarted daemon has read back the state that the previous daemon
 * committed.
 */
bool rf_commit_is_restored(const struct volume *v);
void rf_commit_load(struct volume *v);
void rf_commit_on_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
		       const uint8_t *states);
/* Commits the state of an RF_ADMIN_STATE_PUT event. */
void rf_commit_put(struct rf_core *c, struct volume *v, const struct rf_event *e);
void rf_commit_on_written(struct rf_core *c, struct volume *v, const struct disk_op *op,
			  const uint8_t *region);
void rf_commit_abort(struct rf_core *c, struct volume *v);
void rf_commit_discard_disk(struct volume *v, uint32_t disk);
void rf_commit_advance(struct rf_core *c, struct volume *v);

#endif
