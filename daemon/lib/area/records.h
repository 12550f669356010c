/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The records of an area, one after the other, whatever their kind: for
 * commands that go through all of them (format, dump, verify).
 */
#ifndef RF_DAEMON_LIB_AREA_RECORDS_H
#define RF_DAEMON_LIB_AREA_RECORDS_H

#include "daemon/lib/format/codec.h"

struct record {
	enum rf_kind kind;
	uint32_t volume, index, part;
	uint64_t offset_bytes;   /* from stride 0 */
	uint64_t capacity_bytes; /* a stride; for a state record one half */
};

#define RECORD_NAME_BYTES 64

/* Of that kind: which volume, node or entry of the ring, copy or half; 0 where it has none. */
struct record record_locate(const struct rf_super *s, enum rf_kind kind, uint32_t volume,
			    uint32_t index, uint32_t part);
uint64_t record_count(const struct rf_super *s);
/* n < record_count(); in the order of the disk. */
struct record record_at(const struct rf_super *s, uint64_t n);
void record_name(char name[RECORD_NAME_BYTES], const struct record *r);
/* "superblock", "slot", ...; NULL for no kind. */
const char *record_kind_name(unsigned kind);
/* Full check of the record and of all its fields. */
enum rf_record_verdict record_check(const void *raw, const struct rf_super *s,
				    const struct record *r);
/* The same, and what it says: a twin of its kind, so many bytes (codec.h). No superblock. */
enum rf_record_verdict record_decode(const void *raw, const struct rf_super *s,
				     const struct record *r, void *decoded, size_t bytes);
/* As far as the header can be believed. */
uint64_t record_seq(const void *raw);
const char *record_verdict_text(enum rf_record_verdict v);
/* What comes of a record of this kind that is lost, and what to do: a constant. */
const char *record_repair_advice(const struct record *r);
/* Of a record whose writer changes, the epoch it was written in: it counts before the
 * sequence, which begins anew with each (format.h). Of others 0. */
uint64_t record_epoch(const struct record *r, const void *raw);
/* Of two good copies. */
bool record_is_newer(const struct record *r, const void *a, const void *b);
/* The epoch or instance that a good record names, 0 = none. */
uint64_t record_referenced_epoch(const void *raw, const struct record *r);
/* A good record whose numbers no counting reaches, so that whoever counts on from them comes
 * to their end: the name of the first such number, and its value (may be NULL). NULL: none. */
const char *record_find_out_of_range(const void *raw, const struct record *r, uint64_t *value);

#endif
