/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Every field of every record, by name: where it lies, how to read it, and where its decoded
 * twin (codec.h) has it. From one table come encoder and decoder, and the text, the JSON and
 * the hex dump of a record.
 */
#ifndef RF_DAEMON_LIB_FORMAT_FIELDS_H
#define RF_DAEMON_LIB_FORMAT_FIELDS_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/format.h"

enum rf_field_type {
	RF_FIELD_UINT,  /* 1, 2, 4 or 8 bytes */
	RF_FIELD_U64,   /* may be large: also as a string */
	RF_FIELD_COUNT, /* the same, at most RF_COUNT_MAX: above it the record is unreadable */
	RF_FIELD_HEX,   /* 4 or 8 bytes shown in hex */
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
	/* no numbers: */
	RF_FIELD_TEXT,
	RF_FIELD_UUID,
	RF_FIELD_NODES,   /* bitmap, bit 0 = node 1 */
	RF_FIELD_VOLUMES, /* bitmap, bit 0 = volume 0 */
	/* without a value: */
	RF_FIELD_ZERO,     /* must be zero */
	RF_FIELD_RESERVED, /* is zero, until a compat feature has it */
};

struct rf_field {
	const char *name;
	enum rf_field_type type;
	uint16_t offset, bytes;
	uint16_t decoded_offset, decoded_bytes; /* 0 bytes: the twin has it not */
};

/* All fields of a kind but the header's, in the order of the disk; ends with a
 * NULL name. rf_field_header is what all kinds begin with, rf_field_crc their end. */
const struct rf_field *rf_fields(enum rf_kind kind);
extern const struct rf_field rf_field_header[], rf_field_crc;

#endif
