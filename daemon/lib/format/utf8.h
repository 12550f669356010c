/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Names of hosts and files are bytes to the kernel; JSON, XML, metrics and the journal take
 * text only. Whatever hands one to the other does it through here.
 */
#ifndef RF_DAEMON_LIB_FORMAT_UTF8_H
#define RF_DAEMON_LIB_FORMAT_UTF8_H

/* Each byte that is not part of a character becomes a question mark, in place. Returns text. */
char *rf_utf8_sanitize(char *text);

/*
 * The same for what a terminal would obey instead of showing it: control characters. Names on
 * quorum disks go through here when they are read, so whoever prints one need not think of it.
 */
char *rf_utf8_make_printable(char *text);

#endif
