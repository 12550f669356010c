/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides a sample of every record kind, and a common interface to their encoders and
 * decoders.
 */
#ifndef RF_TESTS_UNIT_RECORDS_H
#define RF_TESTS_UNIT_RECORDS_H

#include "support.h"

/* These values give the positions of the sample records in the quorum area. */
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
	/* Lists the sample's expected fields, excluding the header. */
	const struct field *field;
	size_t fields;
};

extern const struct kind fault_table[];
extern const size_t kind_count;

const struct kind *kind_named(const char *name);
/* Encodes the sample of kind `k` into `record`. */
void sample_record(const struct kind *k, uint8_t record[RF_RECORD_BYTES]);
/* These functions store and load a little-endian field without using the codec under test. */
void poke(uint8_t *record, const struct field *f);
uint64_t peek(const uint8_t *record, const struct field *f);

#endif
