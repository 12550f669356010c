/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the native protocol of the systemd journal. Each entry is one datagram with one
 * FIELD=VALUE per line.
 *
 * A log line becomes the field MESSAGE, together with PRIORITY and SYSLOG_IDENTIFIER. In
 *
 *   excluded volume=vol0 node=2 epoch=7 ways=aborted took_ms=8.204
 *
 * the event name "excluded" also becomes RINGFENCE_EVENT, and each KEY=VALUE becomes
 * RINGFENCE_KEY. An event that is listed in message_id.def gets a MESSAGE_ID, which `journalctl
 * -x` uses to find its explanation.
 */
#ifndef RF_DAEMON_LIB_LOG_JOURNAL_H
#define RF_DAEMON_LIB_LOG_JOURNAL_H

#include <stddef.h>

#define RF_JOURNAL_SOCKET "/run/systemd/journal/socket"

/* Connect to the journal socket. Returns a descriptor to write(2) entries to, or -errno. */
int rf_journal_open(const char *path);
/* Return the MESSAGE_ID for the event name at the start of `text`, or NULL if it has none. */
const char *rf_journal_message_id(const char *text, size_t len);
/*
 * Format a log line, which must not contain control characters, as a journal entry. MESSAGE
 * comes first, and fields that do not fit are omitted. Returns the length of the entry, which
 * is not NUL-terminated.
 */
size_t rf_journal_format_entry(char *out, size_t bytes, unsigned level, const char *text,
			       size_t len);

#endif
