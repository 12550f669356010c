/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Each command builds its result as one json-c document. With --json the document is printed as
 * it is. Otherwise libsmartcols prints it as tables, so both forms have the same content.
 *
 * Every key is always present, and an unknown value is null. A 64-bit number that may exceed
 * 2^53 appears twice, as the number KEY and as the string KEY_str. Durations are integers in
 * milliseconds, or in microseconds if the key ends in _us. Wall-clock times are milliseconds
 * since the Unix epoch.
 */
#ifndef RF_TOOLS_CLI_OUTPUT_H
#define RF_TOOLS_CLI_OUTPUT_H

#include <json-c/json.h>
#include <stddef.h>
#include <stdint.h>

enum out_style {
	OUT_PLAIN = 0,
	OUT_MS,            /* The value is a duration in milliseconds. */
	OUT_MS_AS_SECONDS, /* Like OUT_MS, but always printed in seconds. */
	OUT_US,            /* The value is a duration in microseconds. */
	OUT_BYTES, /* The value is a size in bytes, and is printed with a binary unit. */
	OUT_TIME,  /* The value is a time in milliseconds since the Unix epoch. */
	OUT_YESNO,
	OUT_LIST, /* The value is an array, and is printed as a comma-separated list. */
};

struct out_col {
	const char *title, *key;
	enum out_style style;
	bool right;
};

/* Returns a new JSON document that contains only the schema version. */
struct json_object *out_doc(void);
/* Adds a string to a JSON object, or null if `text` is NULL. */
void out_text(struct json_object *o, const char *key, const char *text);
/*
 * Adds the key "name" for a name of at most 512 arbitrary bytes, in printable form. If that
 * changes the name, "name_hex" holds its bytes.
 */
void out_name(struct json_object *o, const char *name);
void out_format(struct json_object *o, const char *key, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
void out_int(struct json_object *o, const char *key, int64_t value);
void out_u64(struct json_object *o, const char *key, uint64_t value);
void out_bool(struct json_object *o, const char *key, bool value);
void out_null(struct json_object *o, const char *key);
/* These functions add the value if `known` is true, and null otherwise. */
void out_int_if(struct json_object *o, const char *key, bool known, int64_t value);
void out_u64_if(struct json_object *o, const char *key, bool known, uint64_t value);
/* Adds a wall-clock time in milliseconds, or null if unix_ns is 0. */
void out_unix_ms(struct json_object *o, const char *key, uint64_t unix_ns);
/* Adds an incarnation as KEY, KEY_str and KEY_hex, which are null if it is 0. */
void out_incarnation(struct json_object *o, const char *key, uint64_t incarnation);
void out_u64_null(struct json_object *o, const char *key);
void out_uuid(struct json_object *o, const char *key, const uint8_t *uuid);
void out_uuid_text(char text[37], const uint8_t *uuid);
struct json_object *out_array(struct json_object *o, const char *key);
struct json_object *out_object(struct json_object *o, const char *key);
struct json_object *out_row(struct json_object *array);
/* Return the value of a key, or "", 0 or false if it is missing or null. */
long long json_row_number(struct json_object *row, const char *key);
const char *json_row_text(struct json_object *row, const char *key);
bool json_row_flag(struct json_object *row, const char *key);
/* Returns an element of the list `key`, or of `row` if `key` is NULL. A missing one is NULL. */
struct json_object *json_row_item(struct json_object *row, const char *key, size_t i);

/* Declares `row`, and visits each object in the list `key` of the JSON object `o`. */
#define for_each_row(row, o, key)                                                    \
	for (struct json_object * row, *row##_list = json_object_object_get(o, key); \
	     row##_list; row##_list = NULL)                                          \
		for (size_t row##_i = 0;                                             \
		     (row = json_object_array_get_idx(row##_list, row##_i)); row##_i++)

/*
 * Begins the report of a command that can change something. With --json, out_print() then only
 * keeps its document. out_finish() adds `changed` and `dry_run`, and prints exactly one
 * document, also after a failure.
 */
void out_begin(void);
void out_finish(void);
/* Gives a child process a report of its own, if the command has one. */
void out_begin_in_child(void);
/* Undoes out_begin() for a form of the command that changes nothing. */
void out_discard_report(void);
/* Records a change if `has_changed` is true. A dry run records what it would change. */
void out_note_change(bool has_changed);
bool out_has_changed(void);
void out_set_changed(bool has_changed);

/*
 * These functions print a document and free it. out_print() indents the JSON, and out_line()
 * prints it on one line.
 */
void out_print(struct json_object *doc);
void out_line(struct json_object *doc);
/* Frees a document, after printing it if --json was given. */
void out_end(struct json_object *doc);
/*
 * These functions print a document with a long list row by row, and free their arguments.
 * out_list_begin() prints `doc`, and opens the list `key` as its last member. out_list_end()
 * ends the document, whose text is the same as that of out_print().
 */
void out_list_begin(struct json_object *doc, const char *key);
void out_list_add(struct json_object *row);
void out_list_end(void);
/*
 * Call these functions in a child process whose document is a row of the parent's open list.
 * out_nest_end() adds the members of `more` to that row, and frees `more`.
 */
void out_nest_begin(bool is_first_row);
void out_nest_end(struct json_object *more);
/*
 * These functions print text. out_table() prints an array of objects as a table, and
 * out_pairs() prints one object with a title and a value on each line.
 */
void out_table(struct json_object *array, const struct out_col *cols, size_t n);
/* Works like out_table() for long tables. It calls build_row() for each row, and frees the
 * result. */
void out_table_from(struct json_object *(*build_row)(const void *data, size_t i),
		    const void *data, size_t rows, const struct out_col *cols, size_t n);
void out_pairs(struct json_object *o, const struct out_col *cols, size_t n);
/* Returns a JSON value as text. The result may point into `buf`. */
const char *out_value(struct json_object *v, enum out_style style, char *buf, size_t bytes);
/*
 * Returns true if standard output may contain colour escape sequences. The result depends on
 * --color, on NO_COLOR and on whether the output is a terminal.
 */
bool out_use_color(void);

#define OUT_COLUMN_COUNT(cols) (sizeof(cols) / sizeof((cols)[0]))

#endif
