/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the records of a disk set for record_merge(), with optional readahead. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/area/volume_table.h"
#include "tools/common/tool.h"
#include "disk.h"

void merge_init(struct merge_reader *g, const struct disk_set *set)
{
	unsigned i;

	memset(g, 0, sizeof(*g));
	for (i = 0; i < set->count; i++)
		g->buf[i] = disk_alloc_buffer(RF_STRIDE_MIN);
}

void merge_free(struct merge_reader *g)
{
	unsigned i;

	for (i = 0; i < RF_DISKS_MAX; i++) {
		free(g->buf[i]);
		free(g->readahead[i].buf);
	}
}

static size_t readahead_bytes(uint64_t left)
{
	return left < DISK_READ_MAX ? (size_t)left : DISK_READ_MAX;
}

void merge_set_readahead(struct merge_reader *g, uint64_t from_bytes, uint64_t to_bytes)
{
	unsigned i;

	g->ahead_from = from_bytes;
	g->ahead_to = to_bytes;
	for (i = 0; i < RF_DISKS_MAX && g->buf[i]; i++) {
		free(g->readahead[i].buf);
		g->readahead[i] = (struct readahead){
			.buf = disk_alloc_buffer(readahead_bytes(to_bytes - from_bytes))};
	}
}

void merge_read_ahead_from(struct merge_reader *g, const struct rf_super *s,
			   const struct record *r)
{
	/* Skip the state records, because their payloads are not needed. */
	if (!r->offset_bytes)
		merge_set_readahead(g, 0, rf_geo_state(s, 0, 1, 0));
	else if (r->kind == RF_KIND_LOCKS && r->offset_bytes >= g->ahead_to)
		merge_set_readahead(g, r->offset_bytes, rf_geo_backup_super(s));
}

static void fill_readahead(const struct merge_reader *g, const struct disk *d,
			   struct readahead *ahead, uint64_t at)
{
	ahead->at_bytes = at;
	ahead->bytes = readahead_bytes(g->ahead_to - at);
	ahead->is_valid = !disk_read(d, ahead->buf, ahead->bytes, d->base_bytes + at);
}

/*
 * Reads one disk's copy of a record. If the readahead failed, records are read individually, so
 * that a bad sector affects only its own record. Returns 0 or the error of disk_read().
 */
static int read_record_copy(struct merge_reader *g, const struct disk *d,
			    const struct record *r, unsigned i)
{
	struct readahead *ahead = &g->readahead[i];
	uint64_t at = r->offset_bytes;

	if (at < g->ahead_from || at >= g->ahead_to)
		return disk_read_record(d, r, g->buf[i]);
	if (at < ahead->at_bytes || at - ahead->at_bytes >= ahead->bytes)
		fill_readahead(g, d, ahead, at);
	if (!ahead->is_valid)
		return disk_read_record(d, r, g->buf[i]);
	memcpy(g->buf[i], ahead->buf + (at - ahead->at_bytes), record_max_bytes(r));
	return 0;
}

struct set_reader {
	struct merge_reader *buffers;
	const struct disk_set *set;
};

static int read_set_copy(void *ctx, unsigned i, const struct record *r, bool is_retry,
			 const void **raw)
{
	const struct set_reader *reader = ctx;
	struct merge_reader *g = reader->buffers;
	const struct disk *d = &reader->set->disk[i];

	*raw = g->buf[i];
	return is_retry ? disk_read_record(d, r, g->buf[i]) : read_record_copy(g, d, r, i);
}

void merge_read(struct merge_reader *g, const struct disk_set *set, const struct record *r,
		struct merged_record *m)
{
	struct set_reader reader = {g, set};
	struct record_source source = {
		.count = set->count, .read = read_set_copy, .ctx = &reader};

	for (unsigned i = 0; i < set->count; i++)
		source.members |= (uint32_t)(set->disk[i].role == DISK_MEMBER) << i;
	record_merge(&source, &set->area.super, r, m);
}

bool merge_has_majority(const struct disk_set *set, const struct merged_record *m)
{
	return rf_store_is_majority(&set->area.store, m->valid);
}

const char *merge_verdict_text(unsigned verdict, int error)
{
	if (verdict != RECORD_IO_ERROR)
		return record_verdict_text(verdict);
	return disk_strerror(error);
}

const char *merge_verdict_label(unsigned verdict, int error)
{
	static const char *const words[] = {[RF_RECORD_OK] = "good",
					    [RF_RECORD_BAD_MAGIC] = "not-a-record",
					    [RF_RECORD_BAD_VERSION] = "invalid",
					    [RF_RECORD_BAD_CRC] = "corrupt",
					    [RF_RECORD_FOREIGN] = "foreign",
					    [RF_RECORD_MISPLACED] = "misplaced"};

	if (verdict == RECORD_IO_ERROR)
		return error == DISK_BEYOND_END ? "truncated" : "io-error";
	return words[verdict];
}

bool merge_decode(struct merge_reader *g, const struct disk_set *set, const struct record *r,
		  struct merged_record *m, void *decoded, size_t bytes)
{
	struct merged_record own = {0};

	m = m ? m : &own;
	merge_read(g, set, r, m);
	return m->newest >= 0 && !record_decode(m->raw, &set->area.super, r, decoded, bytes);
}

bool merge_read_slot(struct merge_reader *g, const struct disk_set *set, uint32_t node,
		     struct merged_record *m, struct rf_slot *slot)
{
	struct record r = record_locate(&set->area.super, RF_KIND_SLOT, 0, node, 0);

	return merge_decode(g, set, &r, m, slot, sizeof(*slot));
}

bool merge_read_mailbox(struct merge_reader *g, const struct disk_set *set, uint32_t node,
			struct rf_mailbox *box)
{
	struct record r = record_locate(&set->area.super, RF_KIND_MAILBOX, 0, node, 0);

	return merge_decode(g, set, &r, NULL, box, sizeof(*box));
}

uint32_t merge_effective_order(const struct rf_mailbox *box, const struct rf_slot *slot)
{
	return box->incarnation == slot->incarnation ? box->order : RF_ORDER_NONE;
}

void merge_read_volume_name(struct merge_reader *g, const struct disk_set *set, uint32_t volume,
			    char name[RF_NAME_BYTES])
{
	const struct record r = record_locate(&set->area.super, RF_KIND_VOLUME, volume, 0, 0);
	struct rf_volume_desc d;

	if (merge_decode(g, set, &r, NULL, &d, sizeof(d)))
		memcpy(name, d.name, RF_NAME_BYTES);
	else
		snprintf(name, RF_NAME_BYTES, "volume %u", volume);
}

int disk_set_look_up_volume(const struct disk_set *set, const char *name,
			    struct rf_volume_desc *desc, uint32_t *number)
{
	struct rf_volume_table *table = check_alloc(calloc(1, sizeof(*table)));
	const int rc = rf_volume_table_find(table, &set->area, name, number);

	if (!rc)
		*desc = table->desc[*number];
	free(table);
	return rc;
}

bool disk_set_find_configured(const struct disk_set *set, const struct rf_config *c,
			      const struct rf_config_volume *v, struct rf_volume_desc *desc,
			      uint32_t *number)
{
	char name[RF_NAME_BYTES];

	return disk_set_find_volume(set, rf_config_record_name(c, v, name), desc, number);
}
