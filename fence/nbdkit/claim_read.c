/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Determines which node owns a volume's epoch. Reads the volume's election records (its claim
 * region) from all quorum disks in parallel and combines the results.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "claim_read.h"

#define DISK_READS_MAX 64u
#define WAIT_MS 3000u
/* After a majority of the disks has responded, the remaining disks get this much time. */
#define MINORITY_WAIT_MS 200u

/*
 * Holds the result of reading one quorum disk. The read covers the volume's election records
 * (claim region) and the heartbeat record (slot) of the node that owns the epoch.
 */
struct disk_result {
	bool done;
	int error;
	enum rf_claim_verdict verdict;
	struct rf_claim_facts facts;
	bool may_have_migrated, is_slot_valid, is_slot_open;
	uint64_t slot_seq;
};

/*
 * Holds one query to all quorum disks. The calling thread and each disk reader thread hold a
 * reference, so the query stays valid for a reader that hangs. The last reference frees it.
 */
struct claim_query {
	struct rf_served_area *served;
	const struct rf_area *area;
	uint32_t volume;
	struct rf_owner owner;
	bool need_open;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	unsigned refs;
	struct disk_result results[RF_DISKS_MAX];
};

struct disk_reader {
	struct claim_query *query;
	unsigned disk;
};

static void check_owner_slot(const struct claim_query *q, const void *record,
			     struct disk_result *c)
{
	const struct rf_disk_slot *s = record;
	uint32_t v = q->volume;

	if (rf_record_check(s, &q->area->super.id, RF_KIND_SLOT, 0, q->owner.node) !=
	    RF_RECORD_OK)
		return;
	c->is_slot_valid = true;
	c->slot_seq = rf_get64(s->h.seq);
	c->is_slot_open = rf_get32(s->state) == RF_SLOT_JOINED &&
			  rf_get64(s->incarnation) == q->owner.incarnation &&
			  (s->gate_open[v / 8] >> v % 8 & 1);
}

static int read_claim_region(const struct claim_query *q, uint32_t d, struct disk_result *c)
{
	const struct rf_area *a = q->area;
	size_t bytes = rf_claim_region_bytes(&a->super.id);
	void *buf = rf_blockdev_alloc(bytes);
	int rc;

	if (!buf)
		return -ENOMEM;
	rc = rf_served_read_records(a, d, buf, bytes, rf_geo_region(&a->super, q->volume));
	if (!rc)
		c->verdict = rf_claim_check(buf, &a->super.id, q->volume, q->owner.epoch,
					    q->owner.node, q->owner.incarnation, &c->facts);
	/*
	 * Two findings suggest that `ringfence change` has moved the cluster to a new quorum
	 * area:
	 * - The volume's election records (the claim region) are marked as frozen.
	 * - All of these records are invalid, possibly because the new area has overwritten
	 *   them.
	 */
	c->may_have_migrated = !rc && c->facts.unreadable &&
			       (rf_region_find_freeze(buf, &a->super.id, q->volume) ||
				c->facts.unreadable > a->super.id.nodes);
	if (!rc && q->need_open && q->owner.node >= 1 && q->owner.node <= a->super.id.nodes &&
	    !rf_area_read(a, d, buf, a->super.sector_bytes,
			  rf_geo_slot(&a->super, q->owner.node)))
		check_owner_slot(q, buf, c);
	free(buf);
	return rc;
}

static void read_disk_result(const struct claim_query *q, uint32_t path, struct disk_result *c)
{
	atomic_uint *reading = &q->served->path[path].reading;

	c->verdict = RF_CLAIM_UNREADABLE;
	c->error = -EBUSY;
	if (atomic_fetch_add(reading, 1) < DISK_READS_MAX) {
		int disk = rf_served_open_path(q->served, path);

		/*
		 * Check the volume number, because after `ringfence change` the new quorum area
		 * may have fewer volumes than the old one.
		 */
		c->error = disk >= 0 && q->volume < q->area->super.volumes
				   ? read_claim_region(q, (uint32_t)disk, c)
				   : -ENODEV;
	}
	atomic_fetch_sub(reading, 1);
}

struct claim_tally {
	unsigned done, superseded, released, owned, other;
	unsigned slots;
	bool slot_open;
};

static struct claim_tally tally_disk_results(const struct claim_query *q)
{
	struct claim_tally t = {0};
	uint64_t newest = 0;
	unsigned i;

	for (i = 0; i < q->area->disks.disks; i++) {
		const struct disk_result *c = &q->results[i];

		if (!c->done)
			continue;
		t.done++;
		/*
		 * A single quorum disk is enough to prove that a newer epoch exists or that the
		 * leader has given up its epoch. No majority is needed for these two results
		 * (claim.h).
		 */
		t.superseded += !c->error && c->verdict == RF_CLAIM_SUPERSEDED;
		t.released += !c->error && c->verdict == RF_CLAIM_RELEASED;
		t.owned += !c->error && c->verdict == RF_CLAIM_OWNED;
		t.other += !c->error && c->verdict == RF_CLAIM_OTHER;
		if (c->error || !c->is_slot_valid)
			continue;
		if (!t.slots || c->slot_seq > newest) {
			newest = c->slot_seq;
			t.slot_open = c->is_slot_open;
		}
		t.slots++;
	}
	return t;
}

static enum rf_claim_result decide_claim(const struct claim_query *q,
					 const struct claim_tally *t)
{
	unsigned majority = rf_area_majority(q->area);

	if (t->superseded)
		return RF_CLAIM_READ_SUPERSEDED;
	if (t->released)
		return RF_CLAIM_READ_RELEASED;
	if (t->owned + t->other < majority)
		return RF_CLAIM_READ_UNREADABLE;
	if (!t->owned)
		return RF_CLAIM_READ_OTHER;
	if (!q->need_open)
		return RF_CLAIM_READ_OWNED;
	if (t->slots < majority)
		return RF_CLAIM_READ_UNREADABLE;
	return t->slot_open ? RF_CLAIM_READ_OWNED : RF_CLAIM_READ_CLOSED;
}

/*
 * Returns true if waiting for more quorum disks cannot change the result. That is the case when
 * all disks have responded, or when the responses so far prove that the node owns the epoch,
 * that a newer epoch exists, or that the leader has given up the epoch.
 */
static bool is_query_final(const struct claim_query *q)
{
	struct claim_tally t = tally_disk_results(q);
	enum rf_claim_result r = decide_claim(q, &t);

	return t.done == q->area->disks.disks || r == RF_CLAIM_READ_OWNED ||
	       r == RF_CLAIM_READ_SUPERSEDED || r == RF_CLAIM_READ_RELEASED;
}

/*
 * Returns true if a majority of the quorum disks has responded. The caller then waits only
 * briefly for the remaining disks.
 *
 * A majority is normally enough. A leader writes its epoch sector and its heartbeat record
 * (slot) to a majority of the disks before it allows writes, and any two majorities overlap.
 * The remaining disks matter only if a delayed write has replaced one of these records with an
 * older version.
 */
static bool has_majority_result(const struct claim_query *q)
{
	struct claim_tally t = tally_disk_results(q);

	return decide_claim(q, &t) != RF_CLAIM_READ_UNREADABLE;
}

static void summarize_query(const struct claim_query *q, struct rf_claim_read *out)
{
	struct claim_tally t = tally_disk_results(q);
	unsigned i;

	memset(out, 0, sizeof(*out));
	out->result = decide_claim(q, &t);
	out->majority = rf_area_majority(q->area);
	for (i = 0; i < q->area->disks.disks; i++) {
		const struct disk_result *c = &q->results[i];
		const struct rf_claim_facts *f = &c->facts;

		if (!c->done || c->error)
			continue;
		out->disks_read++;
		out->may_have_migrated |= c->may_have_migrated;
		out->disks_intact += !f->unreadable;
		if (f->highest_decided > out->highest_decided)
			out->highest_decided = f->highest_decided;
		if (f->highest_instance > out->highest_instance)
			out->highest_instance = f->highest_instance;
		if (f->sector_epoch >= out->sector.epoch) {
			out->sector.epoch = f->sector_epoch;
			out->sector.node = f->sector_owner;
			out->sector.incarnation = f->sector_incarnation;
			out->sector_state = f->sector_state;
		}
	}
}

static void put_claim_query(struct claim_query *q)
{
	bool last;

	pthread_mutex_lock(&q->lock);
	last = --q->refs == 0;
	pthread_mutex_unlock(&q->lock);
	if (!last)
		return;
	pthread_mutex_destroy(&q->lock);
	pthread_cond_destroy(&q->changed);
	free(q);
}

static void store_disk_result(struct claim_query *q, unsigned disk, const struct disk_result *c)
{
	pthread_mutex_lock(&q->lock);
	q->results[disk] = *c;
	q->results[disk].done = true;
	pthread_cond_signal(&q->changed);
	pthread_mutex_unlock(&q->lock);
}

static void *run_disk_reader(void *arg)
{
	struct disk_reader *r = arg;
	struct disk_result c = {0};

	read_disk_result(r->query, r->disk, &c);
	store_disk_result(r->query, r->disk, &c);
	put_claim_query(r->query);
	free(r);
	return NULL;
}

static void start_disk_reader(struct claim_query *q, unsigned disk)
{
	struct disk_reader *r = malloc(sizeof(*r));
	struct disk_result failed = {.error = -EAGAIN, .verdict = RF_CLAIM_UNREADABLE};
	pthread_attr_t attr;
	pthread_t thread;
	int rc = ENOMEM;

	if (r) {
		r->query = q;
		r->disk = disk;
		pthread_mutex_lock(&q->lock);
		q->refs++;
		pthread_mutex_unlock(&q->lock);
		pthread_attr_init(&attr);
		pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
		rc = pthread_create(&thread, &attr, run_disk_reader, r);
		pthread_attr_destroy(&attr);
	}
	if (!rc)
		return;
	store_disk_result(q, disk, &failed);
	if (r)
		put_claim_query(q);
	free(r);
}

static void query_all_disks(struct claim_query *q)
{
	struct timespec until = rf_make_deadline(WAIT_MS);
	bool has_majority = false;
	unsigned i;
	int rc = 0;

	for (i = 0; i < q->area->disks.disks; i++)
		start_disk_reader(q, i);
	pthread_mutex_lock(&q->lock);
	while (!is_query_final(q) && rc != ETIMEDOUT) {
		if (!has_majority && has_majority_result(q)) {
			has_majority = true;
			until = rf_make_deadline(MINORITY_WAIT_MS);
		}
		rc = pthread_cond_timedwait(&q->changed, &q->lock, &until);
	}
	pthread_mutex_unlock(&q->lock);
}

static struct claim_query *create_claim_query(struct rf_served_area *a, uint32_t volume,
					      const struct rf_owner *o, bool need_open)
{
	struct claim_query *q = calloc(1, sizeof(*q));
	pthread_condattr_t attr;

	if (!q)
		return NULL;
	q->served = a;
	q->area = &a->area;
	q->volume = volume;
	q->owner = *o;
	q->need_open = need_open;
	q->refs = 1;
	pthread_mutex_init(&q->lock, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&q->changed, &attr);
	pthread_condattr_destroy(&attr);
	return q;
}

void rf_claim_read(struct rf_served_area *a, uint32_t volume, const struct rf_owner *o,
		   bool need_open, struct rf_claim_read *out)
{
	struct claim_query *q = create_claim_query(a, volume, o, need_open);

	memset(out, 0, sizeof(*out));
	out->result = RF_CLAIM_READ_UNREADABLE;
	out->majority = rf_area_majority(&a->area);
	if (!q)
		return;
	query_all_disks(q);
	pthread_mutex_lock(&q->lock);
	summarize_query(q, out);
	pthread_mutex_unlock(&q->lock);
	put_claim_query(q);
}

void rf_claim_read_facts(struct rf_served_area *a, uint32_t volume, struct rf_claim_read *out)
{
	/*
	 * rf_claim_read() may return as soon as one quorum disk shows a newer epoch than the
	 * one passed in. Pass the highest possible epoch, which no disk can exceed, so that the
	 * call waits for all disks.
	 */
	const struct rf_owner no_owner = {.epoch = UINT64_MAX};

	rf_claim_read(a, volume, &no_owner, false, out);
}
