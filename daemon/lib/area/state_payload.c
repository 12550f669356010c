/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Encodes and decodes the payload of a committed state, and maintains its list of unfinished
 * work items.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "state_payload.h"
#include "daemon/lib/format/codec_bytes.h"
#include "daemon/lib/format/utf8.h"

uint32_t rf_blob_user_max(uint32_t payload_bytes)
{
	uint32_t capacity = payload_bytes > RF_BLOB_OVERHEAD_BYTES
				    ? payload_bytes - (uint32_t)RF_BLOB_OVERHEAD_BYTES
				    : 0;

	return capacity < RF_BLOB_USER_MAX ? capacity : RF_BLOB_USER_MAX;
}

static bool is_work_id_char(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
	       c == '.' || c == '_' || c == ':' || c == '-';
}

const char *rf_work_validate_id(const char *id, size_t bytes)
{
	const char *end = memchr(id, 0, bytes);

	if (!end)
		return "Invalid work ID: the maximum length is 39 characters";
	if (end == id)
		return "Invalid work ID: the ID is empty";
	for (; id < end; id++)
		if (!is_work_id_char(*id))
			return "Invalid work ID: only letters, digits and . _ : - are allowed";
	return NULL;
}

const char *rf_work_validate_text(const char *text, size_t bytes)
{
	const char *end = memchr(text, 0, bytes);

	if (!end)
		return "Invalid work description: the maximum length is 95 bytes";
	for (; text < end; text++)
		if ((unsigned char)*text < ' ' || *text == 127)
			return "Invalid work description: it must be one line without control "
			       "characters";
	return NULL;
}

static bool decode_work(struct rf_work *w, const struct rf_disk_work *d)
{
	w->epoch = rf_get64(d->epoch);
	w->unix_ns = rf_get64(d->unix_ns);
	w->node = rf_get32(d->node);
	w->attempts = rf_get32(d->times);
	memcpy(w->id, d->id, sizeof(w->id));
	memcpy(w->text, d->text, sizeof(w->text));
	if (rf_work_validate_id(w->id, sizeof(w->id)) ||
	    rf_work_validate_text(w->text, sizeof(w->text)))
		return false;
	rf_utf8_make_printable(w->text);
	return w->attempts && w->epoch;
}

int rf_blob_decode(struct rf_blob *b, const void *payload, size_t len)
{
	const struct rf_disk_blob *d = payload;
	const struct rf_disk_work *item = (const void *)(d + 1);
	uint32_t items;

	memset(b, 0, sizeof(*b));
	if (!len)
		return 0;
	if (len < sizeof(*d) || memcmp(d->magic, RF_BLOB_MAGIC, sizeof(d->magic)) != 0)
		return -EBADMSG;
	if (rf_get16(d->version) != RF_BLOB_VERSION)
		return -EPROTONOSUPPORT;
	items = rf_get16(d->items);
	b->user_bytes = rf_get32(d->user_bytes);
	b->repeated = rf_get64(d->repeated);
	if (items > RF_WORK_MAX || b->user_bytes > RF_BLOB_USER_MAX ||
	    len != sizeof(*d) + items * sizeof(*item) + b->user_bytes)
		return -EBADMSG;
	b->user = (const uint8_t *)(item + items);
	for (; b->work_count < items; b->work_count++) {
		struct rf_work w;

		if (!decode_work(&w, &item[b->work_count]) || rf_work_find(b, w.id))
			return -EBADMSG;
		b->work[b->work_count] = w;
	}
	return 0;
}

size_t rf_blob_encode(void *out, size_t capacity, const struct rf_blob *b)
{
	struct rf_disk_blob *d = out;
	struct rf_disk_work *item = (void *)(d + 1);
	size_t head = sizeof(*d) + b->work_count * sizeof(*item);

	if (b->work_count > RF_WORK_MAX || b->user_bytes > RF_BLOB_USER_MAX ||
	    head + b->user_bytes > capacity)
		return 0;
	memset(out, 0, head);
	memcpy(d->magic, RF_BLOB_MAGIC, sizeof(d->magic));
	d->version = put16(RF_BLOB_VERSION);
	d->items = put16((uint16_t)b->work_count);
	d->user_bytes = put32(b->user_bytes);
	d->repeated = put64(b->repeated);
	for (uint32_t i = 0; i < b->work_count; i++) {
		const struct rf_work *w = &b->work[i];

		item[i].epoch = put64(w->epoch);
		item[i].unix_ns = put64(w->unix_ns);
		item[i].node = put32(w->node);
		item[i].times = put32(w->attempts);
		snprintf((char *)item[i].id, sizeof(item[i].id), "%s", w->id);
		snprintf((char *)item[i].text, sizeof(item[i].text), "%s", w->text);
	}
	if (b->user_bytes)
		memcpy(item + b->work_count, b->user, b->user_bytes);
	return head + b->user_bytes;
}

struct rf_work *rf_work_find(struct rf_blob *b, const char *id)
{
	for (uint32_t i = 0; i < b->work_count; i++)
		if (!strcmp(b->work[i].id, id))
			return &b->work[i];
	return NULL;
}

enum rf_work_begin_result rf_work_begin(struct rf_blob *b, const struct rf_work *work)
{
	struct rf_work *w = rf_work_find(b, work->id);

	if (!w && b->work_count == RF_WORK_MAX)
		return RF_WORK_FULL;
	if (!w) {
		b->work[b->work_count] = *work;
		b->work[b->work_count++].attempts = 1;
		return RF_WORK_NEW;
	}
	if (w->epoch == work->epoch)
		return *work->text && strcmp(work->text, w->text) ? RF_WORK_ID_IN_USE
								  : RF_WORK_ALREADY_BEGUN;
	w->epoch = work->epoch;
	w->unix_ns = work->unix_ns;
	w->node = work->node;
	/*
	 * Stop counting at UINT32_MAX. A wraparound to 0 attempts would make the stored list of
	 * work items invalid.
	 */
	w->attempts += w->attempts < UINT32_MAX;
	if (*work->text)
		memcpy(w->text, work->text, sizeof(w->text));
	b->repeated++;
	return RF_WORK_REPEATED;
}

bool rf_work_end(struct rf_blob *b, const char *id)
{
	struct rf_work *w = rf_work_find(b, id);

	if (!w)
		return false;
	b->work_count--;
	memmove(w, w + 1, (size_t)((char *)&b->work[b->work_count] - (char *)w));
	return true;
}

size_t rf_work_format_lines(const struct rf_blob *b, char *out, size_t bytes)
{
	size_t used = 0;

	*out = 0;
	for (uint32_t i = 0; i < b->work_count; i++) {
		const struct rf_work *w = &b->work[i];
		int n = snprintf(out + used, bytes - used,
				 "%s\t%" PRIu64 "\t%u\t%u\t%" PRIu64 "\t%s\n", w->id, w->epoch,
				 w->node, w->attempts, w->unix_ns / 1000000000u, w->text);

		if (n < 0 || (size_t)n >= bytes - used) {
			out[used] = 0;
			break;
		}
		used += (size_t)n;
	}
	return used;
}
