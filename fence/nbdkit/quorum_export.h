/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The quorum export gives nodes access to the quorum area over NBD and validates each write:
 *
 * - Superblocks and volume descriptors are read-only.
 * - Only node N may write slot N, with the incarnation of its connection. The sequence and the
 *   generation must not decrease.
 * - Any node, or the ringfence command on its host, may write any mailbox in its own name. A
 *   stop request cannot be withdrawn.
 * - Only the owner named in the record may write an epoch sector. The epoch must not decrease,
 *   an epoch cannot change its owner, and RELEASED cannot return to CLAIMED.
 * - Only node N may write ballot N. The instance, the promise and the vote must not decrease.
 * - Only node N may write state N, with a complete payload. The epoch and the version must not
 *   decrease.
 * - Only the owner named in the record may write a history entry. The epoch must not decrease.
 *
 * A write covers exactly one record. It starts at the record and consists of whole sectors, up
 * to one stride or, for a state, one half including the payload. A connection with incarnation
 * 0 may write for any incarnation of its node.
 */
#ifndef RF_FENCE_NBDKIT_QUORUM_EXPORT_H
#define RF_FENCE_NBDKIT_QUORUM_EXPORT_H

#include "served_area.h"
#include "ringfence/key.h"

enum rf_quorum_verdict {
	RF_QUORUM_OK = 0,
	/* The write does not consist of whole sectors of exactly one record. */
	RF_QUORUM_SHAPE,
	/*
	 * The write addresses a superblock, a volume descriptor or an offset outside the area.
	 */
	RF_QUORUM_READONLY,
	/* The record belongs to another node, or to another run of the daemon (incarnation). */
	RF_QUORUM_NOT_OWN,
	RF_QUORUM_INVALID, /* The data is not a valid record for this position. */
	/* The write would replace the record on disk with an older version. */
	RF_QUORUM_ROLLBACK,
};

/*
 * Checks the contents of a write without doing I/O. `old` holds the RF_RECORD_BYTES that are
 * currently on disk. Returns RF_QUORUM_OK or the reason to refuse the write.
 */
enum rf_quorum_verdict rf_quorum_check_write(const struct rf_area *a,
					     const struct rf_conn *conn,
					     const struct rf_area_place *p, const void *buf,
					     size_t bytes, const void *old);
/*
 * Checks only the position and the length of a write. Returns RF_QUORUM_OK or the reason to
 * refuse the write.
 */
enum rf_quorum_verdict rf_quorum_check_shape(const struct rf_area *a,
					     const struct rf_area_place *p,
					     uint64_t offset_bytes, size_t bytes);

/*
 * Validates a write and performs it durably, while other writers of the same record wait.
 * Returns 0, -EPERM with the reason in *verdict, or -errno for a disk error, with *verdict set
 * to RF_QUORUM_OK.
 */
int rf_quorum_write(const struct rf_area *a, uint32_t d, const struct rf_conn *conn,
		    const void *buf, size_t bytes, uint64_t offset_bytes,
		    enum rf_quorum_verdict *verdict);
/*
 * Reads any byte range of a quorum disk through a sector-aligned bounce buffer. Returns 0 or
 * -errno.
 */
int rf_quorum_read(const struct rf_area *a, uint32_t d, void *buf, size_t bytes,
		   uint64_t offset_bytes);

#endif
