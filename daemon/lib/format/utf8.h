/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sanitizes strings for output. The kernel allows arbitrary bytes in host and file names, but
 * JSON, XML, metrics and the journal require valid UTF-8.
 */
#ifndef RF_DAEMON_LIB_FORMAT_UTF8_H
#define RF_DAEMON_LIB_FORMAT_UTF8_H

#include <stddef.h>

/* Replaces each byte that is not valid UTF-8 with a question mark, in place. Returns `text`. */
char *rf_utf8_sanitize(char *text);

/*
 * Replaces invalid UTF-8 and control characters with question marks, so that the text cannot
 * control a terminal. Returns `text`. The decoders apply this to all names read from quorum
 * disks, so those names are safe to print.
 */
char *rf_utf8_make_printable(char *text);

/* Copies `text` into at least 4 bytes, and marks a cut with "...". Returns `to`. */
char *rf_utf8_abbreviate(char *to, size_t bytes, const char *text);

#endif
