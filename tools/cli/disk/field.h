/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The fields of raw records (daemon/lib/format/fields.h) as text and as JSON. */
#ifndef RF_TOOLS_CLI_DISK_FIELD_H
#define RF_TOOLS_CLI_DISK_FIELD_H

#include "daemon/lib/format/fields.h"

struct json_object;

#define FIELD_TEXT_BYTES 1200

/* Value of a field for people. */
void field_format_text(char text[FIELD_TEXT_BYTES], const struct rf_field *f, const void *raw);
/* Adds the field to an object. */
void field_add_json(struct json_object *o, const struct rf_field *f, const void *raw);

#endif
