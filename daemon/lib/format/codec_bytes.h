/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Helpers that only the codec's own files use: little-endian stores and records. */
#ifndef RF_DAEMON_LIB_FORMAT_CODEC_BYTES_H
#define RF_DAEMON_LIB_FORMAT_CODEC_BYTES_H

#include <string.h>

#include "assert.h"
#include "codec.h"

static inline __le16 put16(uint16_t v)
{
	return (__force __le16)rf_get16((__force __le16)v);
}

static inline __le32 put32(uint32_t v)
{
	return (__force __le32)rf_get32((__force __le32)v);
}

static inline __le64 put64(uint64_t v)
{
	return (__force __le64)rf_get64((__force __le64)v);
}

static inline bool is_all_zero(const void *p, size_t len)
{
	const unsigned char *b = p;
	unsigned char seen = 0;

	while (len--)
		seen |= *b++;
	return !seen;
}

/* A text field ends inside its bytes, and nothing stands behind its end. */
static inline bool is_text_valid(const char *text, size_t bytes)
{
	size_t n = 0;

	while (n < bytes && text[n])
		n++;
	return n < bytes && is_all_zero(text + n, bytes - n);
}

/* What stands behind the end of `text` in memory never reaches a disk. */
static inline void put_text(char *to, const char *text, size_t bytes)
{
	size_t n = 0;

	for (; n < bytes && text[n]; n++)
		to[n] = text[n];
	rf_assert(n < bytes);
}

/* A map of `bits` bits says nothing of bits that do not exist. */
static inline bool is_bitmap_valid(const uint8_t *map, uint32_t bits, uint32_t bits_max)
{
	for (; bits < bits_max; bits++)
		if (rf_bit_get(map, bits))
			return false;
	return true;
}

struct rf_field;

/* The fields of a table that the twin has, into a record and back. False: one is not as the
 * format wants it. */
void rf_fields_encode(const struct rf_field *f, void *record, const void *decoded);
bool rf_fields_decode(const struct rf_field *f, const void *record, void *decoded);
void rf_record_begin(void *record, const struct rf_area_id *id, struct rf_record_id at,
		     uint64_t seq);
void rf_record_set_crc(void *record);

#endif
