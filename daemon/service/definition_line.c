/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements definition_line.h. */
#include <stdio.h>
#include <string.h>

#include "definition_line.h"

char *service_line_trim(char *text)
{
	size_t n = strlen(text += strspn(text, BLANKS));

	while (n && strchr(BLANKS, text[n - 1]))
		text[--n] = 0;
	return text;
}

void service_line_split(struct service_line *l)
{
	char *text;
	size_t n;

	rf_normalize_line(l->buffer, l->semicolon_comment);
	rf_normalize_unescape(l->buffer);
	text = service_line_trim(l->buffer);
	n = strcspn(text, "=:");
	if (!*text || *text == '#' || *text == ';') {
		l->kind = LINE_EMPTY;
	} else if (*text == '[') {
		l->kind = LINE_SECTION;
		l->value = text + 1;
	} else if (text[n] && n) {
		l->kind = LINE_SETTING;
		text[n] = 0;
		l->key = service_line_trim(text);
		l->value = service_line_trim(text + n + 1);
		n = strlen(l->value);
		rf_normalize_unquote(l->value);
		l->is_quoted = strlen(l->value) < n;
	} else {
		l->kind = LINE_INVALID;
	}
}

bool service_line_read(struct service_line *l, const char **text, const char *end)
{
	const char *newline = memchr(*text, '\n', (size_t)(end - *text));

	l->raw = *text;
	*text = newline ? newline + 1 : end;
	l->bytes = (size_t)(*text - l->raw);
	l->body_bytes = l->bytes;
	while (l->body_bytes && strchr("\r\n", l->raw[l->body_bytes - 1]))
		l->body_bytes--;
	snprintf(l->buffer, sizeof(l->buffer), "%.*s", (int)l->body_bytes, l->raw);
	service_line_split(l);
	if (l->body_bytes >= sizeof(l->buffer) && l->kind != LINE_EMPTY)
		l->kind = LINE_TOO_LONG;
	return l->bytes;
}

const char *service_value_find_quote(const char *value)
{
	static const char *const quotes[] = {"", "\"", "'"};
	struct service_line l;

	if (strpbrk(value, "\r\n"))
		return NULL;
	for (size_t i = 0; i < sizeof(quotes) / sizeof(*quotes); i++) {
		snprintf(l.buffer, sizeof(l.buffer), "key = %s%s%s", quotes[i], value,
			 quotes[i]);
		service_line_split(&l);
		if (l.kind == LINE_SETTING && !strcmp(l.value, value))
			return quotes[i];
	}
	return NULL;
}
