/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds a string in a buffer of fixed size. */
#ifndef RF_DAEMON_LIB_SYS_TEXT_H
#define RF_DAEMON_LIB_SYS_TEXT_H

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Appends to the string in `text`, and truncates the result to fit into `bytes`. */
__attribute__((format(printf, 3, 4))) static inline void rf_append(char *text, size_t bytes,
								   const char *format, ...)
{
	size_t used = strlen(text);
	va_list ap;

	va_start(ap, format);
	vsnprintf(text + used, bytes - used, format, ap);
	va_end(ap);
}

static inline const char *rf_format_uuid_hex(char text[33], const unsigned char uuid[16])
{
	for (unsigned i = 0; i < 16; i++)
		snprintf(text + 2 * i, 3, "%02x", uuid[i]);
	return text;
}

/* Returns the 32 hex digits of a UUID. The string lasts until the end of the caller's block. */
#define rf_uuid_hex(uuid) rf_format_uuid_hex((char[33]){0}, uuid)

#endif
