/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes the request path of the nbdkit plugin, without nbdkit.
 *
 * The quorum area is small and is stored on one or three disks in memory. The input is a script
 * in which nodes write arbitrary records to any position (rf_quorum_write), sectors are
 * corrupted, the claim region is checked, and the epoch lock changes owners. The input can also
 * supply the superblock. Checks that are independent of the plugin's code verify these
 * properties:
 *
 * - No node writes another node's record.
 * - No record is replaced with an older one.
 * - A node is accepted as the owner only if the disks name it.
 * - No epoch is served after a later epoch.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "fence/nbdkit/claim_read.h"
#include "fence/nbdkit/epoch_lock.h"
#include "fence/nbdkit/quorum_export.h"
#include "daemon/lib/format/assert.h"
#include "daemon/lib/format/codec.h"
#include "daemon/lib/format/timing.h"
#include "fuzz.h"

#define NODES 3u
#define VOLUMES 2u
#define STRIDES_MAX 128u
#define ALONE 3u /* the image of the only disk */
#define WRITE_MAX (3 * RF_STRIDE_MIN)

static struct {
	struct feed feed;
	struct rf_super super;
	struct rf_served_area served;
	struct rf_sync durable; /* of any file: the latch only syncs it */
	uint32_t disks;
	int fd[3];
	char path[3][64];
	size_t area_bytes;
	bool asking;
	uint8_t *clean[4]; /* as formatted: three disks of three, one of one */
	bool dirty[3][STRIDES_MAX];
} w;

void rf_assert_failed(const char *what, const char *file, int line)
{
	fprintf(stderr, "does not hold: %s (%s:%d)\n", what, file, line);
	abort();
}

static void require(bool x, const char *what)
{
	if (!x)
		rf_assert_failed(what, "fuzz_plugin", 0);
}

/* ---- an area in memory ---- */

static void init_superblock(struct rf_super *s, uint32_t disks)
{
	memset(s, 0, sizeof(*s));
	memset(s->id.cluster, 0xc1, RF_UUID_BYTES);
	memset(s->id.area, 0xa1, RF_UUID_BYTES);
	s->id.nodes = NODES;
	s->id.stride_bytes = RF_STRIDE_MIN;
	s->sector_bytes = 512;
	s->volumes = VOLUMES;
	s->history = RF_HISTORY_MIN;
	s->state_strides = 2;
	s->disk_count = (uint8_t)disks;
	s->place = RF_PLACE_WHOLE;
	s->quorum = RF_QUORUM_MAJORITY;
	s->voters[0] = 7;
	s->seq = 1;
	snprintf(s->cluster_name, sizeof(s->cluster_name), "fuzz");
	require(rf_timing_profile("fast", &s->timing), "profile");
	s->area_strides = rf_geo_strides(s);
}

static void format_image(uint8_t *to, const struct rf_super *s)
{
	const struct rf_slot slot = {.state = RF_SLOT_FREE};
	const struct rf_mailbox mail = {.order = RF_ORDER_NONE};
	const struct rf_epoch epoch = {.state = RF_EPOCH_NONE};
	const struct rf_ballot ballot = {0};
	const struct rf_state state = {0};
	const struct rf_history history = {0};

	rf_super_encode(to, s, 0);
	rf_super_encode(to + rf_geo_backup_super(s), s, 1);
	for (uint32_t n = 1; n <= NODES; n++) {
		rf_slot_encode(to + rf_geo_slot(s, n), &s->id, n, &slot);
		rf_mailbox_encode(to + rf_geo_mailbox(s, n), &s->id, n, &mail);
	}
	for (uint32_t v = 0; v < VOLUMES; v++) {
		rf_epoch_encode(to + rf_geo_region(s, v), &s->id, v, &epoch);
		for (uint32_t k = 0; k < s->history; k++)
			rf_history_encode(to + rf_geo_history(s, v, k), &s->id, v, k, &history);
		for (uint32_t n = 1; n <= NODES; n++) {
			rf_ballot_encode(to + rf_geo_ballot(s, v, n), &s->id, v, n, &ballot);
			for (uint32_t h = 0; h < 2; h++)
				rf_state_encode(to + rf_geo_state(s, v, n, h), &s->id, v, n, h,
						&state);
		}
	}
}

static void create_disks(void)
{
	init_superblock(&w.super, 1);
	require(w.super.area_strides <= STRIDES_MAX, "area fits");
	w.area_bytes = w.super.area_strides * RF_STRIDE_MIN;
	for (uint32_t i = 0; i < 4; i++) {
		init_superblock(&w.super, i == ALONE ? 1 : 3);
		w.super.disk_index = i % ALONE;
		w.clean[i] = calloc(1, w.area_bytes);
		format_image(w.clean[i], &w.super);
	}
	for (uint32_t i = 0; i < 3; i++) {
		w.fd[i] = memfd_create("disk", MFD_CLOEXEC);
		require(w.fd[i] >= 0, "memory");
		snprintf(w.path[i], sizeof(w.path[i]), "/proc/self/fd/%d", w.fd[i]);
	}
	require(!rf_sync_open(&w.durable, w.fd[0]), "open again");
}

/* The readers of claim_read.c, one after another: the same input does the same. */
int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attr, void *(*run)(void *),
			  void *arg);
int __real_pthread_create(pthread_t *thread, const pthread_attr_t *attr, void *(*run)(void *),
			  void *arg);
int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attr, void *(*run)(void *),
			  void *arg)
{
	if (!w.asking) /* not ours: the fuzzer's own */
		return __real_pthread_create(thread, attr, run, arg);
	if (feed_u8(&w.feed) > 240)
		return EAGAIN;
	memset(thread, 0, sizeof(*thread));
	run(arg);
	return 0;
}

static void write_disk(uint32_t disk, const void *bytes, size_t n, uint64_t at)
{
	for (uint64_t s = at / RF_STRIDE_MIN; s * RF_STRIDE_MIN < at + n; s++)
		w.dirty[disk][s] = true;
	require(pwrite(w.fd[disk], bytes, n, (off_t)at) == (ssize_t)n, "memory is written");
}

static void read_disk(uint32_t disk, void *bytes, size_t n, uint64_t at)
{
	require(pread(w.fd[disk], bytes, n, (off_t)at) == (ssize_t)n, "memory is read");
}

/* As formatted again, where it was written. */
static void restore_disk(uint32_t disk, const uint8_t *clean)
{
	for (uint64_t s = 0; s * RF_STRIDE_MIN < w.area_bytes; s++)
		if (w.dirty[disk][s])
			write_disk(disk, clean + s * RF_STRIDE_MIN, RF_STRIDE_MIN,
				   s * RF_STRIDE_MIN);
	memset(w.dirty[disk], 0, sizeof(w.dirty[disk]));
}

static void open_area(uint32_t disks)
{
	struct rf_config_area paths = {0};
	char err[256] = "";

	if (w.disks != disks)
		memset(w.dirty, 1, sizeof(w.dirty));
	w.disks = disks;
	init_superblock(&w.super, disks);
	for (uint32_t i = 0; i < disks; i++) {
		restore_disk(i, w.clean[disks == 1 ? ALONE : i]);
		require(!rf_area_append_path(&paths, w.path[i], err, sizeof(err)),
			"disk is added");
	}
	require(!rf_served_open(&w.served, &paths, 0, err, sizeof(err)), err);
}

/* ---- records of the fuzzer's making ---- */

static void set_checksum(uint8_t *record)
{
	uint32_t crc = rf_crc32c(record, RF_CRC_OFFSET);

	memcpy(record + RF_CRC_OFFSET, &crc, sizeof(crc));
}

static uint32_t pick_state_code(uint16_t kind, uint8_t how)
{
	switch (kind) {
	case RF_KIND_SLOT:
		return how & 1 ? RF_SLOT_JOINED : RF_SLOT_FREE;
	case RF_KIND_MAILBOX:
		return how & 1 ? RF_ORDER_STOP : RF_ORDER_NONE;
	default:
		return how & 1 ? RF_EPOCH_CLAIMED : RF_EPOCH_RELEASED;
	}
}

static void fill_record(uint8_t *record, const struct rf_area_place *p)
{
	struct rf_disk_slot *slot = (void *)record;
	struct rf_disk_mailbox *mail = (void *)record;
	struct rf_disk_epoch *epoch = (void *)record;
	struct rf_disk_ballot *ballot = (void *)record;
	struct rf_disk_state *state = (void *)record;
	struct rf_disk_history *history = (void *)record;
	uint8_t a = feed_u8(&w.feed), b = feed_u8(&w.feed), c = feed_u8(&w.feed);

	switch (p->kind) {
	case RF_KIND_SLOT:
		slot->state = pick_state_code(p->kind, c);
		slot->incarnation = 1 + a % 3;
		slot->generation = b;
		slot->gate_open[0] = c >> 1;
		break;
	case RF_KIND_MAILBOX:
		mail->order = pick_state_code(p->kind, c);
		mail->from = a % (NODES + 1);
		break;
	case RF_KIND_EPOCH:
		epoch->state = pick_state_code(p->kind, c);
		epoch->owner = a % (NODES + 1);
		epoch->incarnation = 1 + (c >> 1) % 3;
		epoch->epoch = b % 16;
		break;
	case RF_KIND_BALLOT:
		ballot->instance = b % 16;
		ballot->mbal = (uint64_t)(c >> 4) << RF_BALLOT_NODE_BITS | p->index;
		ballot->bal = c & 1 ? ballot->mbal : 0;
		ballot->value_node = a % (NODES + 1);
		ballot->value_incarnation = 1 + (c >> 1) % 3;
		break;
	case RF_KIND_STATE:
		state->epoch = b;
		state->version = c;
		state->length_bytes = a;
		state->payload_crc = rf_crc32c(record + RF_RECORD_BYTES, a);
		break;
	case RF_KIND_HISTORY:
		history->epoch = b * 8u + p->index;
		history->owner = a % (NODES + 1);
		history->incarnation = 1 + c % 3;
		break;
	}
}

static void make_record(uint8_t *record, const struct rf_area_place *p)
{
	struct rf_disk_header *h = (void *)record;
	uint8_t how = feed_u8(&w.feed);

	memset(record, 0, WRITE_MAX);
	fill_record(record, p);
	if (how & 0x80) /* some bytes of its own, before the checksum */
		feed_bytes(&w.feed, record + feed_u32(&w.feed) % 400, 16);
	h->magic = RF_DISK_MAGIC;
	h->version = RF_FORMAT_VERSION;
	h->kind = p->kind;
	memcpy(h->cluster, w.super.id.cluster, RF_UUID_BYTES);
	memcpy(h->area, w.super.id.area, RF_UUID_BYTES);
	h->index = p->index;
	h->volume = p->volume;
	h->part = p->part;
	h->seq = feed_u8(&w.feed);
	if ((how & 7) == 7)
		feed_bytes(&w.feed, record + feed_u8(&w.feed) % 60, 4);
	set_checksum(record);
	if ((how & 0x38) == 0x38)
		record[feed_u32(&w.feed) % RF_RECORD_BYTES] ^= 1;
}

/* ---- writes: whose, and not back ---- */

static bool is_valid_record(const uint8_t *record, const struct rf_area_place *p)
{
	return rf_record_check(record, &w.super.id, p->kind, p->volume, p->index) ==
	       RF_RECORD_OK;
}

static void check_owned_by_writer(const struct rf_area_place *p, const struct rf_conn *c,
				  const uint8_t *new)
{
	const struct rf_disk_epoch *e = (const void *)new;
	const struct rf_disk_history *h = (const void *)new;
	const struct rf_disk_slot *s = (const void *)new;
	const struct rf_disk_mailbox *m = (const void *)new;
	bool mine = p->index == c->node;
	uint64_t incarnation = c->incarnation;

	if (p->kind == RF_KIND_SLOT)
		incarnation = s->incarnation;
	if (p->kind == RF_KIND_EPOCH) {
		mine = e->owner == c->node;
		incarnation = e->incarnation;
	}
	if (p->kind == RF_KIND_HISTORY) {
		mine = h->owner == c->node;
		incarnation = h->incarnation;
	}
	if (p->kind == RF_KIND_MAILBOX)
		mine = !m->from || m->from == c->node;
	require(p->kind != RF_KIND_SUPERBLOCK && p->kind != RF_KIND_VOLUME && p->kind,
		"format's records are nobody's");
	require(mine, "its own record");
	require(!c->incarnation || incarnation == c->incarnation, "of its own life");
}

static void check_no_rollback(const struct rf_area_place *p, const uint8_t *new,
			      const uint8_t *old)
{
	const struct rf_disk_epoch *ne = (const void *)new, *oe = (const void *)old;
	const struct rf_disk_ballot *nb = (const void *)new, *ob = (const void *)old;
	const struct rf_disk_slot *ns = (const void *)new, *os = (const void *)old;
	const struct rf_disk_state *nt = (const void *)new, *ot = (const void *)old;
	const struct rf_disk_history *nh = (const void *)new, *oh = (const void *)old;

	switch (p->kind) {
	case RF_KIND_EPOCH:
		require(ne->epoch >= oe->epoch, "epoch not lower");
		require(ne->epoch > oe->epoch ||
				(ne->owner == oe->owner && ne->incarnation == oe->incarnation &&
				 ne->h.seq >= oe->h.seq),
			"one owner an epoch");
		require(ne->epoch > oe->epoch || oe->state != RF_EPOCH_RELEASED ||
				ne->state == RF_EPOCH_RELEASED,
			"released stays released");
		return;
	case RF_KIND_HISTORY:
		require(nh->epoch >= oh->epoch, "history not lower");
		return;
	case RF_KIND_SLOT:
		require(ns->generation >= os->generation, "generation not lower");
		break;
	case RF_KIND_BALLOT:
		require(nb->instance >= ob->instance, "instance not lower");
		require(nb->instance > ob->instance ||
				(nb->mbal >= ob->mbal && nb->bal >= ob->bal),
			"ballot not lower");
		break;
	case RF_KIND_STATE:
		require(nt->epoch > ot->epoch ||
				(nt->epoch == ot->epoch && nt->version >= ot->version),
			"state not lower");
		break;
	}
	require(ns->h.seq >= os->h.seq, "sequence not lower");
}

/* Where no epoch can be read, the ballots say which are over. */
static void check_not_superseded(uint32_t disk, const struct rf_area_place *p,
				 const uint8_t *new)
{
	const struct rf_disk_epoch *e = (const void *)new;
	uint8_t record[RF_RECORD_BYTES];
	struct rf_ballot b;

	for (uint32_t n = 1; n <= NODES; n++) {
		read_disk(disk, record, sizeof(record), rf_geo_ballot(&w.super, p->volume, n));
		if (rf_ballot_decode(record, &w.super.id, p->volume, n, &b) == RF_RECORD_OK)
			require(b.instance <= e->epoch ||
					(b.instance == e->epoch + 1 && !b.bal),
				"not superseded by a ballot");
	}
}

static void check_write(uint32_t disk, const struct rf_conn *c, uint64_t at, size_t bytes,
			const uint8_t *old, const uint8_t *asked, int rc)
{
	static uint8_t now[WRITE_MAX];
	struct rf_area_place p = rf_served_record_at(&w.super, at);

	if (at + bytes > w.area_bytes) {
		require(rc != 0, "nothing beyond the area");
		return;
	}
	read_disk(disk, now, bytes, at);
	require(!memcmp(now, rc ? old : asked, bytes),
		rc ? "refused, and unchanged" : "written");
	if (rc)
		return;
	require(at == p.base_bytes && bytes <= p.buffer_bytes &&
			bytes % w.super.sector_bytes == 0,
		"one record, whole sectors");
	require(is_valid_record(now, &p), "a good record of its place");
	check_owned_by_writer(&p, c, now);
	if (is_valid_record(old, &p) && ((const struct rf_disk_header *)old)->part == p.part)
		check_no_rollback(&p, now, old);
	else if (p.kind == RF_KIND_EPOCH)
		check_not_superseded(disk, &p, now);
}

static void do_write(void)
{
	static const size_t sizes[] = {512, 4096, 512, 8192, 1024, 0, 513, WRITE_MAX};
	static uint8_t record[WRITE_MAX], old[WRITE_MAX];
	uint32_t disk = feed_u8(&w.feed) % w.disks;
	uint8_t where = feed_u8(&w.feed), who = feed_u8(&w.feed);
	uint64_t at = where % (w.super.area_strides + 1) * RF_STRIDE_MIN;
	size_t bytes = sizes[who >> 5];
	struct rf_conn c = {
		.kind = RF_CONN_QUORUM, .node = 1 + who % NODES, .incarnation = (who >> 3) % 4};
	struct rf_area_place p = rf_served_record_at(&w.super, at);
	enum rf_quorum_verdict verdict;
	int rc;

	make_record(record, &p);
	if ((record[20] & 15) == 15)
		at += feed_u8(&w.feed);
	require(rf_served_open_disk(&w.served, disk), "disk is there");
	if (at + bytes <= w.area_bytes)
		read_disk(disk, old, bytes, at);
	rc = rf_quorum_write(&w.served.area, disk, &c, record, bytes, at, &verdict);
	memset(&w.dirty[disk][at / RF_STRIDE_MIN], 1, 3);
	require((rc == -EPERM) == (verdict != RF_QUORUM_OK), "refused with a verdict");
	check_write(disk, &c, at, bytes, old, record, rc);
}

static void do_corrupt(void)
{
	uint64_t at = feed_u32(&w.feed) % w.area_bytes;
	uint32_t disk = feed_u8(&w.feed) % w.disks;
	uint8_t byte;

	if (at < RF_STRIDE_MIN)
		return; /* read once, at the start */
	read_disk(disk, &byte, 1, at);
	byte ^= 1u << (at % 8);
	write_disk(disk, &byte, 1, at);
}

static void do_read(void)
{
	static uint8_t out[WRITE_MAX], want[WRITE_MAX];
	uint32_t disk = feed_u8(&w.feed) % w.disks;
	size_t bytes = feed_u32(&w.feed) % WRITE_MAX;
	uint64_t at = feed_u32(&w.feed) % (w.area_bytes - bytes);

	read_disk(disk, want, bytes, at);
	require(!rf_quorum_read(&w.served.area, disk, out, bytes, at), "reads");
	require(!memcmp(out, want, bytes), "what stands there");
}

/* ---- who owns an epoch ---- */

/* Does this disk alone say that o owns its epoch, and that nobody does after it? */
static bool disk_shows_owner(uint32_t disk, uint32_t volume, const struct rf_owner *o)
{
	uint8_t record[RF_RECORD_BYTES];
	struct rf_epoch e;
	struct rf_ballot b;

	read_disk(disk, record, sizeof(record), rf_geo_region(&w.super, volume));
	if (rf_epoch_decode(record, &w.super.id, volume, &e) != RF_RECORD_OK ||
	    e.state != RF_EPOCH_CLAIMED || e.epoch != o->epoch || e.owner != o->node ||
	    e.incarnation != o->incarnation)
		return false;
	for (uint32_t n = 1; n <= NODES; n++) {
		read_disk(disk, record, sizeof(record), rf_geo_ballot(&w.super, volume, n));
		if (rf_ballot_decode(record, &w.super.id, volume, n, &b) != RF_RECORD_OK ||
		    b.instance > o->epoch + 1 || (b.instance == o->epoch + 1 && b.bal))
			return false;
	}
	return true;
}

static bool disk_shows_open(uint32_t disk, uint32_t volume, const struct rf_owner *o)
{
	uint8_t record[RF_RECORD_BYTES];
	struct rf_slot s;

	read_disk(disk, record, sizeof(record), rf_geo_slot(&w.super, o->node));
	return rf_slot_decode(record, &w.super.id, o->node, &s) == RF_RECORD_OK &&
	       s.state == RF_SLOT_JOINED && s.incarnation == o->incarnation &&
	       (s.gate_open[volume / 8] >> volume % 8 & 1);
}

static bool check_claim(uint32_t volume, const struct rf_owner *o, bool need_open)
{
	struct rf_claim_read r;
	uint32_t owned = 0, open = 0;

	w.asking = true;
	rf_claim_read(&w.served, volume, o, need_open, &r);
	w.asking = false;
	for (uint32_t i = 0; i < w.disks; i++) {
		owned += disk_shows_owner(i, volume, o);
		open += disk_shows_open(i, volume, o);
	}
	if (r.result != RF_CLAIM_READ_OWNED)
		return false;
	require(owned >= 1, "a disk names the owner");
	require(!need_open || open >= 1, "a slot shows the open gate");
	require(w.disks == 1 || r.disks_read * 2 > w.disks, "a majority was read");
	return true;
}

static void feed_owner(struct rf_owner *o)
{
	uint8_t how = feed_u8(&w.feed);

	o->node = 1 + how % NODES;
	o->incarnation = 1 + (how >> 2) % 3;
	o->epoch = how >> 4;
}

static void do_claim(void)
{
	struct rf_owner o;
	uint8_t how = feed_u8(&w.feed);

	feed_owner(&o);
	check_claim(how & 1, &o, how & 2);
}

/* ---- the latch ---- */

static void check_epoch_lock(struct rf_epoch_lock *l, const struct rf_epoch_lock_view *before)
{
	struct rf_epoch_lock_view now = rf_epoch_lock_get_view(l);
	bool same = rf_owner_equal(&now.owner, &before->owner);

	require(now.owner.epoch >= before->owner.epoch, "epochs only grow");
	require(now.owner.epoch > before->owner.epoch || before->state == RF_EPOCH_LOCK_IDLE ||
			same,
		"one owner an epoch");
	require(!same || before->state != RF_EPOCH_LOCK_ENDED ||
			now.state == RF_EPOCH_LOCK_ENDED,
		"an end is for ever");
}

static void do_epoch_lock(void)
{
	struct rf_epoch_lock l;
	struct rf_epoch_lock_view first = {.state = RF_EPOCH_LOCK_IDLE, .owner = {.epoch = 1}},
				  before;
	uint32_t steps = feed_u8(&w.feed) % 16;

	require(!rf_epoch_lock_init(&l), "latch");
	atomic_store(&w.durable.error, 0);
	rf_epoch_lock_set(&l, &first);
	while (steps--) {
		struct rf_owner o;
		uint8_t how = feed_u8(&w.feed);
		enum rf_epoch_lock_verdict v;
		int error = 0;

		feed_owner(&o);
		before = rf_epoch_lock_get_view(&l);
		if (how & 1) {
			bool in = rf_epoch_lock_enter(&l, &o);

			require(in == (before.state == RF_EPOCH_LOCK_SERVING &&
				       rf_owner_equal(&o, &before.owner)),
				"only who is served gets in");
			if (in)
				rf_epoch_lock_leave(&l);
			continue;
		}
		if (how & 0x80) /* as after a sync that failed: for good */
			rf_sync_set_error(&w.durable, -EIO);
		v = rf_epoch_lock_switch(&l, &o,
					 how & 2 ? RF_EPOCH_LOCK_SERVING : RF_EPOCH_LOCK_ENDED,
					 &w.durable, &error);
		check_epoch_lock(&l, &before);
		require(!rf_sync_get_error(&w.durable) ||
				l.view.state != RF_EPOCH_LOCK_SERVING ||
				rf_owner_equal(&l.view.owner, &before.owner),
			"nobody is let in after lost writes");
		require(v != RF_EPOCH_LOCK_NEWER, "a change is done or refused");
		if (v == RF_EPOCH_LOCK_SAME && !error && how & 2)
			require(rf_owner_equal(&l.view.owner, &o), "it is served");
	}
}

/* ---- superblocks of any content ---- */

static void fuzz_superblock(void)
{
	uint8_t record[RF_STRIDE_MIN];
	const struct rf_area_options options = {.flags = RF_AREA_ANY_ACCESS};
	struct rf_config_area paths = {0};
	struct rf_area a;
	char err[256] = "";
	uint32_t patches = 1 + feed_u8(&w.feed) % 4;

	if (w.disks != 1)
		open_area(1);
	rf_area_close(&w.served.area);
	memcpy(record, w.clean[ALONE], sizeof(record));
	while (patches--) {
		uint32_t at = feed_u32(&w.feed) % (RF_CRC_OFFSET - 8);

		feed_bytes(&w.feed, record + at, 1 + feed_u8(&w.feed) % 8);
	}
	set_checksum(record);
	write_disk(0, record, sizeof(record), 0);
	write_disk(0, "x", 1, rf_geo_backup_super(&w.super)); /* the copy is no help */
	require(!rf_area_append_path(&paths, w.path[0], err, sizeof(err)), "disk is added");
	if (rf_area_open(&a, &paths, &options, err, sizeof(err))) {
		require(err[0], "a refusal says why");
	} else {
		require(rf_area_bytes(&a) <= w.area_bytes, "it lies on its device");
		require(a.super.id.nodes >= 1 && a.super.id.nodes <= RF_NODES_MAX, "nodes");
		for (uint64_t s = 0; s < a.super.area_strides; s++) {
			struct rf_area_place p =
				rf_served_record_at(&a.super, s * a.super.id.stride_bytes);

			require(p.kind >= 1 && p.kind <= RF_KIND_LAST,
				"a place for each stride");
			require(p.base_bytes + p.buffer_bytes <= rf_area_bytes(&a), "inside");
		}
	}
	rf_area_close(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static void (*const todo[8])(void) = {
		do_write,   do_write, do_write, do_write,
		do_corrupt, do_claim, do_read,  do_epoch_lock,
	};
	uint8_t how;

	if (!w.clean[0])
		create_disks();
	w.feed = (struct feed){.data = data, .size = size};
	how = feed_u8(&w.feed);
	if ((how & 7) == 7) {
		fuzz_superblock();
		return 0;
	}
	open_area(how & 0x40 ? 3 : 1);
	while (!feed_end(&w.feed))
		todo[feed_u8(&w.feed) & 7]();
	rf_area_close(&w.served.area);
	return 0;
}
