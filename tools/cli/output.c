/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds the result of a command as a JSON document, and prints it as JSON or as tables. */
#include <inttypes.h>
#include <libsmartcols.h>
#include <locale.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "daemon/lib/format/utf8.h"
#include "daemon/lib/status/terms.h"
#include "output.h"
#include "tools/common/tool.h"

#define VALUE_BYTES 512
#define LIST_DEPTH 2 /* The rows of a list are inside the list and its document. */
#define PRETTY_FLAGS (JSON_C_TO_STRING_PRETTY | JSON_C_TO_STRING_SPACED)

/* The processes that a command forks share this state. It is NULL until out_begin(). */
static struct {
	bool has_changed, is_printed;
} *report;
static struct json_object *pending_doc;

/* The position in a document that is printed in parts. */
static struct {
	int depth;      /* The number of open objects and lists. */
	bool has_items; /* The innermost of them is not empty. */
	bool is_nested; /* The document is a row of the parent process's list. */
} stream;

struct json_object *out_doc(void)
{
	struct json_object *o = json_object_new_object();

	out_int(o, "schema", 1);
	return o;
}

void out_text(struct json_object *o, const char *key, const char *text)
{
	char *copy = text ? check_alloc(strdup(text)) : NULL;

	json_object_object_add(o, key,
			       text ? json_object_new_string(rf_utf8_sanitize(copy)) : NULL);
	free(copy);
}

void out_name(struct json_object *o, const char *name)
{
	char *printable = rf_utf8_make_printable(strdupa(name)), hex[2 * VALUE_BYTES + 1];

	out_text(o, "name", printable);
	if (strcmp(printable, name))
		out_text(o, "name_hex",
			 sodium_bin2hex(hex, sizeof(hex), (const uint8_t *)name, strlen(name)));
}

void out_format(struct json_object *o, const char *key, const char *fmt, ...)
{
	char text[VALUE_BYTES];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	out_text(o, key, text);
}

void out_int(struct json_object *o, const char *key, int64_t value)
{
	json_object_object_add(o, key, json_object_new_int64(value));
}

static void format_string_key(char *out, size_t bytes, const char *key)
{
	strcpy(mempcpy(out, key, strnlen(key, bytes - sizeof("_str"))), "_str");
}

void out_u64(struct json_object *o, const char *key, uint64_t value)
{
	char string_key[64];

	format_string_key(string_key, sizeof(string_key), key);
	json_object_object_add(o, key, json_object_new_uint64(value));
	out_format(o, string_key, "%" PRIu64, value);
}

void out_int_if(struct json_object *o, const char *key, bool known, int64_t value)
{
	json_object_object_add(o, key, known ? json_object_new_int64(value) : NULL);
}

void out_u64_if(struct json_object *o, const char *key, bool known, uint64_t value)
{
	if (known)
		out_u64(o, key, value);
	else
		out_u64_null(o, key);
}

void out_unix_ms(struct json_object *o, const char *key, uint64_t unix_ns)
{
	out_int_if(o, key, unix_ns, (int64_t)(unix_ns / 1000000));
}

void out_u64_null(struct json_object *o, const char *key)
{
	char string_key[64];

	format_string_key(string_key, sizeof(string_key), key);
	out_null(o, key);
	out_null(o, string_key);
}

void out_incarnation(struct json_object *o, const char *key, uint64_t incarnation)
{
	char hex_key[64], hex[17];

	snprintf(hex_key, sizeof(hex_key), "%s_hex", key);
	snprintf(hex, sizeof(hex), "%016" PRIx64, incarnation);
	out_u64_if(o, key, incarnation, incarnation);
	out_text(o, hex_key, incarnation ? hex : NULL);
}

void out_bool(struct json_object *o, const char *key, bool value)
{
	json_object_object_add(o, key, json_object_new_boolean(value));
}

void out_null(struct json_object *o, const char *key)
{
	json_object_object_add(o, key, NULL);
}

void out_uuid_text(char text[37], const uint8_t *u)
{
	snprintf(text, 37,
		 "%02x%02x%02x%02x-%02x%02x-%02x%02x-%02x%02x-%02x%02x%02x%02x%02x%02x", u[0],
		 u[1], u[2], u[3], u[4], u[5], u[6], u[7], u[8], u[9], u[10], u[11], u[12],
		 u[13], u[14], u[15]);
}

void out_uuid(struct json_object *o, const char *key, const uint8_t *uuid)
{
	char text[37];

	out_uuid_text(text, uuid);
	out_text(o, key, text);
}

struct json_object *out_array(struct json_object *o, const char *key)
{
	struct json_object *a = json_object_new_array();

	json_object_object_add(o, key, a);
	return a;
}

struct json_object *out_object(struct json_object *o, const char *key)
{
	struct json_object *child = json_object_new_object();

	json_object_object_add(o, key, child);
	return child;
}

struct json_object *out_row(struct json_object *array)
{
	struct json_object *o = json_object_new_object();

	json_object_array_add(array, o);
	return o;
}

const char *json_row_text(struct json_object *row, const char *key)
{
	return json_object_get_string(json_object_object_get(row, key)) ?: "";
}

long long json_row_number(struct json_object *row, const char *key)
{
	return json_object_get_int64(json_object_object_get(row, key));
}

struct json_object *json_row_item(struct json_object *row, const char *key, size_t i)
{
	struct json_object *list = key ? json_object_object_get(row, key) : row;

	return json_object_is_type(list, json_type_array) ? json_object_array_get_idx(list, i)
							  : NULL;
}

bool json_row_flag(struct json_object *row, const char *key)
{
	return json_object_get_boolean(json_object_object_get(row, key));
}

static void print_line_break(void)
{
	/* The deepest position is in a list of a nested document. */
	static const char text[1 + 2 * 2 * LIST_DEPTH + 1] = "\n        ";

	fwrite_unlocked(text, 1, 1 + 2 * (size_t)stream.depth, stdout);
}

static void begin_item(void)
{
	if (stream.has_items)
		putchar_unlocked(',');
	if (stream.depth)
		print_line_break();
	stream.has_items = true;
}

static void open_container(char bracket)
{
	putchar_unlocked(bracket);
	stream.depth++;
	stream.has_items = false;
}

static void close_container(char bracket)
{
	stream.depth--;
	print_line_break();
	putchar_unlocked(bracket);
	stream.has_items = true;
}

/* Prints a value at the current depth. JSON has no raw line break inside a string. */
static void print_value(struct json_object *value, int flags)
{
	const char *end, *text = json_object_to_json_string_ext(
				 value, flags | JSON_C_TO_STRING_NOSLASHESCAPE);

	for (check_alloc((void *)text); (end = strchr(text, '\n')); text = end + 1) {
		fwrite_unlocked(text, 1, (size_t)(end - text), stdout);
		print_line_break();
	}
	fputs_unlocked(text, stdout);
}

/* Prints the members of `o` in the open object, and frees `o`. Keys need no escapes. */
static void print_members(struct json_object *o)
{
	struct json_object_iter member;

	json_object_object_foreachC(o, member)
	{
		begin_item();
		printf("\"%s\": ", member.key);
		print_value(member.val, PRETTY_FLAGS);
	}
	json_object_put(o);
}

static void begin_document(struct json_object *doc)
{
	begin_item();
	open_container('{');
	print_members(doc);
}

static void end_document(void)
{
	if (stream.is_nested)
		return;
	close_container('}');
	putchar('\n');
	stream.has_items = false;
}

static void print_document(struct json_object *doc)
{
	begin_document(doc);
	end_document();
}

void out_list_begin(struct json_object *doc, const char *key)
{
	begin_document(doc);
	begin_item();
	printf("\"%s\": ", key);
	open_container('[');
}

void out_list_add(struct json_object *row)
{
	begin_item();
	print_value(row, PRETTY_FLAGS);
	json_object_put(row);
}

void out_list_end(void)
{
	close_container(']');
	end_document();
}

void out_nest_begin(bool is_first_row)
{
	stream.is_nested = true;
	stream.has_items = !is_first_row;
}

void out_nest_end(struct json_object *more)
{
	/* A command that has failed may have printed no document. */
	if (stream.depth == LIST_DEPTH)
		begin_document(out_doc());
	print_members(more);
	close_container('}');
}

void out_begin(void)
{
	report = mmap(NULL, sizeof(*report), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
		      -1, 0);
	if (report == MAP_FAILED)
		check_alloc(NULL);
	atexit(out_finish);
}

void out_begin_in_child(void)
{
	if (report)
		out_begin();
}

void out_set_changed(bool has_changed)
{
	if (report)
		report->has_changed = has_changed;
}

void out_note_change(bool has_changed)
{
	if (has_changed)
		out_set_changed(true);
}

bool out_has_changed(void)
{
	return report && report->has_changed;
}

void out_discard_report(void)
{
	report = NULL;
}

void out_finish(void)
{
	if (!report || !tool.json || report->is_printed)
		return;
	report->is_printed = true;
	pending_doc = pending_doc ?: out_doc();
	out_bool(pending_doc, "changed", report->has_changed);
	out_bool(pending_doc, "dry_run", tool.is_dry_run);
	print_document(pending_doc);
	fflush(stdout);
}

void out_print(struct json_object *doc)
{
	if (report && tool.json)
		pending_doc = doc;
	else
		print_document(doc);
}

void out_line(struct json_object *doc)
{
	print_value(doc, JSON_C_TO_STRING_PLAIN);
	putchar('\n');
	json_object_put(doc);
}

void out_end(struct json_object *doc)
{
	if (tool.json)
		out_print(doc);
	else
		json_object_put(doc);
}

static const char *format_byte_size(int64_t value, char *buf, size_t bytes)
{
	static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
	double v = (double)value;
	unsigned u = 0;

	while (v >= 1024 && u < 6) {
		v /= 1024;
		u++;
	}
	snprintf(buf, bytes, v == (double)(int64_t)v ? "%.0f %s" : "%.1f %s", v, units[u]);
	return buf;
}

static const char *format_unix_time(int64_t unix_ms, char *buf, size_t bytes)
{
	time_t t = (time_t)(unix_ms / 1000);
	struct tm tm;

	if (!unix_ms || !gmtime_r(&t, &tm) || !strftime(buf, bytes, "%Y-%m-%d %H:%M:%SZ", &tm))
		return "-";
	return buf;
}

static const char *format_duration_ms(int64_t ms, char *buf, size_t bytes)
{
	if (ms > -10000 && ms < 10000)
		snprintf(buf, bytes, "%" PRId64 " ms", ms);
	else
		snprintf(buf, bytes, "%.1f s", (double)ms / 1000);
	return buf;
}

static const char *format_json_list(struct json_object *v, char *buf, size_t bytes)
{
	size_t i, n = json_object_array_length(v), used = 0;

	buf[0] = 0;
	for (i = 0; i < n && used < bytes; i++)
		used += (size_t)snprintf(
			buf + used, bytes - used, "%s%s", i ? "," : "",
			json_object_get_string(json_object_array_get_idx(v, i)));
	return n ? buf : "-";
}

const char *out_value(struct json_object *v, enum out_style style, char *buf, size_t bytes)
{
	if (!v)
		return "-";
	switch (style) {
	case OUT_MS:
		return format_duration_ms(json_object_get_int64(v), buf, bytes);
	case OUT_MS_AS_SECONDS:
		snprintf(buf, bytes, "%.1f s", (double)json_object_get_int64(v) / 1000);
		return buf;
	case OUT_US:
		if (json_object_get_int64(v) >= 1000000)
			snprintf(buf, bytes, "%.1f s",
				 (double)json_object_get_int64(v) / 1000000);
		else
			snprintf(buf, bytes, "%.3f ms",
				 (double)json_object_get_int64(v) / 1000);
		return buf;
	case OUT_BYTES:
		return format_byte_size(json_object_get_int64(v), buf, bytes);
	case OUT_TIME:
		return format_unix_time(json_object_get_int64(v), buf, bytes);
	case OUT_YESNO:
		return json_object_get_boolean(v) ? "yes" : "no";
	case OUT_LIST:
		return format_json_list(v, buf, bytes);
	case OUT_PLAIN:
		break;
	}
	return json_object_get_string(v);
}

static const char *format_cell(struct json_object *row, const struct out_col *col,
			       char buf[VALUE_BYTES])
{
	const char *text =
		out_value(json_object_object_get(row, col->key), col->style, buf, VALUE_BYTES);

	return col->style == OUT_PLAIN ? rf_get_term(col->key, text, buf, VALUE_BYTES) : text;
}

static void fill_table_line(struct libscols_line *line, struct json_object *row,
			    const struct out_col *cols, size_t n)
{
	char buf[VALUE_BYTES];
	size_t i;

	for (i = 0; i < n; i++)
		scols_line_set_data(line, i, format_cell(row, &cols[i], buf));
}

void out_table_from(struct json_object *(*build_row)(const void *data, size_t i),
		    const void *data, size_t rows, const struct out_col *cols, size_t n)
{
	struct libscols_table *t = check_alloc(scols_new_table());
	size_t i;

	for (i = 0; i < n; i++)
		scols_table_new_column(t, cols[i].title, 0, cols[i].right ? SCOLS_FL_RIGHT : 0);
	for (i = 0; i < rows; i++) {
		struct libscols_line *line = check_alloc(scols_table_new_line(t, NULL));
		struct json_object *row = build_row(data, i);

		fill_table_line(line, row, cols, n);
		json_object_put(row);
	}
	/*
	 * libsmartcols escapes the characters that the locale cannot print. All other code
	 * needs the C locale, so that names are validated and compared alike on all hosts.
	 */
	setlocale(LC_CTYPE, "");
	if (rows)
		scols_print_table(t);
	setlocale(LC_CTYPE, "C");
	scols_unref_table(t);
}

static struct json_object *get_array_row(const void *array, size_t i)
{
	return json_object_get(json_object_array_get_idx(array, i));
}

void out_table(struct json_object *array, const struct out_col *cols, size_t n)
{
	out_table_from(get_array_row, array, json_object_array_length(array), cols, n);
}

void out_pairs(struct json_object *o, const struct out_col *cols, size_t n)
{
	char buf[VALUE_BYTES];
	size_t i, width = 0;

	for (i = 0; i < n; i++)
		if (strlen(cols[i].title) > width)
			width = strlen(cols[i].title);
	for (i = 0; i < n; i++)
		printf("%-*s  %s\n", (int)width, cols[i].title, format_cell(o, &cols[i], buf));
}

bool out_use_color(void)
{
	if (!strcmp(tool.color, "always"))
		return true;
	return !strcmp(tool.color, "auto") && isatty(STDOUT_FILENO) && !getenv("NO_COLOR");
}
