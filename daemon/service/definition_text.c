/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses and edits the text of a service's file. inih cannot do that, because it drops the
 * comments, which an edit must keep.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "definition_line.h"

struct parser {
	struct rf_service *service;
	unsigned line, section_line, key_line[SERVICE_KEYS_MAX];
	char error[RF_SERVICE_ERROR_BYTES];
};

static int parse_section(struct parser *p, char *header)
{
	char *end = strchr(header, ']'), *name;

	if (!end)
		return rf_syntax_error(p->error,
				       "Invalid section header: the closing ']' is missing.");
	if (end[strcspn(end, "=#")] == '=')
		return rf_syntax_error(p->error, "The setting after the section header is not "
						 "used. Move it to a line of its own.");
	*end = 0;
	header = service_line_trim(header);
	name = header + strcspn(header, BLANKS);
	if (*name)
		*name++ = 0;
	name = service_line_trim(name);
	rf_normalize_unquote(name);
	if (strcasecmp(header, "service") || !*name)
		return rf_syntax_error(p->error, "Invalid section [%s]. Write [service NAME].",
				       header);
	if (p->section_line)
		return rf_syntax_error(p->error, "The file has a second section. Put each "
						 "service into a file of its own.");
	p->section_line = p->line;
	return rf_service_init(p->service, name, p->error);
}

/* Returns true if the text after the semicolon in `KEY = A ; B` would be a valid entry. */
static bool continues_list(const struct service_key *k, const char *comment)
{
	struct rf_service scratch = {0};
	char error[RF_SERVICE_ERROR_BYTES];
	const char *entries = service_line_trim(strndupa(comment, strcspn(comment, ";#")));
	const bool accepts_words =
		k->type == &service_type_name || k->type == &service_type_unit ||
		k->type == &service_type_job || k->type == &service_type_interface;

	if (accepts_words && strpbrk(entries, BLANKS) && !strchr(entries, ','))
		return false;
	return !rf_service_set(&scratch, k->name, entries, error);
}

static int parse_setting(struct parser *p, const struct service_line *l)
{
	const struct service_key *k = service_key_find(l->key, p->error);
	unsigned *earlier;

	if (!p->section_line)
		return rf_syntax_error(p->error,
				       "Key \"%s\" appears before the header [service NAME].",
				       l->key);
	if (!k)
		return -EINVAL;
	earlier = &p->key_line[k - service_keys];
	if (*earlier && !k->capacity)
		return rf_syntax_error(p->error,
				       "Duplicate key %s. It is already set in line %u.",
				       k->name, *earlier);
	*earlier = p->line;
	if (*l->semicolon_comment && k->type == &service_type_command && !l->is_quoted)
		return rf_syntax_error(
			p->error,
			"%s: The text after the semicolon is a comment and does not run. Put "
			"all commands in one pair of quotes, or begin the comment with #.",
			k->name);
	if (k->capacity && continues_list(k, l->semicolon_comment))
		return rf_syntax_error(
			p->error,
			"%s: \"%s\" after the semicolon is a comment and is not used. Separate "
			"entries with commas, or begin the comment with #.",
			k->name, l->semicolon_comment);
	return rf_service_set(p->service, k->name, l->value, p->error);
}

static int parse_line(struct parser *p, const struct service_line *l)
{
	if (memchr(l->raw, 0, l->bytes))
		return rf_syntax_error(
			p->error,
			"The line contains a NUL byte. The file must be a text file.");
	switch (l->kind) {
	case LINE_EMPTY:
		return 0;
	case LINE_SECTION:
		return parse_section(p, l->value);
	case LINE_SETTING:
		return parse_setting(p, l);
	case LINE_TOO_LONG:
		return rf_syntax_error(p->error,
				       "The line is longer than %u bytes. You can split a long "
				       "list by repeating its key.",
				       LINE_BYTES - 1);
	default:
		return rf_syntax_error(
			p->error,
			"Invalid line. Write KEY = VALUE, or begin a comment with #.");
	}
}

static int parse_text(struct parser *p, const char *text, size_t bytes)
{
	const char *end = text + bytes, *why = rf_normalize_check_encoding(text, bytes), *key;
	struct service_line l;

	if (bytes > RF_SERVICE_FILE_BYTES)
		return rf_syntax_error(p->error, "The file is larger than %u bytes.",
				       RF_SERVICE_FILE_BYTES);
	if (why)
		return rf_syntax_error(p->error, "%s", why);
	for (; service_line_read(&l, &text, end); p->line++)
		if (parse_line(p, &l))
			return -EINVAL;
	p->line = p->section_line ?: 1;
	if (!p->section_line)
		return rf_syntax_error(
			p->error, "The file defines no service. Begin it with [service NAME].");
	if (!service_validate(p->service, &key, p->error))
		return 0;
	if (key)
		p->line = p->key_line[service_key_find(key, p->error) - service_keys];
	return -EINVAL;
}

int rf_service_parse(struct rf_service *s, const char *text, size_t bytes, const char *origin,
		     char error[RF_SERVICE_ERROR_BYTES])
{
	struct parser p = {.service = s, .line = 1};

	return parse_text(&p, text, bytes)
		       ? rf_syntax_error(error, "%s:%u: %s", origin, p.line, p.error)
		       : 0;
}

struct edit {
	const struct service_key *key;
	char mode; /* Holds '=', '+' or '-'. */
	char value[SERVICE_VALUE_BYTES];
	struct rf_service given;             /* Holds the parsed value. */
	bool is_present[RF_SERVICE_IDS_MAX]; /* The file has this entry of the value. */
	char first_mount[RF_SERVICE_PATH_BYTES];
	const char *newline;
	FILE *out;
};

static int parse_assignment(struct edit *e, const char *assignment, char *error)
{
	size_t n = strcspn(assignment, "=");

	if (!assignment[n] || !n || n > 100)
		return rf_syntax_error(
			error,
			"Invalid setting \"%s\". Use KEY=VALUE, KEY+=VALUE or KEY-=VALUE.",
			assignment);
	e->mode = strchr("+-", assignment[n - 1]) ? assignment[n - 1] : '=';
	e->key = service_key_find(service_line_trim(strndupa(assignment, n - (e->mode != '='))),
				  error);
	if (!e->key)
		return -EINVAL;
	if (e->mode != '=' && !e->key->capacity)
		return rf_syntax_error(error, "The key %s does not take a list. Use %s=VALUE.",
				       e->key->name, e->key->name);
	assignment += n + 1 + strspn(assignment + n + 1, BLANKS);
	snprintf(e->value, sizeof(e->value), "%s", assignment);
	if (!*assignment && e->mode == '=')
		return 0;
	if (rf_service_set(&e->given, e->key->name, assignment, error))
		return -EINVAL;
	if (!service_value_find_quote(service_line_trim(e->value)))
		return rf_syntax_error(error, "The value of %s cannot be stored in one line.",
				       e->key->name);
	return 0;
}

/* Spells a mount or a bind as the validation of the whole file would. */
static const char *resolve_entry(const struct edit *e, char entry[SERVICE_VALUE_BYTES])
{
	const size_t n = strlen(e->first_mount);

	if (e->key->type == &service_type_mount && !strncmp(entry, "1:", 2))
		return entry + 2;
	if (e->key->type == &service_type_bind && n && !strncmp(entry, e->first_mount, n) &&
	    entry[n] == '/')
		return entry + n + 1;
	return entry;
}

/* Returns true if the value of the edit has this entry, in any spelling, and records that. */
static bool match_entry(struct edit *e, const char *entry)
{
	char error[RF_SERVICE_ERROR_BYTES], present[SERVICE_VALUE_BYTES],
		given[SERVICE_VALUE_BYTES];
	struct rf_service scratch = {0};

	if (rf_service_set(&scratch, e->key->name, entry, error))
		return false;
	service_key_format(e->key, &scratch, 0, present);
	for (unsigned i = 0; i < service_key_count(e->key, &e->given); i++) {
		service_key_format(e->key, &e->given, i, given);
		if (!strcmp(resolve_entry(e, given), resolve_entry(e, present)))
			return e->is_present[i] = true;
	}
	return false;
}

/* Returns the offset of a trailing comment and the blanks before it, or the line's length. */
static size_t find_comment(const struct service_line *l)
{
	struct service_line head;

	for (size_t n = 1; n < l->body_bytes; n++) {
		if (!strchr("#;", l->raw[n]) || !strchr(BLANKS, l->raw[n - 1]))
			continue;
		snprintf(head.buffer, sizeof(head.buffer), "%.*s", (int)n, l->raw);
		service_line_split(&head);
		if (head.kind != LINE_SETTING || strcmp(head.value, l->value))
			continue;
		while (strchr(BLANKS, l->raw[n - 1]))
			n--;
		return n;
	}
	return l->body_bytes;
}

/* Writes a setting with the indentation and comment of `old`. "" leaves only that comment. */
static void write_setting(struct edit *e, const struct service_line *old, const char *value)
{
	const char *quote = service_value_find_quote(value) ?: "", *comment = "";

	if (old) {
		size_t n = find_comment(old);

		comment = strndupa(old->raw + n, old->body_bytes - n);
		if (!*value && !*comment)
			return;
		fprintf(e->out, "%.*s", (int)strspn(old->raw, BLANKS), old->raw);
	}
	if (*value)
		fprintf(e->out, "%s = %s%s%s", e->key->name, quote, value, quote);
	fprintf(e->out, "%s%s", *value ? comment : comment + strspn(comment, BLANKS),
		e->newline);
}

static void copy_line(struct edit *e, const struct service_line *l)
{
	fprintf(e->out, "%.*s%s", (int)l->body_bytes, l->raw, e->newline);
}

static void edit_list_line(struct edit *e, const struct service_line *l)
{
	char entry[SERVICE_VALUE_BYTES], others[2 * LINE_BYTES] = "";
	bool has_match = false;

	for (const char *list = l->value; service_key_next_entry(e->key, &list, entry);)
		if (match_entry(e, entry))
			has_match = true;
		else
			strcat(strcat(others, *others ? ", " : ""), entry);
	if (has_match && e->mode == '-')
		write_setting(e, l, others);
	else
		copy_line(e, l);
}

/* Writes what the existing lines of the key did not take. */
static void write_additions(struct edit *e)
{
	char entry[SERVICE_VALUE_BYTES];

	if (e->mode == '=' && *e->value)
		write_setting(e, NULL, e->value);
	for (unsigned i = 0; e->mode == '+' && i < service_key_count(e->key, &e->given); i++) {
		service_key_format(e->key, &e->given, i, entry);
		if (!e->is_present[i])
			write_setting(e, NULL, entry);
	}
}

static bool has_key(const struct service_line *l, const struct service_key *k)
{
	return l->kind == LINE_SETTING && !strcasecmp(l->key, k->name);
}

static void find_first_mount(struct edit *e, const char *text)
{
	char ignored[RF_SERVICE_ERROR_BYTES];
	struct rf_service scratch = {0};
	struct service_line l;

	for (const char *end = strchr(text, 0);
	     !scratch.mounts && service_line_read(&l, &text, end);)
		if (has_key(&l, service_key_find("mount", ignored)))
			rf_service_set(&scratch, l.key, l.value, ignored);
	strcpy(e->first_mount, scratch.mount->path);
}

static void edit_lines(struct edit *e, const char *text)
{
	const char *end = strchr(text, 0), *last = NULL;
	struct service_line l;

	for (const char *at = text; service_line_read(&l, &at, end);)
		if (has_key(&l, e->key))
			last = l.raw;
	while (service_line_read(&l, &text, end)) {
		if (!has_key(&l, e->key)) {
			copy_line(e, &l);
		} else if (e->mode == '=') {
			write_setting(e, &l, e->value);
			*e->value = 0;
		} else {
			edit_list_line(e, &l);
		}
		if (l.raw == last)
			write_additions(e);
	}
	if (!last)
		write_additions(e);
}

int rf_service_edit(char **text, const char *assignment, char error[RF_SERVICE_ERROR_BYTES])
{
	struct edit e = {.newline = strstr(*text, "\r\n") ? "\r\n" : "\n"};
	char *result, entry[SERVICE_VALUE_BYTES];
	size_t bytes;

	if (parse_assignment(&e, assignment, error))
		return -EINVAL;
	e.out = open_memstream(&result, &bytes);
	if (!e.out)
		abort();
	find_first_mount(&e, *text);
	edit_lines(&e, *text);
	if (fclose(e.out))
		abort();
	free(*text);
	*text = result;
	for (unsigned i = 0; e.mode == '-' && i < service_key_count(e.key, &e.given); i++)
		if (!e.is_present[i]) {
			service_key_format(e.key, &e.given, i, entry);
			rf_syntax_error(error, "The list %s has no entry %s.", e.key->name,
					entry);
			return 1;
		}
	return 0;
}
