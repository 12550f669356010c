/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the variable-length lock records of a pool. */
#include "lock_record.h"

#include "codec_bytes.h"

#define ENTRY_BYTES ((uint32_t)sizeof(struct rf_disk_lock_entry))
#define FIXED_BYTES ((uint32_t)(sizeof(struct rf_disk_locks) + sizeof(__le32)))
#define ENTRIES_BYTES_MAX (RF_LOCK_RECORD_BYTES - FIXED_BYTES)

/* Return the number of bytes before the first control character, up to `limit`. */
static uint32_t count_printable(const char *name, uint32_t limit)
{
	uint32_t n = 0;

	while (n < limit && (unsigned char)name[n] >= ' ' && name[n] != 0x7f)
		n++;
	return n;
}

bool rf_lock_name_is_valid(const char *name)
{
	uint32_t n = count_printable(name, RF_LOCK_NAME_BYTES - 1);

	return n && !name[n];
}

static uint32_t get_name_bytes(const char *name)
{
	rf_assert(rf_lock_name_is_valid(name));
	return count_printable(name, RF_LOCK_NAME_BYTES - 1);
}

uint32_t rf_lock_bucket(const struct rf_super *s, const char *name)
{
	/* A CRC is linear. The multiplication also spreads names that differ in a few bits. */
	uint32_t hash = rf_crc32c(name, get_name_bytes(name)) * 0x9e3779b1u;

	rf_assert(s->lock_buckets >= 1);
	return (uint32_t)((uint64_t)hash * s->lock_buckets >> 32);
}

static void finish_record(struct rf_disk_locks *r, uint32_t entries_bytes)
{
	__le32 crc;

	rf_assert(entries_bytes <= ENTRIES_BYTES_MAX);
	r->entries_bytes = put32(entries_bytes);
	crc = put32(rf_crc32c(r, sizeof(*r) + entries_bytes));
	memcpy(r->entries + entries_bytes, &crc, sizeof(crc));
}

void rf_lock_record_init(void *record, const struct rf_area_id *id, uint32_t bucket,
			 uint32_t node, uint64_t epoch)
{
	struct rf_disk_locks *r = record;

	rf_assert(node >= 1 && node <= id->nodes && epoch <= RF_COUNT_MAX);
	memset(record, 0, RF_LOCK_RECORD_BYTES);
	r->h.magic = put32(RF_DISK_MAGIC);
	r->h.version = put16(RF_FORMAT_VERSION);
	r->h.kind = put16(RF_KIND_LOCKS);
	memcpy(r->h.cluster, id->cluster, RF_UUID_BYTES);
	memcpy(r->h.area, id->area, RF_UUID_BYTES);
	r->h.index = put32(node);
	r->h.volume = put32(bucket);
	r->epoch = put64(epoch);
	finish_record(r, 0);
}

void rf_lock_record_init_placeholder(void *record, const struct rf_area_id *id, uint32_t bucket,
				     uint32_t node, uint64_t last_epoch)
{
	struct rf_disk_locks *r = record;

	rf_lock_record_init(r, id, bucket, node, 0);
	r->h.seq = put64(last_epoch + 1);
	finish_record(r, 0);
}

static bool are_entries_valid(const struct rf_disk_locks *r)
{
	uint32_t end = rf_get32(r->entries_bytes);

	for (uint32_t at = 0; at < end;) {
		const struct rf_disk_lock_entry *e = (const void *)(r->entries + at);

		if (end - at < ENTRY_BYTES || end - at - ENTRY_BYTES < e->name_bytes)
			return false;
		if (e->wanted == RF_MODE_NONE || e->wanted > RF_MODE_EXCLUSIVE ||
		    e->held > e->wanted)
			return false;
		if (!e->name_bytes || e->name_bytes >= RF_LOCK_NAME_BYTES ||
		    count_printable(e->name, e->name_bytes) != e->name_bytes)
			return false;
		at += ENTRY_BYTES + e->name_bytes;
	}
	return r->epoch || !end;
}

enum rf_record_verdict rf_lock_record_check(const void *record, const struct rf_area_id *id,
					    uint32_t bucket, uint32_t node)
{
	const struct rf_disk_locks *r = record;
	uint32_t entries_bytes = rf_get32(r->entries_bytes);
	__le32 crc;

	if (rf_get32(r->h.magic) != RF_DISK_MAGIC)
		return RF_RECORD_BAD_MAGIC;
	if (entries_bytes > ENTRIES_BYTES_MAX)
		return RF_RECORD_BAD_CRC;
	memcpy(&crc, r->entries + entries_bytes, sizeof(crc));
	if (rf_get32(crc) != rf_crc32c(r, sizeof(*r) + entries_bytes))
		return RF_RECORD_BAD_CRC;
	if (memcmp(r->h.cluster, id->cluster, RF_UUID_BYTES) ||
	    memcmp(r->h.area, id->area, RF_UUID_BYTES))
		return RF_RECORD_FOREIGN;
	if (rf_get16(r->h.kind) != RF_KIND_LOCKS || rf_get32(r->h.volume) != bucket ||
	    rf_get32(r->h.index) != node || r->h.part)
		return RF_RECORD_MISPLACED;
	if (rf_get16(r->h.version) != RF_FORMAT_VERSION || r->h.zero ||
	    rf_get64(r->h.seq) > RF_COUNT_MAX || rf_get64(r->epoch) > RF_COUNT_MAX ||
	    !are_entries_valid(r))
		return RF_RECORD_BAD_VERSION;
	return RF_RECORD_OK;
}

struct rf_lock_head rf_lock_record_head(const void *record)
{
	const struct rf_disk_locks *r = record;

	return (struct rf_lock_head){rf_get64(r->epoch), rf_get64(r->h.seq),
				     FIXED_BYTES + rf_get32(r->entries_bytes)};
}

static const struct rf_disk_lock_entry *next_entry(const struct rf_disk_locks *r,
						   uint32_t *cursor)
{
	const struct rf_disk_lock_entry *e = (const void *)(r->entries + *cursor);

	if (*cursor >= rf_get32(r->entries_bytes))
		return NULL;
	*cursor += ENTRY_BYTES + e->name_bytes;
	rf_assert(*cursor <= ENTRIES_BYTES_MAX && e->name_bytes < RF_LOCK_NAME_BYTES);
	return e;
}

bool rf_lock_record_next(const void *record, uint32_t *cursor, struct rf_lock_entry *out)
{
	const struct rf_disk_lock_entry *e = next_entry(record, cursor);

	if (!e)
		return false;
	*out = (struct rf_lock_entry){.held = e->held, .wanted = e->wanted};
	memcpy(out->name, e->name, e->name_bytes);
	return true;
}

static bool has_name(const struct rf_disk_lock_entry *e, const char *name, uint32_t name_bytes)
{
	return e->name_bytes == name_bytes && !memcmp(e->name, name, name_bytes);
}

struct rf_lock_entry rf_lock_record_find(const void *record, const char *name)
{
	uint32_t cursor = 0, name_bytes = get_name_bytes(name);
	struct rf_lock_entry found = {0};
	const struct rf_disk_lock_entry *e;

	memcpy(found.name, name, name_bytes);
	while ((e = next_entry(record, &cursor)))
		if (has_name(e, name, name_bytes) && e->wanted > found.wanted) {
			found.held = e->held;
			found.wanted = e->wanted;
		}
	return found;
}

bool rf_lock_record_update(void *out, const void *record, const struct rf_lock_entry *entry)
{
	uint32_t cursor = 0, end = 0, name_bytes = get_name_bytes(entry->name);
	const struct rf_disk_lock_entry *e;
	struct rf_disk_locks *r = out;

	rf_assert(out != record);
	rf_assert(entry->held <= entry->wanted && entry->wanted <= RF_MODE_EXCLUSIVE);
	memcpy(r, record, sizeof(*r));
	r->h.seq = put64(rf_get64(r->h.seq) + 1);
	while ((e = next_entry(record, &cursor)))
		if (!has_name(e, entry->name, name_bytes)) {
			memcpy(r->entries + end, e, ENTRY_BYTES + e->name_bytes);
			end += ENTRY_BYTES + e->name_bytes;
		}
	if (entry->wanted != RF_MODE_NONE) {
		struct rf_disk_lock_entry *added = (void *)(r->entries + end);

		end += ENTRY_BYTES + name_bytes;
		if (end > ENTRIES_BYTES_MAX) {
			r->h.magic = 0;
			return false;
		}
		added->held = entry->held;
		added->wanted = entry->wanted;
		added->name_bytes = (uint8_t)name_bytes;
		memcpy(added->name, entry->name, name_bytes);
	}
	finish_record(r, end);
	return true;
}
