/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads integers from foreign data formats, such as filesystem superblocks and SCSI responses.
 * ringfence's own records use the typed fields in ringfence/format.h instead.
 */
#ifndef RF_DAEMON_LIB_FORMAT_BYTES_H
#define RF_DAEMON_LIB_FORMAT_BYTES_H

#include <stdint.h>

static inline uint64_t rf_big_endian(const uint8_t *p, unsigned bytes)
{
	uint64_t v = 0;

	while (bytes--)
		v = v << 8 | *p++;
	return v;
}

static inline uint64_t rf_little_endian(const uint8_t *p, unsigned bytes)
{
	uint64_t v = 0;

	while (bytes--)
		v = v << 8 | p[bytes];
	return v;
}

#endif
