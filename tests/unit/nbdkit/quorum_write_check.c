/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the validation of quorum writes and the map of the area with many random records
 * (quorum.h, daemon/lib/area/open.h). An independent check verifies that each accepted record
 * belongs to the connection's node and does not replace newer data.
 */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <setjmp.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fence/nbdkit/quorum_export.h"
#include "daemon/lib/format/codec.h"
#include "daemon/lib/format/timing.h"

#define ROUNDS 300000u

void rf_assert_failed(const char *what, const char *file, int line);

void rf_assert_failed(const char *what, const char *file, int line)
{
	fprintf(stderr, "%s:%d: %s\n", file, line, what);
	abort();
}

static struct rf_area area;
static struct rf_super super;
static uint64_t seed;

static uint32_t random_below(uint32_t n)
{
	seed = seed * 6364136223846793005ull + 1442695040888963407ull;
	return (uint32_t)(seed >> 33) % n;
}

static int setup(void **state)
{
	const char *given = getenv("RF_SEED");

	(void)state;
	seed = given ? strtoull(given, NULL, 0) : 20261129;
	print_message("# seed %llu\n", (unsigned long long)seed);
	memset(area.super.id.cluster, 1, RF_UUID_BYTES);
	memset(area.super.id.area, 2, RF_UUID_BYTES);
	area.super.id.nodes = 3;
	area.super.id.stride_bytes = 4096;
	area.super.sector_bytes = 512;
	area.super.volumes = 2;
	area.super.history = 8;
	area.super.state_strides = 2;
	area.super.disk_count = 1;
	area.super.area_strides = rf_geo_strides(&area.super);
	super = area.super;
	return 0;
}

/* The plugin's map, read backwards, against the daemon's. */
static void test_area_map_matches_geometry(void **state)
{
	uint64_t s;

	(void)state;
	for (s = 0; s < area.super.area_strides; s++) {
		struct rf_area_place p =
			rf_served_record_at(&area.super, s * 4096 + random_below(4096));
		uint64_t want = 0;

		switch (p.kind) {
		case RF_KIND_SUPERBLOCK:
			want = s ? rf_geo_backup_super(&super) : 0;
			break;
		case RF_KIND_SLOT:
			want = rf_geo_slot(&super, p.index);
			break;
		case RF_KIND_MAILBOX:
			want = rf_geo_mailbox(&super, p.index);
			break;
		case RF_KIND_VOLUME:
			want = rf_geo_volume(&super, p.volume);
			break;
		case RF_KIND_EPOCH:
			want = rf_geo_region(&super, p.volume);
			break;
		case RF_KIND_BALLOT:
			want = rf_geo_ballot(&super, p.volume, p.index);
			break;
		case RF_KIND_HISTORY:
			want = rf_geo_history(&super, p.volume, p.index);
			break;
		case RF_KIND_STATE:
			want = rf_geo_state(&super, p.volume, p.index, p.part);
			assert_true(s * 4096 >= want && s * 4096 < want + 2 * 4096);
			break;
		default:
			fail_msg("stride %llu has no place", (unsigned long long)s);
		}
		assert_int_equal(p.base_bytes, want);
	}
	assert_int_equal(rf_served_record_at(&area.super, area.super.area_strides * 4096).kind,
			 0);
	assert_int_equal(rf_served_record_at(&area.super, UINT64_MAX).kind, 0);
}

/* A record with a right checksum and small numbers, mostly in its place. */
static void make_random_record(uint8_t *record, const struct rf_area_place *p)
{
	struct rf_disk_header *h = (void *)record;
	uint32_t i, crc;

	memset(record, 0, 8192);
	for (i = sizeof(*h); i < 160; i += 4)
		record[i] = (uint8_t)random_below(4);
	h->magic = RF_DISK_MAGIC;
	h->version = RF_FORMAT_VERSION;
	h->kind = (__le16)(random_below(30) ? p->kind : random_below(10));
	memcpy(h->cluster, area.super.id.cluster, RF_UUID_BYTES);
	memcpy(h->area, area.super.id.area, RF_UUID_BYTES);
	h->index = random_below(30) ? p->index : random_below(5);
	h->volume = random_below(30) ? p->volume : random_below(3);
	h->part = p->part;
	h->seq = random_below(4);
	if (p->kind == RF_KIND_EPOCH)
		((struct rf_disk_epoch *)h)->state =
			random_below(2) ? RF_EPOCH_CLAIMED : RF_EPOCH_RELEASED;
	if (p->kind == RF_KIND_SLOT)
		((struct rf_disk_slot *)h)->state = RF_SLOT_JOINED;
	if (p->kind == RF_KIND_MAILBOX)
		((struct rf_disk_mailbox *)h)->order =
			random_below(2) ? RF_ORDER_STOP : RF_ORDER_NONE;
	if (p->kind == RF_KIND_STATE) {
		struct rf_disk_state *st = (void *)h;

		st->length_bytes =
			random_below(20) ? random_below(100) : random_below(1u << 31) * 2;
		st->payload_crc = st->length_bytes < 4096 && random_below(9)
					  ? rf_crc32c(record + 512, st->length_bytes)
					  : 7;
	}
	if (p->kind == RF_KIND_BALLOT) {
		struct rf_disk_ballot *b = (void *)h;

		b->mbal = random_below(4) << RF_BALLOT_NODE_BITS |
			  (random_below(9) ? p->index : random_below(5));
		b->bal =
			random_below(2) ? 0 : random_below(4) << RF_BALLOT_NODE_BITS | p->index;
	}
	crc = rf_crc32c(record, RF_CRC_OFFSET);
	memcpy(record + RF_CRC_OFFSET, &crc, 4);
}

/* What must be so of anything that passed. */
static bool is_harmless_write(const struct rf_area_place *p, const struct rf_conn *c,
			      const uint8_t *new, const uint8_t *old)
{
	const struct rf_disk_epoch *ne = (const void *)new, *oe = (const void *)old;
	const struct rf_disk_ballot *nb = (const void *)new, *ob = (const void *)old;
	const struct rf_disk_slot *ns = (const void *)new, *os = (const void *)old;
	const struct rf_disk_mailbox *nm = (const void *)new, *om = (const void *)old;
	bool old_is_valid =
		rf_record_check(old, &area.super.id, p->kind, p->volume, p->index) == 0;

	switch (p->kind) {
	case RF_KIND_EPOCH:
		return ne->owner == c->node && ne->epoch &&
		       (!old_is_valid || ne->epoch > oe->epoch ||
			(ne->epoch == oe->epoch && ne->owner == oe->owner &&
			 ne->incarnation == oe->incarnation));
	case RF_KIND_BALLOT:
		return p->index == c->node && nb->bal <= nb->mbal &&
		       (!old_is_valid || nb->instance > ob->instance ||
			(nb->instance == ob->instance && nb->mbal >= ob->mbal &&
			 nb->bal >= ob->bal));
	case RF_KIND_SLOT:
		return p->index == c->node &&
		       (!old_is_valid ||
			(ns->generation >= os->generation && ns->h.seq >= os->h.seq));
	case RF_KIND_MAILBOX:
		return (!nm->from || nm->from == c->node) &&
		       (!old_is_valid || om->order != RF_ORDER_STOP ||
			nm->order == RF_ORDER_STOP);
	case RF_KIND_STATE:
		return p->index == c->node;
	case RF_KIND_HISTORY:
		return ((const struct rf_disk_history *)new)->owner == c->node;
	}
	return false;
}

static void test_random_writes(void **state)
{
	static uint8_t new[8192], old[8192];
	unsigned i, passed = 0;

	(void)state;
	for (i = 0; i < ROUNDS; i++) {
		struct rf_area_place p = rf_served_record_at(
			&area.super, random_below((uint32_t)area.super.area_strides) * 4096ull);
		struct rf_conn c = {.node = 1 + random_below(3),
				    .incarnation = random_below(2)};
		size_t bytes = random_below(2) ? 512 : 4096;

		make_random_record(new, &p);
		make_random_record(old, &p);
		if (!random_below(8))
			old[random_below(512)] ^= 1;
		if (rf_quorum_check_write(&area, &c, &p, new, bytes, old) != RF_QUORUM_OK)
			continue;
		passed++;
		if (!is_harmless_write(&p, &c, new, old))
			fail_msg("round %u: kind %u passed", i, p.kind);
	}
	print_message("# %u of %u passed\n", passed, ROUNDS);
	assert_true(passed > ROUNDS / 200);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_area_map_matches_geometry),
		cmocka_unit_test(test_random_writes),
	};

	return cmocka_run_group_tests(tests, setup, NULL);
}
