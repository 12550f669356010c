/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Normalizes configuration lines that were written by other editors or on other systems.
 * Ambiguous input is left unchanged, so that the value parser rejects it.
 */
#include <stdio.h>
#include <string.h>

#include "parse.h"

/*
 * inih treats a semicolon after a space as a comment, even inside quotes. This character
 * replaces such semicolons while inih parses the line.
 */
#define ESCAPED_SEMICOLON '\x01'

static const struct {
	const char *utf8, *ascii;
} unicode_replacements[] = {
	{"\xc2\xa0", " "},      /* U+00A0, the no-break space */
	{"\xe2\x80\xaf", " "},  /* U+202F, the narrow no-break space */
	{"\xe2\x80\x8b", ""},   /* U+200B, the zero-width space */
	{"\xef\xbb\xbf", ""},   /* U+FEFF, the byte order mark */
	{"\xe2\x80\x9c", "\""}, /* typographic quotes */
	{"\xe2\x80\x9d", "\""}, {"\xe2\x80\x9e", "\""},
	{"\xe2\x80\x98", "'"},  {"\xe2\x80\x99", "'"},
};

const char *rf_normalize_check_encoding(const char *text, size_t len)
{
	if (len >= 2 && (!memcmp(text, "\xff\xfe", 2) || !memcmp(text, "\xfe\xff", 2)))
		return "The file is encoded in UTF-16. Save it as UTF-8.";
	if (memchr(text, '\r', len) && !memchr(text, '\n', len))
		return "The file uses carriage returns as line endings. Save it with Unix line "
		       "endings.";
	return NULL;
}

static void replace_unicode(char *line)
{
	char *begin = line, *to = line;

	while (*line) {
		size_t i = 0, n = sizeof(unicode_replacements) / sizeof(*unicode_replacements);

		while (i < n && strncmp(line, unicode_replacements[i].utf8,
					strlen(unicode_replacements[i].utf8)) != 0)
			i++;
		if (i == n) {
			*to++ = *line++;
			continue;
		}
		line += strlen(unicode_replacements[i].utf8);
		if (*unicode_replacements[i].ascii)
			*to++ = *unicode_replacements[i].ascii;
	}
	while (to > begin && to[-1] == '\r')
		to--;
	*to = 0;
}

/*
 * Returns the start of a trailing comment, or NULL. A quote character without a closing partner
 * is treated as ordinary text.
 */
static char *find_comment(char *line)
{
	char quote = 0;

	for (char *c = line; *c; c++) {
		if (quote)
			quote = *c == quote ? 0 : quote;
		else if ((*c == '"' || *c == '\'') && strchr(c + 1, *c))
			quote = *c;
		else if ((*c == ';' || *c == '#') && c > line &&
			 (c[-1] == ' ' || c[-1] == '\t'))
			return c;
	}
	return NULL;
}

void rf_normalize_line(char *line, char semicolon_comment[RF_CONFIG_VALUE_BYTES])
{
	char *cut;

	replace_unicode(line);
	cut = find_comment(line);
	snprintf(semicolon_comment, RF_CONFIG_VALUE_BYTES, "%s",
		 cut && *cut == ';' ? cut + strspn(cut, "; \t") : "");
	if (cut)
		*cut = 0;
	/*
	 * Escape the remaining semicolons in the configuration line, so that the INI parser
	 * does not treat them as the start of a comment. A semicolon in the first column is not
	 * escaped, because that line really is a comment.
	 */
	for (char *c = line + (*line != 0); *c; c++)
		if (*c == ';')
			*c = ESCAPED_SEMICOLON;
}

void rf_normalize_unescape(char *value)
{
	for (char *c = value; *c; c++)
		if (*c == ESCAPED_SEMICOLON)
			*c = ';';
}

void rf_normalize_unquote(char *value)
{
	size_t n = strlen(value);

	if (n >= 2 && (*value == '"' || *value == '\'') && value[n - 1] == *value &&
	    !memchr(value + 1, *value, n - 2)) {
		memmove(value, value + 1, n - 2);
		value[n - 2] = 0;
	}
}
