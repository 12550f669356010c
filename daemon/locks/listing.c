/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists the holders of a pool's locks for a client, without blocking the event loop.
 *
 * A listing first reads the claim region of each host lease, which shows the fenced epochs, and
 * then the lock records bucket by bucket. One listing runs at a time and has one read per disk
 * in flight, so that clients cannot delay the heartbeats.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/area/records.h"
#include "daemon/lib/format/timing.h"
#include "service.h"

#define READ_TIMEOUT_NS (5000 * RF_MS_NS)

struct listed_host {
	uint64_t fenced_below;
	uint32_t copies; /* Number of disks with a valid record of the current bucket. */
	uint8_t newest[RF_LOCK_RECORD_BYTES];
};

struct rf_lock_listing {
	struct rf_locks *locks;
	const struct rf_super *super;
	struct rf_ctl_lock_arg query[RF_CONTROL_CLIENTS_MAX];
	bool is_waiting[RF_CONTROL_CLIENTS_MAX];
	uint32_t client; /* The client that is being served, or else the previous one. */
	bool is_serving;
	uint32_t node; /* The node whose claim region is being read; 0 = `bucket` is being read.
			*/
	uint32_t bucket, rows, retries; /* A record can be torn by a concurrent write. */
	/* Bitmaps of the disks with an awaited read, a failed read, and a read in the kernel.
	 */
	uint32_t awaited, failed, busy;
	struct listed_host host[];
};

static void advance_listing(struct rf_lock_listing *s);

struct rf_lock_listing *rf_listing_create(struct rf_locks *l)
{
	const struct rf_super *super = &l->area->area.super;
	struct rf_lock_listing *s = calloc(1, sizeof(*s) + super->id.nodes * sizeof(*s->host));

	if (s) {
		s->locks = l;
		s->super = super;
	}
	return s;
}

static void finish_listing(struct rf_lock_listing *s, int error, uint32_t cursor,
			   const struct rf_ctl_holder *holder)
{
	rf_locks_send_result(s->locks, s->client, error, cursor, holder);
	s->is_serving = false;
}

/* Find the fenced epochs (rule LOCK_FENCED). An unreadable ballot proves nothing. */
static void merge_claim_region(struct rf_lock_listing *s, const uint8_t *data)
{
	struct listed_host *h = &s->host[s->node - 1];
	struct rf_ballot ballot;

	for (uint32_t node = 1; node <= s->super->id.nodes; node++)
		if (rf_ballot_decode(data + (size_t)node * s->super->id.stride_bytes,
				     &s->super->id, rf_host_lease_of(s->node), node,
				     &ballot) == RF_RECORD_OK &&
		    ballot.opened_epoch > h->fenced_below)
			h->fenced_below = ballot.opened_epoch;
}

static void merge_lock_records(struct rf_lock_listing *s, const uint8_t *data)
{
	for (uint32_t i = 0; i < s->super->id.nodes; i++) {
		const uint8_t *record = data + (size_t)i * s->super->id.stride_bytes;
		struct listed_host *h = &s->host[i];

		if (rf_lock_record_check(record, &s->super->id, s->bucket, i + 1) !=
		    RF_RECORD_OK)
			continue;
		if (!h->copies++ || rf_lock_head_is_newer(rf_lock_record_head(record),
							  rf_lock_record_head(h->newest)))
			memcpy(h->newest, record, rf_lock_record_head(record).bytes);
	}
}

static void send_host_locks(struct rf_lock_listing *s, uint32_t node)
{
	const struct listed_host *h = &s->host[node - 1];
	const uint64_t epoch = rf_lock_record_head(h->newest).epoch;
	struct rf_lock_entry entry;
	uint32_t cursor = 0;

	while (epoch >= h->fenced_below && rf_lock_record_next(h->newest, &cursor, &entry)) {
		struct rf_ctl_holder row;

		if (!rf_locks_is_queried(&s->query[s->client], entry.name))
			continue;
		/* A host uses a lock before its record shows the grant (rule LOCK_WANTED). */
		row = rf_locks_describe_host(s->locks, node, entry.name, entry.wanted);
		row.flags = entry.wanted != entry.held ? RF_CTL_LOCK_WAIT : 0;
		row.epoch = epoch;
		rf_control_send_row(s->locks->area->daemon->control, s->client, &row,
				    sizeof(row));
		s->rows++;
	}
}

static void send_bucket(struct rf_lock_listing *s)
{
	for (uint32_t node = 1; node <= s->super->id.nodes; node++)
		if (s->host[node - 1].copies <= s->super->disk_count / 2) {
			struct rf_ctl_holder h =
				rf_locks_describe_host(s->locks, node, "", RF_MODE_NONE);

			if (++s->retries == RECORD_LOCK_READS)
				finish_listing(s, EBADMSG, 0, &h);
			return;
		}
	s->retries = 0;
	for (uint32_t node = 1; node <= s->super->id.nodes; node++)
		send_host_locks(s, node);
	if (++s->bucket == s->super->lock_buckets || *s->query[s->client].name)
		finish_listing(s, 0, 0, NULL);
	else if (s->rows >= RF_LISTING_PAGE_ROWS)
		finish_listing(s, 0, s->bucket, NULL);
}

static void on_listing_read(void *area, uint32_t op, uint32_t disk, int status, bool wrote,
			    const uint8_t *data, size_t len, bool late)
{
	struct rf_lock_listing *s = ((struct area_state *)area)->locks->listing;

	(void)op;
	(void)wrote;
	(void)len;
	if (status != -ETIME || late)
		s->busy &= ~(1u << disk);
	if (late)
		return;
	s->awaited &= ~(1u << disk);
	if (status)
		s->failed |= 1u << disk;
	else if (s->node)
		merge_claim_region(s, data);
	else
		merge_lock_records(s, data);
	if (!s->awaited && s->is_serving) {
		if (2 * (uint32_t)__builtin_popcount(s->failed) >= s->super->disk_count)
			finish_listing(s, EIO, 0, NULL);
		else if (s->node)
			s->node--;
		else
			send_bucket(s);
	}
	advance_listing(s);
}

static void submit_listing_reads(struct rf_lock_listing *s)
{
	struct rf_disk_request r = {.done = on_listing_read,
				    .read_offset = rf_geo_locks(s->super, s->bucket, 1),
				    .read_len = s->super->id.nodes * s->super->id.stride_bytes,
				    .deadline_ns = rf_loop_clock_ns() + READ_TIMEOUT_NS};

	while (s->node && !rf_locks_get_lease(s->locks, s->node).epoch)
		s->node--;
	if (s->node) {
		r.read_offset = rf_geo_region(s->super, rf_host_lease_of(s->node));
		r.read_len = (uint32_t)rf_geo_region_bytes(s->super);
	}
	for (uint32_t i = 0; i < s->super->id.nodes; i++)
		s->host[i].copies = 0;
	for (r.disk = 0; r.disk < s->super->disk_count; r.disk++)
		if (s->failed & 1u << r.disk || rf_disks_submit(s->locks->area->disks, &r) != 0)
			s->failed |= 1u << r.disk;
		else
			s->awaited |= 1u << r.disk;
	s->busy |= s->awaited;
}

/* Select the next client in round-robin order. Returns false if no client waits. */
static bool begin_listing(struct rf_lock_listing *s)
{
	for (uint32_t i = 1; i <= RF_CONTROL_CLIENTS_MAX; i++) {
		const uint32_t client = (s->client + i) % RF_CONTROL_CLIENTS_MAX;
		const struct rf_ctl_lock_arg *q = &s->query[client];

		if (!s->is_waiting[client])
			continue;
		s->is_waiting[client] = false;
		s->client = client;
		s->is_serving = true;
		s->node = s->super->id.nodes;
		s->bucket = *q->name ? rf_lock_bucket(s->super, q->name) : q->cursor;
		s->rows = s->retries = 0;
		s->failed = s->busy;
		return true;
	}
	return false;
}

static void advance_listing(struct rf_lock_listing *s)
{
	while (!s->awaited && (s->is_serving || begin_listing(s))) {
		submit_listing_reads(s);
		if (!s->awaited)
			finish_listing(s, EIO, 0, NULL);
	}
}

void rf_listing_request(struct rf_lock_listing *s, uint32_t client,
			const struct rf_ctl_lock_arg *query)
{
	if (query->cursor >= s->super->lock_buckets) {
		rf_locks_send_result(s->locks, client, 0, 0, NULL);
	} else {
		s->query[client] = *query;
		s->is_waiting[client] = true;
		advance_listing(s);
	}
}

void rf_listing_drop_client(struct rf_lock_listing *s, uint32_t client)
{
	s->is_waiting[client] = false;
	if (s->client == client)
		s->is_serving = false;
}
