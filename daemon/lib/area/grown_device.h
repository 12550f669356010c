/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The area of a device that has grown: it stays in the end which the device had when it was
 * made, and nothing at the new end tells where that is.
 *
 * Three ways lead there: the data in front of it knows its own size (format/data_end.h); a host
 * that has used it remembers; and sizes are seldom odd (format/former_end.h).
 */
#ifndef RF_COMMON_FORMER_AREA_H
#define RF_COMMON_FORMER_AREA_H

#include <stdbool.h>
#include <stdint.h>

/* Is `record`, read at `at`, a superblock or the copy of one, of an area that lies there in the
 * end of a device? Where that area ends, or 0. */
typedef uint64_t rf_former_area_end(const void *record, uint64_t at);

/*
 * The last one of all: whoever formatted a grown device anew may have left an older area in
 * front of it. record: RF_RECORD_BYTES, what was read; at: where. reads: how many former ends
 * are tried. What could not be read is left in *error.
 */
bool rf_former_area(int fd, uint64_t device_bytes, unsigned reads, rf_former_area_end *end,
		    void *record, uint64_t *at, int *error);

/* This host uses an area that begins there: to be remembered from one boot to the next. */
void rf_former_area_note(uint64_t begin_bytes);

/* Where it is remembered; tests have a file of their own. */
extern const char *rf_former_area_file;

#endif
