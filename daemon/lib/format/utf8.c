/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts arbitrary bytes to valid and printable UTF-8. See utf8.h. */
#include <stddef.h>
#include <stdint.h>

#include <string.h>

#include "utf8.h"

/*
 * Returns the length of the UTF-8 character at `p`, or 0 if it is invalid. Overlong forms,
 * surrogates and values above U+10FFFF are invalid (RFC 3629, section 4).
 */
static size_t get_utf8_char_length(const uint8_t *p)
{
	static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
	size_t n = *p < 0x80 ? 1 : *p < 0xc0 ? 0 : *p < 0xe0 ? 2 : *p < 0xf0 ? 3 : 4;
	uint32_t code = n < 2 ? *p : *p & (0x7fu >> n);

	for (size_t i = 1; i < n; i++) {
		if ((p[i] & 0xc0) != 0x80) /* This test also detects the terminating NUL. */
			return 0;
		code = code << 6 | (p[i] & 0x3f);
	}
	return code < least[n] || code > 0x10ffff || (code >= 0xd800 && code < 0xe000) ? 0 : n;
}

char *rf_utf8_sanitize(char *text)
{
	for (uint8_t *p = (uint8_t *)text; *p;) {
		size_t n = get_utf8_char_length(p);

		if (!n)
			*p = '?';
		p += n ? n : 1;
	}
	return text;
}

char *rf_utf8_make_printable(char *text)
{
	for (uint8_t *p = (uint8_t *)rf_utf8_sanitize(text); *p; p++) {
		/* U+0080 to U+009F are control characters (ECMA-48, section 5.3). */
		if (*p == 0xc2 && p[1] < 0xa0)
			p[0] = p[1] = '?';
		else if (*p < 0x20 || *p == 0x7f)
			*p = '?';
	}
	return text;
}

char *rf_utf8_abbreviate(char *to, size_t bytes, const char *text)
{
	size_t n = 0;

	while (n < bytes - 1 && text[n])
		n++;
	memcpy(to, text, n);
	to[n] = 0;
	if (!text[n])
		return to;
	for (n -= 3; n && ((unsigned char)text[n] & 0xc0) == 0x80;)
		n--;
	memcpy(to + n, "...", 4);
	return to;
}
