/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints every record of a quorum area, including corrupt records. See report.h. */
#include "report.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/names.h"
#include "daemon/lib/format/utf8.h"
#include "tools/cli/lib/disk/disk.h"
#include "tools/cli/lib/disk/field.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

static struct dump_options options;

/* Returns true if a lock record has no entries and is the witness of a record that has some. */
static bool is_only_witness(const void *raw)
{
	struct rf_lock_trailer t;

	return !rf_lock_record_names(raw) && rf_lock_trailer_decode(raw, &t) && t.witness_names;
}

/*
 * Returns true for a state, history or lock record that was never used. These records are
 * hidden by default, because hundreds of them would obscure the useful output.
 */
static bool is_unused_record(const struct record *r, const struct merged_record *m)
{
	if (m->newest < 0 || m->copies_differ || options.show_unused)
		return false;
	if (r->kind == RF_KIND_LOCKS && is_only_witness(m->raw))
		return true;
	return (r->kind == RF_KIND_STATE || r->kind == RF_KIND_HISTORY ||
		r->kind == RF_KIND_LOCKS) &&
	       !record_referenced_epoch(m->raw, r);
}

/* Returns the fields after the header. For a lock record, these end before the entries. */
static const struct rf_field *get_fixed_fields(const struct record *r)
{
	static const struct rf_field lock_fields[] = {
		{"epoch", RF_FIELD_COUNT, offsetof(struct rf_disk_locks, epoch), 8, 0, 0},
		{"entries_bytes", RF_FIELD_UINT, offsetof(struct rf_disk_locks, entries_bytes),
		 4, 0, 0},
		{0},
	};

	return r->kind == RF_KIND_LOCKS ? lock_fields : rf_fields(r->kind);
}

static unsigned count_dumped_bytes(const struct record *r, const struct merged_record *m)
{
	return m->newest < 0 ? record_max_bytes(r) : record_used_bytes(r, m->raw);
}

static void print_lock_entries(const void *raw)
{
	struct rf_lock_entry e;

	for (uint32_t cursor = 0; rf_lock_record_next(raw, &cursor, &e);)
		printf("  %-20s held %s, wanted %s: %s\n", "entry", rf_lock_mode_name(e.held),
		       rf_lock_mode_name(e.wanted), rf_utf8_make_printable(e.name));
}

static void add_lock_entries(struct json_object *rows, const void *raw)
{
	struct rf_lock_entry e;

	for (uint32_t cursor = 0; rf_lock_record_next(raw, &cursor, &e);) {
		struct json_object *o = out_row(rows);

		out_name(o, e.name);
		out_text(o, "held", rf_lock_mode_name(e.held));
		out_text(o, "wanted", rf_lock_mode_name(e.wanted));
	}
}

/*
 * Returns true if the field belongs to an unused "grant" entry of a node's slot. Each of the
 * six grant entries can name a candidate that the node supports in a leader election.
 */
static bool is_empty_grant(const struct rf_field *f, const void *raw)
{
	const struct rf_disk_slot *s = raw;
	unsigned n;

	if (strncmp(f->name, "grant", 5))
		return false;
	n = (unsigned)f->name[5] - '0';
	return n < RF_SLOT_GRANTS && !s->grants[n].candidate;
}

static void print_record_fields(const struct rf_field *f, const void *raw)
{
	char text[FIELD_TEXT_BYTES];

	for (; f->name; f++) {
		if (f->type >= RF_FIELD_ZERO || is_empty_grant(f, raw))
			continue;
		field_format_text(text, f, raw);
		printf("  %-20s %s\n", f->name, text);
	}
}

static void print_record_copies(const struct disk_set *set, const struct merged_record *m)
{
	unsigned i;

	for (i = 0; i < set->count; i++)
		printf("  %s disk %u (%s): %s, sequence %" PRIu64 "\n",
		       (int)i == m->newest ? "*" : " ", i, set->disk[i].path,
		       merge_verdict_text(m->verdict[i], m->error[i]), m->seq[i]);
}

static void print_record_text(const struct disk_set *set, const struct record *r,
			      const struct merged_record *m)
{
	char name[RECORD_NAME_BYTES];

	record_name(name, r);
	printf("%s, at byte %" PRIu64 ": ", name, set->disk[0].base_bytes + r->offset_bytes);
	if (m->newest >= 0)
		printf("sequence %" PRIu64 "%s\n", m->seq[m->newest],
		       m->copies_differ ? ", DISKS DIFFER" : "");
	else
		printf("UNREADABLE: %s\n",
		       merge_verdict_text(m->verdict[m->shown], m->error[m->shown]));
	if (m->copies_differ)
		print_record_copies(set, m);
	if (m->newest >= 0)
		print_record_fields(get_fixed_fields(r), m->raw);
	if (m->newest >= 0 && r->kind == RF_KIND_LOCKS)
		print_lock_entries(m->raw);
}

static void print_hex_field(const struct rf_field *f, const uint8_t *raw)
{
	char text[FIELD_TEXT_BYTES];
	unsigned i;

	field_format_text(text, f, raw);
	printf("  %3u %3u %-20s", f->offset, f->bytes, f->name);
	for (i = 0; i < f->bytes && i < 16; i++)
		printf(" %02x", raw[f->offset + i]);
	printf("%s  = %s\n", f->bytes > 16 ? " .." : "", text);
	for (i = 16; i < f->bytes && f->type < RF_FIELD_ZERO; i++)
		printf("%s%02x%s", i % 16 ? " " : "      ", raw[f->offset + i],
		       i % 16 == 15 || i + 1 == f->bytes ? "\n" : "");
}

static void print_hex_fields(const struct rf_field *f, const uint8_t *raw)
{
	for (; f->name; f++)
		print_hex_field(f, raw);
}

static void print_raw_hex(const uint8_t *raw, size_t bytes)
{
	unsigned i;

	for (i = 0; i < bytes; i++)
		printf("%s%02x%s", i % 16 ? " " : "  ", raw[i],
		       i % 16 == 15 || i + 1 == bytes ? "\n" : "");
}

static void print_record_hex(const struct disk_set *set, const struct record *r,
			     const struct merged_record *m)
{
	char name[RECORD_NAME_BYTES];

	record_name(name, r);
	printf("%s, at byte %" PRIu64 ": %s\n", name, set->disk[0].base_bytes + r->offset_bytes,
	       merge_verdict_text(m->verdict[m->shown], m->error[m->shown]));
	if (m->newest < 0 && m->verdict[m->shown] == RECORD_IO_ERROR)
		return;
	if (m->newest < 0 && m->verdict[m->shown] == RF_RECORD_BAD_MAGIC) {
		print_raw_hex(m->raw, record_max_bytes(r));
		return;
	}
	print_hex_fields(rf_field_header, m->raw);
	print_hex_fields(get_fixed_fields(r), m->raw);
	if (r->kind == RF_KIND_LOCKS)
		print_raw_hex(((const struct rf_disk_locks *)m->raw)->entries,
			      count_dumped_bytes(r, m) - sizeof(struct rf_disk_locks));
	else
		print_hex_field(&rf_field_crc, m->raw);
}

static void add_record_copies(struct json_object *o, const struct disk_set *set,
			      const struct merged_record *m)
{
	struct json_object *a = out_array(o, "disks");
	unsigned i;

	for (i = 0; i < set->count; i++) {
		struct json_object *c = out_row(a);
		bool good = m->verdict[i] == RF_RECORD_OK;

		out_text(c, "device", set->disk[i].path);
		out_bool(c, "readable", good);
		out_text(c, "verdict", merge_verdict_label(m->verdict[i], m->error[i]));
		out_text(c, "error", m->error[i] ? disk_strerror(m->error[i]) : NULL);
		out_u64_if(c, "sequence", good, m->seq[i]);
	}
}

static void add_record_hex(struct json_object *o, const uint8_t *raw, unsigned bytes,
			   bool known)
{
	char text[2 * RF_LOCK_RECORD_BYTES + 1];

	out_text(o, "hex",
		 options.show_hex && known ? sodium_bin2hex(text, sizeof(text), raw, bytes)
					   : NULL);
}

static struct json_object *build_record_json(const struct disk_set *set, const struct record *r,
					     const struct merged_record *m)
{
	struct json_object *o = json_object_new_object(), *fields;
	const struct rf_field *f;

	out_text(o, "record", record_kind_name(r->kind));
	out_int(o, "volume", r->volume);
	out_int(o, "index", r->index);
	out_int(o, "part", r->part);
	out_u64(o, "offset_bytes", set->disk[0].base_bytes + r->offset_bytes);
	out_bool(o, "readable", m->newest >= 0);
	out_bool(o, "disks_differ", m->copies_differ);
	if (m->newest >= 0)
		out_u64(o, "sequence", m->seq[m->newest]);
	else
		out_u64_null(o, "sequence");
	add_record_copies(o, set, m);
	add_record_hex(o, m->raw, count_dumped_bytes(r, m),
		       m->newest >= 0 || m->verdict[m->shown] != RECORD_IO_ERROR);
	if (m->newest < 0) {
		out_null(o, "fields");
		return o;
	}
	fields = out_object(o, "fields");
	for (f = get_fixed_fields(r); f->name; f++)
		if (f->type < RF_FIELD_ZERO)
			field_add_json(fields, f, m->raw);
	if (r->kind == RF_KIND_LOCKS)
		add_lock_entries(out_array(fields, "entries"), m->raw);
	return o;
}

static void output_record(const struct disk_set *set, const struct record *r,
			  const struct merged_record *m)
{
	if (tool.json)
		out_list_add(build_record_json(set, r, m));
	else if (options.show_hex)
		print_record_hex(set, r, m);
	else
		print_record_text(set, r, m);
}

static unsigned count_bad_copies(const struct disk_set *set, const struct merged_record *m)
{
	unsigned i, bad = 0;

	for (i = 0; i < set->count; i++)
		bad += m->verdict[i] != RF_RECORD_OK;
	return bad;
}

static int dump_records(const struct disk_set *set, unsigned kinds)
{
	uint64_t n, bad = 0;
	struct merged_record m;
	struct merge_reader g;

	if (tool.json)
		out_list_begin(out_doc(), "records");
	merge_init(&g, set);
	for (n = 0; n < record_count(&set->area.super); n++) {
		struct record r = record_at(&set->area.super, n);

		merge_read_ahead_from(&g, &set->area.super, &r);
		if (!(kinds >> r.kind & 1))
			continue;
		merge_read(&g, set, &r, &m);
		bad += count_bad_copies(set, &m);
		if (!is_unused_record(&r, &m))
			output_record(set, &r, &m);
	}
	merge_free(&g);
	if (tool.json)
		out_list_end();
	if (bad)
		return fail(RF_EXIT_BAD_DATA,
			    "%" PRIu64 " records are corrupt or unreadable. Run `ringfence "
			    "verify` for repair instructions.",
			    bad);
	return 0;
}

int report_dump(const struct dump_options *wanted, int count, char **disks)
{
	struct disk_set set;
	int rc = disk_set_open_available(&set, count, disks);

	options = *wanted;
	if (!rc)
		rc = dump_records(&set, options.kinds);
	disk_set_close(&set);
	return rc;
}
