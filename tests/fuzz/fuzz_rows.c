/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes the parsers for the list of unfinished work on a quorum disk, and for the control
 * socket packets that the command and the library receive. Accepted data must have terminated
 * strings, fit its buffers, and be unchanged after it is written and read again.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "daemon/lib/area/state_payload.h"
#include "daemon/lib/status/entries.h"
#include "fuzz.h"
#include "tools/libringfence/client.h"

#define PAYLOAD_MAX 8192u

static void require(bool x, const char *what)
{
	if (x)
		return;
	fprintf(stderr, "does not hold: %s\n", what);
	abort();
}

#define ENDS(text) require(memchr(text, 0, sizeof(text)), #text " has an end")

/* ---- unfinished work ---- */

/* A frame that fits what follows, or nothing would get past the first check. */
static void write_blob_header(uint8_t *payload, size_t len)
{
	struct rf_disk_blob *d = (void *)payload;
	size_t items = (len - sizeof(*d)) / sizeof(struct rf_disk_work);

	if (items > RF_WORK_MAX)
		items = RF_WORK_MAX;
	memcpy(d->magic, RF_BLOB_MAGIC, sizeof(d->magic));
	d->version = RF_BLOB_VERSION;
	d->items = (uint16_t)items;
	d->user_bytes = (uint32_t)(len - sizeof(*d) - items * sizeof(struct rf_disk_work));
}

static void check_work_lines(const struct rf_blob *b)
{
	char text[RF_WORK_LINES_BYTES];
	size_t n = rf_work_format_lines(b, text, sizeof(text));
	uint32_t ends = 0, tabs = 0;

	require(n == strlen(text), "the length of the lines");
	for (size_t i = 0; i < n; i++) {
		ends += text[i] == '\n';
		tabs += text[i] == '\t';
		require((unsigned char)text[i] >= ' ' || text[i] == '\n' || text[i] == '\t',
			"no control characters");
	}
	require(ends == b->work_count && tabs == 5 * ends, "a line an item, with its fields");
}

static void fuzz_work_list(const uint8_t *data, size_t size, bool framed)
{
	uint8_t *exact = malloc(size ? size : 1); /* exact size: an overrun is seen */
	static uint8_t back[PAYLOAD_MAX];
	struct rf_blob b, again;
	size_t n;

	memcpy(exact, data, size);
	if (framed && size >= sizeof(struct rf_disk_blob))
		write_blob_header(exact, size);
	if (size <= sizeof(back) && rf_blob_decode(&b, exact, size) == 0 && size) {
		check_work_lines(&b);
		n = rf_blob_encode(back, sizeof(back), &b);
		require(n == size && rf_blob_decode(&again, back, n) == 0, "accepted again");
		require(again.work_count == b.work_count &&
				!memcmp(again.user, b.user, b.user_bytes),
			"all of it");
		for (uint32_t i = 0; i < b.work_count; i++)
			require(!strcmp(again.work[i].id, b.work[i].id) &&
					!strcmp(again.work[i].text, b.work[i].text),
				"the same work");
		while (b.work_count)
			require(rf_work_end(&b, b.work[b.work_count / 2].id), "each can end");
	}
	free(exact);
}

/* ---- packets ---- */

static size_t bytes_of(uint16_t kind)
{
	static const size_t bytes[] = {[RF_CTL_DONE] = sizeof(struct rf_ctl_done),
				       [RF_CTL_ROW_VOLUME] = sizeof(struct rf_ctl_lease),
				       [RF_CTL_ROW_WORK] = sizeof(struct rf_ctl_work)};

	return kind < sizeof(bytes) / sizeof(*bytes) ? bytes[kind] : 0;
}

static void check_packet_strings(const union rf_ctl_packet *p)
{
	if (p->h.kind == RF_CTL_DONE)
		ENDS(p->done.text);
	if (p->h.kind == RF_CTL_ROW_VOLUME) {
		ENDS(p->volume.name);
		ENDS(p->volume.driver);
	}
	if (p->h.kind == RF_CTL_ROW_WORK) {
		ENDS(p->work.id);
		ENDS(p->work.text);
	}
}

static void fuzz_status_entries(const uint8_t *data, size_t size)
{
	char *exact = memcpy(malloc(size ? size : 1), data, size);
	struct rf_status_value entry;
	size_t at = 0;

	while (rf_status_read_entry(exact, size, &at, &entry) >= RF_ENTRY_OBJECT)
		require(at <= size && strlen(entry.key) + strlen(entry.text) < at,
			"an entry lies within the packet");
	free(exact);
}

static void fuzz_packet(struct feed *f)
{
	struct rf_ctl_head h = {RF_CTL_MAGIC, RF_CTL_VERSION, feed_u8(f) % 24};
	size_t size = bytes_of(h.kind), most = 2 * sizeof(union rf_ctl_packet);
	uint8_t *sent = malloc(most);
	union rf_ctl_packet *p = malloc(sizeof(*p));
	int end[2], rc;

	if (!size || feed_u8(f) > 200)
		size = 1 + feed_u32(f) % most;
	memset(sent, feed_u8(f), most); /* texts without an end, too */
	feed_bytes(f, sent, f->size - f->at < most ? f->size - f->at : most);
	memcpy(sent, &h, sizeof(h));
	require(!socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, end), "a socket");
	require(send(end[0], sent, size, MSG_NOSIGNAL) == (ssize_t)size, "sent");
	rc = rf_ctl_receive(end[1], p, 0);
	require(rc == 1 || rc == -EPROTO, "a packet, or refused");
	if (rc == 1)
		check_packet_strings(p);
	close(end[0]);
	close(end[1]);
	free(p);
	free(sent);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct feed f = {.data = data, .size = size};
	uint8_t how = feed_u8(&f) % 4;

	if (how < 2)
		fuzz_packet(&f);
	else
		fuzz_work_list(data + f.at, size - f.at, how == 3);
	fuzz_status_entries(data, size);
	return 0;
}
