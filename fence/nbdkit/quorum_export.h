/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The quorum export gives nodes access to the quorum area over NBD. It validates each write, so
 * that a node cannot overwrite another node's records or roll a record back:
 * - Superblocks and volume descriptors are read-only.
 * - A slot (heartbeat record) may be written only by its node, and must name the same daemon
 *   run (incarnation) as the connection. Its sequence and generation numbers must not decrease.
 * - A mailbox may be written by any node, or by the ringfence command on that node's host, if
 *   the record names that node as the sender. A stop request cannot be withdrawn.
 * - An epoch sector may be written only by the owner that it names. The epoch must not
 *   decrease, an epoch cannot change its owner, and RELEASED cannot return to CLAIMED.
 * - A Paxos ballot record may be written only by its node. Its instance number and its promised
 *   and accepted ballot numbers must not decrease.
 * - A state record may be written only by its node, with a complete payload. The epoch and the
 *   version must not decrease.
 * - A history entry may be written only by the owner that it names. The epoch must not
 *   decrease.
 *
 * A write must start at a record, consist of whole sectors, and stay within the space that is
 * reserved for that record. A connection with incarnation 0 may write for any daemon run of its
 * node.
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
	 * The client's write is refused because it targets a read-only part of the quorum disk:
	 * a superblock, a volume descriptor or an offset outside the quorum area.
	 */
	RF_QUORUM_READONLY,
	/* The record belongs to another node, or to another run of the daemon (incarnation). */
	RF_QUORUM_NOT_OWN,
	/*
	 * The client's write is refused because its data is not a valid record for the quorum
	 * disk offset that it targets.
	 */
	RF_QUORUM_INVALID,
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
