/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides the codec's internal helpers for little-endian integers, text fields and record
 * headers.
 */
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

/*
 * Returns true if a text field is NUL-terminated and all bytes after the terminator are zero.
 */
static inline bool is_text_valid(const char *text, size_t bytes)
{
	size_t n = 0;

	while (n < bytes && text[n])
		n++;
	return n < bytes && is_all_zero(text + n, bytes - n);
}

/*
 * Copies a string into a zeroed text field. Only the characters are copied, so stale memory
 * after the terminator never reaches a disk.
 */
static inline void put_text(char *to, const char *text, size_t bytes)
{
	size_t n = 0;

	for (; n < bytes && text[n]; n++)
		to[n] = text[n];
	rf_assert(n < bytes);
}

/* Returns true if no bit from `bits` up to `bits_max` is set in a bitmap. */
static inline bool is_bitmap_valid(const uint8_t *map, uint32_t bits, uint32_t bits_max)
{
	for (; bits < bits_max; bits++)
		if (rf_bit_get(map, bits))
			return false;
	return true;
}

struct rf_field;

/*
 * These functions copy the fields in table `f` between a record and its decoded structure.
 * rf_fields_decode() returns false if a field is invalid.
 */
void rf_fields_encode(const struct rf_field *f, void *record, const void *decoded);
bool rf_fields_decode(const struct rf_field *f, const void *record, void *decoded);
void rf_record_begin(void *record, const struct rf_area_id *id, struct rf_record_id at,
		     uint64_t seq);
void rf_record_set_crc(void *record);

#endif
