/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Formats the fields of raw records (daemon/lib/format/fields.h) as text and as JSON. */
#ifndef RF_TOOLS_CLI_LIB_DISK_FIELD_H
#define RF_TOOLS_CLI_LIB_DISK_FIELD_H

#include "daemon/lib/format/fields.h"

struct json_object;

#define FIELD_TEXT_BYTES 1200

/* Formats the value of a record field as human-readable text. */
void field_format_text(char text[FIELD_TEXT_BYTES], const struct rf_field *f, const void *raw);
/* Adds the value of a record field to a JSON object, with the field name as its key. */
void field_add_json(struct json_object *o, const struct rf_field *f, const void *raw);

#endif
