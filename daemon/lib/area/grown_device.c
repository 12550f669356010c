/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The area of a device that has grown, see grown_device.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/data_end.h"
#include "daemon/lib/format/former_end.h"
#include "grown_device.h"
#include "ringfence/format.h"

#define LIMIT_MS 10000   /* of a slow device */
#define BAD_READS_MAX 4u /* each may take as long as a time-out of the device */
#define CHUNK_BYTES (1u << 20)
#define PLACES_MAX 16u
#define ROUNDEST 256u

/* mke2fs leaves out a last group, mkfs.xfs a last allocation group that would be too small:
 * less than 16 MiB of the device each. */
#define BEHIND_DATA_BYTES (32u << 20)

const char *rf_former_area_file = "/var/lib/ringfence/places";

struct search {
	int fd;
	uint64_t device_bytes;
	rf_former_area_end *end;
	uint8_t *buffer; /* CHUNK_BYTES */
	void *record;
	uint64_t *at;
	uint64_t last; /* where the last one ends */
	int64_t until_ms;
	unsigned bad;
	int *error;
};

/* What was read, 0 where nothing could be. */
static size_t read_at(struct search *s, size_t bytes, uint64_t at)
{
	ssize_t n = pread(s->fd, s->buffer, bytes, (off_t)at);

	if (n >= 0)
		return (size_t)n;
	*s->error = errno;
	s->bad++;
	return 0;
}

static bool is_over(const struct search *s)
{
	return s->bad >= BAD_READS_MAX || rf_boot_ms() > s->until_ms;
}

static void look(struct search *s, const uint8_t *record, uint64_t at)
{
	uint64_t end = s->end(record, at);

	if (end <= s->last || end > s->device_bytes)
		return;
	s->last = end;
	*s->at = at;
	memcpy(s->record, record, RF_RECORD_BYTES);
}

/* ---- behind the data ---- */

static void behind_data(struct search *s)
{
	uint64_t from, to, at;

	if (read_at(s, RF_DATA_HEAD_BYTES, 0) != RF_DATA_HEAD_BYTES)
		return;
	from = rf_data_end(s->buffer) / RF_STRIDE_MIN * RF_STRIDE_MIN;
	if (!from || from >= s->device_bytes)
		return;
	to = s->device_bytes - from > BEHIND_DATA_BYTES ? from + BEHIND_DATA_BYTES
							: s->device_bytes;
	for (at = from; at < to && !s->last && !is_over(s); at += CHUNK_BYTES) {
		size_t n = read_at(s, to - at < CHUNK_BYTES ? to - at : CHUNK_BYTES, at);

		for (size_t i = 0; i + RF_RECORD_BYTES <= n && !s->last; i += RF_STRIDE_MIN)
			look(s, s->buffer + i, at + i);
	}
}

/* ---- where this host has used one ---- */

static unsigned remembered(uint64_t place[PLACES_MAX])
{
	FILE *f = fopen(rf_former_area_file, "re");
	unsigned n = 0;

	while (f && n < PLACES_MAX && fscanf(f, "%" SCNu64, &place[n]) == 1)
		n++;
	if (f)
		fclose(f);
	return n;
}

/* The newest first; more than PLACES_MAX areas in the end of devices has no host. */
void rf_former_area_note(uint64_t begin_bytes)
{
	uint64_t place[PLACES_MAX];
	unsigned n = remembered(place);
	FILE *f;

	for (unsigned i = 0; i < n; i++)
		if (place[i] == begin_bytes)
			return;
	f = fopen(rf_former_area_file, "we");
	if (!f)
		return; /* the other ways are left */
	fprintf(f, "%" PRIu64 "\n", begin_bytes);
	for (unsigned i = 0; i < n && i < PLACES_MAX - 1; i++)
		fprintf(f, "%" PRIu64 "\n", place[i]);
	fclose(f);
}

static void where_used(struct search *s)
{
	uint64_t place[PLACES_MAX];
	unsigned n = remembered(place);

	for (unsigned i = 0; i < n && !is_over(s); i++)
		if (place[i] < s->device_bytes && !(place[i] % RF_STRIDE_MIN) &&
		    read_at(s, RF_STRIDE_MIN, place[i]) >= RF_RECORD_BYTES)
			look(s, s->buffer, place[i]);
}

/* ---- where devices end ---- */

static void round_ends(struct search *s, unsigned reads)
{
	struct rf_former_end e = {.size_bytes = s->device_bytes};

	for (; reads && !is_over(s) && rf_former_end_next(&e); reads--) {
		const uint64_t from = e.at_bytes - RF_STRIDE_MAX;

		if (e.at_bytes <= s->last || read_at(s, RF_STRIDE_MAX, from) != RF_STRIDE_MAX)
			continue;
		for (uint32_t i = 0; i < RF_STRIDE_MAX; i += RF_STRIDE_MIN)
			look(s, s->buffer + i, from + i);
	}
}

bool rf_former_area(int fd, uint64_t device_bytes, unsigned reads, rf_former_area_end *end,
		    void *record, uint64_t *at, int *error)
{
	struct search s = {.fd = fd,
			   .device_bytes = device_bytes,
			   .end = end,
			   .buffer = aligned_alloc(RF_STRIDE_MIN, CHUNK_BYTES),
			   .record = record,
			   .at = at,
			   .until_ms = rf_boot_ms() + LIMIT_MS,
			   .error = error};

	if (!s.buffer)
		return false;
	behind_data(&s);
	where_used(&s);
	/* one is found: a later one, of whoever did not see it, is where somebody would look */
	round_ends(&s, s.last && reads > ROUNDEST ? ROUNDEST : reads);
	free(s.buffer);
	return s.last != 0;
}
