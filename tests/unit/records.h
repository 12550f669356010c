/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One sample of every record kind, and its codec behind one shape. */
#ifndef RF_TESTS_UNIT_RECORDS_H
#define RF_TESTS_UNIT_RECORDS_H

#include "support.h"

/* Where the samples stand. */
#define SAMPLE_NODE 2u
#define SAMPLE_VOLUME 1u
#define SAMPLE_HALF 1u
#define SAMPLE_HISTORY 7u

struct field {
	uint16_t offset;
	uint8_t bytes;
	uint64_t value;
};

struct kind {
	const char *name;
	uint16_t number;
	void (*sample)(union rf_decoded_record *t);
	void (*encode)(void *record, const union rf_decoded_record *in);
	enum rf_record_verdict (*decode)(const void *record, union rf_decoded_record *out);
	const struct field *field; /* of the sample, header left out */
	size_t fields;
};

extern const struct kind fault_table[];
extern const size_t kind_count;

const struct kind *kind_named(const char *name);
/* The encoded sample of a kind. */
void sample_record(const struct kind *k, uint8_t record[RF_RECORD_BYTES]);
/* Little-endian store and load, independent of the codec. */
void poke(uint8_t *record, const struct field *f);
uint64_t peek(const uint8_t *record, const struct field *f);

#endif
