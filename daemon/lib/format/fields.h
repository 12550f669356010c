/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Describes each field of each record: its name, type, on-disk offset, and offset in the
 * decoded structure (codec.h). The encoder, the decoder, and the text, JSON and hex dumps all
 * use these tables.
 */
#ifndef RF_DAEMON_LIB_FORMAT_FIELDS_H
#define RF_DAEMON_LIB_FORMAT_FIELDS_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/format.h"

enum rf_field_type {
	RF_FIELD_UINT, /* The field is an unsigned integer of 1, 2, 4 or 8 bytes. */
	/*
	 * The field is an unsigned integer that may be too large for a JSON number, so JSON
	 * output also gives it as a string.
	 */
	RF_FIELD_U64,
	/*
	 * The field is like RF_FIELD_U64, but a value above RF_COUNT_MAX makes the record
	 * invalid.
	 */
	RF_FIELD_COUNT,
	/* The field is an integer of 4 or 8 bytes that is shown in hexadecimal. */
	RF_FIELD_HEX,
	RF_FIELD_UNIX_S,
	RF_FIELD_UNIX_NS,
	RF_FIELD_KIND,
	RF_FIELD_SLOT_STATE,
	RF_FIELD_EPOCH_STATE,
	RF_FIELD_ORDER,
	RF_FIELD_HEALTH,
	RF_FIELD_CAUSE,
	RF_FIELD_WAYS,
	RF_FIELD_PLACE,
	RF_FIELD_QUORUM,
	/* The following types are not integers. */
	RF_FIELD_TEXT,
	RF_FIELD_UUID,
	RF_FIELD_NODES,   /* The field is a bitmap in which bit 0 is node 1. */
	RF_FIELD_VOLUMES, /* The field is a bitmap in which bit 0 is volume 0. */
	RF_FIELD_ANNEX,   /* The field is the start of an annex (ringfence/annex.h). */
	RF_FIELD_TAGS,    /* The field is an array of device tags. */
	/*
	 * RF_FIELD_ZERO and RF_FIELD_RESERVED describe unused bytes of an on-disk record. These
	 * bytes have no member in the C struct into which the record is decoded.
	 */
	RF_FIELD_ZERO, /* The field must be zero. */
	/* The field is written as zero and is reserved for a compatible feature. */
	RF_FIELD_RESERVED,
};

struct rf_field {
	const char *name;
	enum rf_field_type type;
	uint16_t offset, bytes;
	/* decoded_bytes is 0 if the decoded structure has no such field. */
	uint16_t decoded_offset, decoded_bytes;
};

/*
 * Returns the fields of a record kind in on-disk order, terminated by an entry with a NULL
 * name. The list omits the header and the checksum, which are in rf_field_header and
 * rf_field_crc.
 */
const struct rf_field *rf_fields(enum rf_kind kind);
extern const struct rf_field rf_field_header[], rf_field_crc;

#endif
