/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Splits one line of a service's file into its parts. */
#ifndef RF_DAEMON_SERVICE_DEFINITION_LINE_H
#define RF_DAEMON_SERVICE_DEFINITION_LINE_H

#include "definition_keys.h"

#define LINE_BYTES (SERVICE_VALUE_BYTES + 256u)
#define BLANKS " \t"

struct service_line {
	const char *raw;          /* Points to the line in the file. */
	size_t bytes, body_bytes; /* Count its bytes with and without the line ending. */
	enum { LINE_EMPTY, LINE_SECTION, LINE_SETTING, LINE_INVALID, LINE_TOO_LONG } kind;
	char *key, *value; /* A section has only the value, which follows the bracket. */
	bool is_quoted;
	char buffer[LINE_BYTES], semicolon_comment[RF_CONFIG_VALUE_BYTES];
};

/* Removes the blanks at both ends in place, and returns the new beginning. */
char *service_line_trim(char *text);
/* Sets the kind and the parts of the line in `l->buffer`. */
void service_line_split(struct service_line *l);
/* Reads the line at `*text` and advances that pointer. Returns false at `end`. */
bool service_line_read(struct service_line *l, const char **text, const char *end);
/*
 * Returns the quote character with which a line preserves `value`, "" if none is needed, or
 * NULL if no line can hold the value.
 */
const char *service_value_find_quote(const char *value);

#endif
