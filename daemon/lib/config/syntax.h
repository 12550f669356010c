/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the parts of the syntax of ringfence.conf(5) that the service files use too. */
#ifndef RF_DAEMON_LIB_CONFIG_SYNTAX_H
#define RF_DAEMON_LIB_CONFIG_SYNTAX_H

#include "config.h"

#define RF_LIST_SEPARATORS " \t,;"
#define RF_SYNTAX_ERROR_BYTES 512u

/* Returns the reason why the text cannot be read line by line, or NULL if it can. */
const char *rf_normalize_check_encoding(const char *text, size_t len);
/*
 * Normalizes a line in place. Replaces Unicode spaces and typographic quotes, and removes a
 * trailing carriage return and a trailing comment. Escapes semicolons, at which inih would cut
 * the line. Stores the removed comment if it began with a semicolon, and otherwise "".
 */
void rf_normalize_line(char *line, char semicolon_comment[RF_CONFIG_VALUE_BYTES]);
/* Restores the escaped semicolons in a value that inih has returned. */
void rf_normalize_unescape(char *value);
/* Removes a pair of quotes that encloses the whole value. */
void rf_normalize_unquote(char *value);

/* Formats a message into RF_SYNTAX_ERROR_BYTES bytes, and returns -EINVAL. */
int rf_syntax_error(char *error, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* These functions return 0, or -EINVAL and a message of at most RF_SYNTAX_ERROR_BYTES bytes. */

/* Restricts the characters of a name, because it is used in file names and command arguments.
 */
int rf_syntax_name(const char *key, const char *value, char *error);
int rf_syntax_number(const char *key, const char *value, uint32_t min, uint32_t max,
		     uint32_t *to, char *error);
int rf_syntax_duration(const char *key, const char *value, uint32_t min_ms, uint32_t max_ms,
		       uint32_t *to_ms, char *error);

/* Holds the known name that is most similar to an input. Begin with {NULL, UINT_MAX}. */
struct rf_suggestion {
	const char *name;
	unsigned distance;
};

void rf_suggestion_update(struct rf_suggestion *n, const char *input, const char *name);
/* Returns the name if it is close enough to be a likely correction of `input`, or NULL. */
const char *rf_suggestion_get(const struct rf_suggestion *n, const char *input);

#endif
