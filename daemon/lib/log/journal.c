/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Formats log lines as entries for the systemd journal. See journal.h. */
#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "journal.h"

static const struct {
	const char *word, *id;
} message_ids[] = {
#define RF_MESSAGE_ID(word, id) {#word, id},
#include "message_id.def"
#undef RF_MESSAGE_ID
};

int rf_journal_open(const char *path)
{
	struct sockaddr_un to = {.sun_family = AF_UNIX};
	/*
	 * Set a send timeout, so that a synchronous log write cannot block indefinitely if
	 * journald hangs.
	 */
	struct timeval limit = {.tv_sec = 1};
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0), rc = 0;

	if (fd < 0)
		return -errno;
	snprintf(to.sun_path, sizeof(to.sun_path), "%s", path);
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	if (connect(fd, (struct sockaddr *)&to, sizeof(to)) < 0) {
		rc = -errno;
		close(fd);
	}
	return rc ? rc : fd;
}

/*
 * Return the length of the event name at the start of a log line, or 0 if there is none. The
 * name ends at a space, a colon or the end of the line.
 */
static size_t event_name_length(const char *text, size_t len)
{
	size_t n = 0;

	while (n < len && (islower((unsigned char)text[n]) || text[n] == '-'))
		n++;
	return n == len || text[n] == ' ' || text[n] == ':' ? n : 0;
}

const char *rf_journal_message_id(const char *text, size_t len)
{
	size_t n = event_name_length(text, len);

	for (size_t i = 0; i < sizeof(message_ids) / sizeof(message_ids[0]); i++)
		if (n == strlen(message_ids[i].word) && !memcmp(text, message_ids[i].word, n))
			return message_ids[i].id;
	return NULL;
}

struct journal_entry {
	char *out;
	size_t bytes, used;
};

/* Append one field to the journal entry. A field that does not fit completely is omitted. */
__attribute__((format(printf, 2, 3))) static void append_field(struct journal_entry *e,
							       const char *format, ...)
{
	size_t left = e->bytes - e->used;
	va_list ap;
	int n;

	va_start(ap, format);
	n = vsnprintf(e->out + e->used, left, format, ap);
	va_end(ap);
	if (n > 0 && (size_t)n < left)
		e->used += (size_t)n;
}

static size_t key_length(const char *text, size_t len)
{
	size_t n = 0;

	while (n < len && (islower((unsigned char)text[n]) || text[n] == '_'))
		n++;
	return n < len && text[n] == '=' ? n : 0;
}

static void append_key_field(struct journal_entry *e, const char *key, size_t key_len,
			     const char *value, size_t len)
{
	char name[32];

	if (key_len >= sizeof(name))
		return;
	for (size_t i = 0; i < key_len; i++)
		name[i] = (char)toupper((unsigned char)key[i]);
	append_field(e, "RINGFENCE_%.*s=%.*s\n", (int)key_len, name, (int)len, value);
}

/*
 * Append a journal field for each leading KEY=VALUE pair of `text`. Parsing stops at the first
 * token that is not such a pair, or whose value is quoted.
 */
static void append_key_fields(struct journal_entry *e, const char *text, size_t len)
{
	size_t key;

	while ((key = key_length(text, len)) != 0) {
		const char *value = text + key + 1, *end = memchr(value, ' ', len - key - 1);
		size_t n = end ? (size_t)(end - value) : len - key - 1;
		size_t skip = key + 1 + n + (end != NULL);

		if (n && *value == '"')
			return;
		append_key_field(e, text, key, value, n && value[n - 1] == ':' ? n - 1 : n);
		text += skip;
		len -= skip;
	}
}

static void append_event_fields(struct journal_entry *e, const char *text, size_t len)
{
	size_t n = event_name_length(text, len), skip = n < len ? n + 1 : n;
	bool keys = n == len || key_length(text + skip, len - skip);
	const char *id = rf_journal_message_id(text, len);

	if (id)
		append_field(e, "MESSAGE_ID=%s\n", id);
	if (!n || !(id || keys))
		return;
	append_field(e, "RINGFENCE_EVENT=%.*s\n", (int)n, text);
	append_key_fields(e, text + skip, len - skip);
}

size_t rf_journal_format_entry(char *out, size_t bytes, unsigned level, const char *text,
			       size_t len)
{
	struct journal_entry e = {out, bytes, 0};

	append_field(&e, "MESSAGE=%.*s\n", (int)len, text);
	append_field(&e, "PRIORITY=%u\nSYSLOG_IDENTIFIER=%s\n", level,
		     program_invocation_short_name);
	append_event_fields(&e, text, len);
	return e.used;
}
