/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This file defines the stamp that the writer puts into every block, and the log entry that it
 * keeps for each write. The checker reads both. They use native byte order, because the same
 * machine writes and checks them.
 */
#ifndef RF_TESTS_LIB_STAMP_H
#define RF_TESTS_LIB_STAMP_H

#include <stdint.h>

#include "ringfence/claim.h"

#define STAMP_MAGIC 0x706d617473667231ull
#define BLOCK_BYTES 4096u

struct stamp {
	uint64_t magic;
	uint64_t epoch, incarnation, seq;
	uint64_t offset; /* This is the byte offset of the block in the export. */
	uint32_t node;
	uint32_t crc; /* This is the CRC32C of all preceding fields. */
};

static inline uint32_t stamp_crc(const struct stamp *s)
{
	return rf_crc32c(s, offsetof(struct stamp, crc));
}

/* These values describe the outcome of a write. */
enum outcome {
	WROTE = 1,           /* The write was acknowledged. */
	REFUSED = 2,         /* The write was rejected, so it must not be on the disk. */
	UNKNOWN = 3,         /* The write got no reply, so it may be on the disk. */
	CONNECT_REFUSED = 4, /* The server rejected a connection, not a write. */
};

/*
 * The writer logs two entries for each write: one with UNKNOWN before it submits the write, and
 * one with the outcome.
 */
struct entry {
	uint64_t begun_ns, ended_ns; /* Both times are from CLOCK_BOOTTIME. */
	uint64_t epoch, seq, offset;
	uint32_t node, outcome;
};

#endif
