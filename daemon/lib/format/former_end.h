/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where a device that has grown may have ended before. An area in the end of a device stays
 * where it was made, and nothing at the new end or in the head (data) tells where that is.
 *
 * Sizes are seldom odd: the roundest come first, down to whole MiB. Volumes and partitions
 * that take what is left of something round are some MiB shorter.
 */
#ifndef RF_FORMAT_FORMER_END_H
#define RF_FORMAT_FORMER_END_H

#include <stdbool.h>
#include <stdint.h>

#define RF_FORMER_END_ALIGN (1ull << 20)

struct rf_former_end {
	uint64_t size_bytes; /* of the device now; the rest begins as zero */
	uint64_t unit_bytes, round_bytes;
	unsigned less;
	uint64_t at_bytes; /* the answer */
};

/* The next one, below the present end and a multiple of RF_FORMER_END_ALIGN. False: that were
 * all. */
bool rf_former_end_next(struct rf_former_end *e);

#endif
