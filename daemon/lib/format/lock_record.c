/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the variable-length lock records of a pool. */
#include "lock_record.h"

#include "codec_bytes.h"

#define ENTRY_BYTES ((uint32_t)sizeof(struct rf_disk_lock_entry))
#define FIXED_BYTES ((uint32_t)(sizeof(struct rf_disk_locks) + sizeof(__le32)))
#define ENTRIES_BYTES_MAX (RF_LOCK_RECORD_BYTES - FIXED_BYTES)
#define TRAILER_BYTES ((uint32_t)(sizeof(struct rf_disk_lock_trailer) + sizeof(__le32)))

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

uint32_t rf_lock_name_hash(const char *name)
{
	return rf_crc32c(name, get_name_bytes(name));
}

uint32_t rf_lock_bucket(const struct rf_super *s, const char *name)
{
	/* A CRC is linear. The multiplication also spreads names that differ in a few bits. */
	uint32_t hash = rf_lock_name_hash(name) * 0x9e3779b1u;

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

void rf_lock_record_move(void *record, const struct rf_area_id *id)
{
	struct rf_disk_locks *r = record;

	memcpy(r->h.area, id->area, RF_UUID_BYTES);
	finish_record(r, rf_get32(r->entries_bytes));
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
	const struct rf_disk_lock_entry *e;

	if (!r || *cursor >= rf_get32(r->entries_bytes))
		return NULL;
	e = (const void *)(r->entries + *cursor);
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
	uint32_t cursor = 0, end = 0, name_bytes = entry ? get_name_bytes(entry->name) : 0;
	const struct rf_disk_lock_entry *e;
	struct rf_disk_locks *r = out;

	rf_assert(out != record);
	rf_assert(!entry ||
		  (entry->held <= entry->wanted && entry->wanted <= RF_MODE_EXCLUSIVE));
	memcpy(r, record, sizeof(*r));
	r->h.seq = put64(rf_get64(r->h.seq) + 1);
	while ((e = next_entry(record, &cursor)))
		if (!entry || !has_name(e, entry->name, name_bytes)) {
			memcpy(r->entries + end, e, ENTRY_BYTES + e->name_bytes);
			end += ENTRY_BYTES + e->name_bytes;
		}
	if (entry && entry->wanted != RF_MODE_NONE) {
		struct rf_disk_lock_entry *added = (void *)(r->entries + end);

		end += ENTRY_BYTES + name_bytes;
		/* A record of an earlier release may already use the space of the trailer. */
		if (end > ENTRIES_BYTES_MAX - TRAILER_BYTES &&
		    end > rf_get32(r->entries_bytes)) {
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

uint64_t rf_lock_record_names(const void *record)
{
	const struct rf_disk_lock_entry *e;
	uint32_t cursor = 0;
	uint64_t names = 0;

	while ((e = next_entry(record, &cursor)))
		names |= 1ull << rf_crc32c(e->name, e->name_bytes) % 64;
	return names;
}

static uint32_t get_trailer_bytes(uint32_t places)
{
	return TRAILER_BYTES + places * (uint32_t)sizeof(struct rf_disk_lock_place);
}

/*
 * The record's checksum is included, so a trailer of another version of the record is invalid.
 */
static __le32 get_trailer_crc(const struct rf_disk_lock_trailer *t)
{
	return put32(
		rf_crc32c((const uint8_t *)t - sizeof(__le32), get_trailer_bytes(t->places)));
}

uint32_t rf_lock_trailer_encode(void *record, const struct rf_lock_trailer *in)
{
	const uint32_t start = rf_lock_record_head(record).bytes;
	struct rf_disk_lock_trailer *t = (void *)((uint8_t *)record + start);
	uint32_t n;
	__le32 crc;

	rf_assert(in->places <= RF_LOCK_PLACES_MAX);
	if (start + TRAILER_BYTES > RF_LOCK_RECORD_BYTES)
		return start;
	t->witness_seq = put64(in->witness_seq);
	t->witness_names = put64(in->witness_names);
	for (n = 0; n < in->places && start + get_trailer_bytes(n + 1) <= RF_LOCK_RECORD_BYTES;
	     n++)
		t->place[n] = (struct rf_disk_lock_place){put64(in->place[n].ticket),
							  put32(in->place[n].name_hash),
							  in->place[n].mode};
	t->places = (uint8_t)n;
	crc = get_trailer_crc(t);
	memcpy(t->place + n, &crc, sizeof(crc));
	return start + get_trailer_bytes(n);
}

bool rf_lock_trailer_decode(const void *record, struct rf_lock_trailer *out)
{
	const uint32_t start = rf_lock_record_head(record).bytes;
	const struct rf_disk_lock_trailer *t = (const void *)((const uint8_t *)record + start);
	__le32 crc;

	out->places = 0;
	if (start + TRAILER_BYTES > RF_LOCK_RECORD_BYTES || t->places > RF_LOCK_PLACES_MAX ||
	    start + get_trailer_bytes(t->places) > RF_LOCK_RECORD_BYTES)
		return false;
	crc = get_trailer_crc(t);
	if (memcmp(t->place + t->places, &crc, sizeof(crc)))
		return false;
	out->witness_seq = rf_get64(t->witness_seq);
	out->witness_names = rf_get64(t->witness_names);
	for (const struct rf_disk_lock_place *p = t->place; p < t->place + t->places; p++)
		if (p->mode <= RF_MODE_EXCLUSIVE && rf_get64(p->ticket) <= RF_COUNT_MAX)
			out->place[out->places++] = (struct rf_lock_place){
				rf_get64(p->ticket), rf_get32(p->name_hash), p->mode};
	return true;
}

bool rf_lock_record_is_outdated(const void *record, const void *partner, const char *name)
{
	struct rf_lock_head least = rf_lock_record_head(partner);
	struct rf_lock_trailer t;

	if (!rf_lock_trailer_decode(partner, &t))
		return false;
	least.seq = t.witness_seq;
	return rf_lock_head_is_newer(least, rf_lock_record_head(record)) &&
	       t.witness_names >> rf_lock_name_hash(name) % 64 & 1;
}
