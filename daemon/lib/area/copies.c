/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Chooses the newest valid copy of a record. See copies.h. */
#include "copies.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static const void *read_copy(const struct record_source *source, const struct rf_super *s,
			     const struct record *r, unsigned i, struct merged_record *m)
{
	const void *raw = NULL;

	for (unsigned reads = 0; reads < RECORD_LOCK_READS; reads++) {
		m->error[i] = source->read(source->ctx, i, r, reads > 0, &raw);
		m->verdict[i] = m->error[i] ? RECORD_IO_ERROR : record_check(raw, s, r);
		if (r->kind != RF_KIND_LOCKS || m->verdict[i] != RF_RECORD_BAD_CRC)
			break;
	}
	return raw;
}

/*
 * Returns true if two devices have the same version of a record. For superblocks, only the
 * sequence numbers are compared, because fields such as the disk index always differ between
 * disks.
 */
static bool are_copies_equal(const struct record *r, const void *a, const void *b,
			     unsigned verdict)
{
	if (verdict == RECORD_IO_ERROR)
		return true;
	if (r->kind == RF_KIND_SUPERBLOCK)
		return record_seq(a) == record_seq(b);
	return !memcmp(a, b,
		       verdict == RF_RECORD_OK ? record_used_bytes(r, a) : record_max_bytes(r));
}

void record_merge(const struct record_source *source, const struct rf_super *s,
		  const struct record *r, struct merged_record *m)
{
	const void *raw[RF_DISKS_MAX] = {NULL};

	*m = (struct merged_record){.newest = -1};
	for (unsigned i = 0; i < source->count; i++) {
		raw[i] = read_copy(source, s, r, i, m);
		m->copies_differ |= m->verdict[i] != m->verdict[0] ||
				    !are_copies_equal(r, raw[i], raw[0], m->verdict[0]);
		if (m->verdict[i] != RF_RECORD_OK)
			continue;
		m->seq[i] = record_seq(raw[i]);
		if (!(source->members >> i & 1))
			continue;
		m->valid |= 1u << i;
		if (m->newest < 0 || record_is_newer(r, raw[i], raw[m->newest]))
			m->newest = (int)i;
	}
	if (m->newest >= 0)
		m->shown = (unsigned)m->newest;
	else if (source->members)
		m->shown = (unsigned)__builtin_ctz(source->members);
	m->raw = raw[m->shown];
}

struct store_reader {
	struct rf_store *store;
	uint32_t disks;
	uint8_t *buf; /* rf_store_record_bytes() for each disk. */
};

static int read_store_copy(void *ctx, unsigned disk, const struct record *r, bool is_retry,
			   const void **raw)
{
	const struct store_reader *reader = ctx;
	const size_t bytes = rf_store_record_bytes(reader->store);
	uint8_t *buf = reader->buf + disk * bytes;

	(void)is_retry;
	*raw = buf;
	if (!(reader->disks >> disk & 1))
		return -ENXIO;
	return reader->store->read(reader->store, disk, r->offset_bytes, buf, bytes) ? 0 : -EIO;
}

uint32_t rf_store_get_from(const struct rf_store *s, uint32_t disks, struct rf_record_id at,
			   union rf_decoded_record *decoded)
{
	const struct record r = record_locate(&s->super, at.kind, at.volume, at.index, at.part);
	struct store_reader reader = {
		.store = (struct rf_store *)s,
		.disks = disks,
		.buf = rf_store_alloc_buffer(s->super.disk_count * rf_store_record_bytes(s))};
	const struct record_source source = {.count = s->super.disk_count,
					     .members = (1u << s->super.disk_count) - 1,
					     .read = read_store_copy,
					     .ctx = &reader};
	struct merged_record m;

	memset(decoded, 0, sizeof(*decoded));
	if (!reader.buf)
		return 0;
	record_merge(&source, &s->super, &r, &m);
	if (m.valid)
		record_decode(m.raw, &s->super, &r, decoded, sizeof(*decoded));
	free(reader.buf);
	return m.valid;
}
