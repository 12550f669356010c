/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes the lock records of a pool. Every function must stay inside an accepted record. An
 * update must produce a newer, valid record in which only the named lock has changed.
 */
#include <stdio.h>
#include <stdlib.h>

#include "daemon/lib/format/assert.h"
#include "daemon/lib/format/lock_record.h"
#include "fuzz.h"

static const struct rf_area_id id = {
	.cluster = {1}, .area = {2}, .nodes = 3, .stride_bytes = 4096};

void rf_assert_failed(const char *what, const char *file, int line)
{
	fprintf(stderr, "assertion failed: %s (%s:%d)\n", what, file, line);
	abort();
}

static bool is_valid(const void *record)
{
	return rf_lock_record_check(record, &id, 7, 2) == RF_RECORD_OK;
}

/* Overwrites one byte and corrects the checksum, so that the later checks are reached. */
static void corrupt_record(struct feed *f, uint8_t *record)
{
	size_t end, at = feed_u32(f) % rf_lock_record_head(record).bytes;
	uint32_t crc;

	record[at] = feed_u8(f);
	end = sizeof(struct rf_disk_locks) +
	      rf_get32(((struct rf_disk_locks *)record)->entries_bytes);
	if (end + sizeof(crc) > RF_LOCK_RECORD_BYTES)
		return;
	crc = rf_crc32c(record, end);
	memcpy(record + end, &crc, sizeof(crc));
}

static bool next_other_entry(const void *record, uint32_t *cursor, const char *name,
			     struct rf_lock_entry *e)
{
	while (rf_lock_record_next(record, cursor, e))
		if (strcmp(e->name, name))
			return true;
	return false;
}

static void check_update(struct feed *f, uint8_t *next, const uint8_t *record)
{
	struct rf_lock_entry e = {.wanted = feed_u8(f) % 3}, a, b;
	size_t length = 1 + feed_u8(f) % (RF_LOCK_NAME_BYTES - 1);
	uint32_t old_cursor = 0, new_cursor = 0;

	e.held = (uint8_t)(feed_u8(f) % (e.wanted + 1));
	memset(e.name, 'a' + feed_u8(f) % 26, length);
	if (!rf_lock_record_update(next, record, &e)) {
		rf_assert(!is_valid(next) && e.wanted &&
			  !rf_lock_record_find(record, e.name).wanted);
		return;
	}
	rf_assert(is_valid(next) || !rf_lock_record_head(record).epoch ||
		  rf_lock_record_head(record).seq == RF_COUNT_MAX);
	rf_assert(
		rf_lock_head_is_newer(rf_lock_record_head(next), rf_lock_record_head(record)));
	a = rf_lock_record_find(next, e.name);
	rf_assert(!memcmp(&a, &e, sizeof(e)));
	while (next_other_entry(record, &old_cursor, e.name, &a)) {
		rf_assert(rf_lock_name_is_valid(a.name) && a.held <= a.wanted);
		rf_assert(next_other_entry(next, &new_cursor, e.name, &b) &&
			  !memcmp(&a, &b, sizeof(a)));
	}
	rf_assert(!next_other_entry(next, &new_cursor, e.name, &b));
}

/* A trailer must keep the record valid. Any later change of one byte must be harmless. */
static void check_trailer(struct feed *f, uint8_t *record)
{
	struct rf_lock_trailer in = {.witness_seq = feed_u32(f)}, out;
	uint32_t start = rf_lock_record_head(record).bytes, end;

	in.places = feed_u8(f) % (RF_LOCK_PLACES_MAX + 1);
	end = rf_lock_trailer_encode(record, &in);
	rf_assert(end <= RF_LOCK_RECORD_BYTES && is_valid(record));
	rf_assert(rf_lock_trailer_decode(record, &out) == (end > start));
	if (end == start)
		return;
	rf_assert(out.witness_seq == in.witness_seq && out.places <= in.places);
	record[start + feed_u32(f) % (end - start)] = feed_u8(f);
	rf_lock_trailer_decode(record, &out);
	rf_assert(out.places <= RF_LOCK_PLACES_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t record[RF_LOCK_RECORD_BYTES], next[RF_LOCK_RECORD_BYTES];
	struct feed f = {data, size, 0};

	rf_lock_record_init(record, &id, 7, 2, 5);
	while (!feed_end(&f)) {
		memcpy(next, record, sizeof(next));
		if (feed_u8(&f) % 2)
			corrupt_record(&f, next);
		else
			check_update(&f, next, record);
		if (is_valid(next))
			memcpy(record, next, sizeof(record));
		if (!(feed_u8(&f) % 4))
			check_trailer(&f, record);
	}
	return 0;
}
