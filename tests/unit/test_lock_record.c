/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the encoding of lock records, and reading and copying them on three disks in memory. */
#include <errno.h>

#include "support.h"
#include "tools/cli/lib/disk/pool_read.h"
#include "tools/cli/commands/repair/resync.h"

#define DISKS 3u
#define SH RF_MODE_SHARED
#define EX RF_MODE_EXCLUSIVE

static struct disk_set set;
static struct rf_store *const store = &set.area.store;
static uint8_t *disk[DISKS], record[RF_LOCK_RECORD_BYTES];
static uint64_t bad_sector; /* The offset of a sector that no disk can read, or 0. */
static unsigned torn_reads; /* The number of further reads that return a wrong byte. */

static bool read_memory(struct rf_store *s, uint32_t d, uint64_t at, void *buf, size_t bytes)
{
	(void)s;
	memcpy(buf, disk[d] + at, bytes);
	if (torn_reads) {
		torn_reads--;
		((struct rf_disk_locks *)buf)->entries[0] ^= 1;
	}
	return bad_sector - at >= bytes;
}

ssize_t __wrap_pread(int fd, void *buf, size_t bytes, off_t at);

/* The descriptor of a disk is its index. */
ssize_t __wrap_pread(int fd, void *buf, size_t bytes, off_t at)
{
	errno = EIO;
	return read_memory(store, (uint32_t)fd, (uint64_t)at, buf, bytes) ? (ssize_t)bytes : -1;
}

static int create_pool(void **state)
{
	struct rf_super *s = &store->super;

	(void)state;
	*s = (struct rf_super){
		.id = {.cluster = {1}, .area = {2}, .nodes = 3, .stride_bytes = 8192},
		.incompat = RF_INCOMPAT_POOL,
		.volumes = 3,
		.history = 8,
		.state_strides = 1,
		.lock_buckets = 4,
		.disk_count = DISKS};
	store->read = read_memory;
	set.count = DISKS;
	bad_sector = 0;
	for (unsigned d = 0; d < DISKS; d++) {
		set.disk[d] =
			(struct disk){.fd = (int)d,
				      .size_bytes = rf_geo_strides(s) * s->id.stride_bytes,
				      .logical_bytes = 512,
				      .super.disk_index = (uint8_t)d,
				      .role = DISK_MEMBER};
		free(disk[d]);
		disk[d] = calloc(rf_geo_strides(s), s->id.stride_bytes);
		for (uint32_t b = 0; b < s->lock_buckets; b++)
			for (uint32_t node = 1; node <= s->id.nodes; node++)
				rf_lock_record_init(disk[d] + rf_geo_locks(s, b, node), &s->id,
						    b, node, 0);
	}
	rf_lock_record_init(record, &s->id, 1, 2, 5);
	return 0;
}

static bool set_entry(uint8_t *r, const char *name, uint8_t held, uint8_t wanted)
{
	struct rf_lock_entry e = {.held = held, .wanted = wanted};
	uint8_t next[RF_LOCK_RECORD_BYTES] = {0};

	snprintf(e.name, sizeof(e.name), "%s", name);
	if (!rf_lock_record_update(next, r, &e))
		return false;
	memcpy(r, next, sizeof(next));
	return true;
}

static enum rf_record_verdict check(void)
{
	return rf_lock_record_check(record, &store->super.id, 1, 2);
}

static void updates_only_the_named_entry(void **state)
{
	(void)state;
	set_entry(record, "lv", SH, SH);
	set_entry(record, "lv1", EX, EX);
	set_entry(record, "lv", SH, EX);
	assert_int_equal(rf_lock_record_find(record, "lv").held, SH);
	assert_int_equal(rf_lock_record_find(record, "lv").wanted, EX);
	set_entry(record, "lv", 0, 0);
	assert_int_equal(rf_lock_record_find(record, "lv").wanted, RF_MODE_NONE);
	assert_int_equal(rf_lock_record_head(record).seq, 4);
	assert_memory_equal(record + 72, "\6\0\0\0\2\2\3lv1", 10);
	assert_int_equal(check(), RF_RECORD_OK);
}

static void fills_the_record_exactly(void **state)
{
	struct rf_lock_trailer trailer = {.places = 1};
	char name[RF_LOCK_NAME_BYTES];

	(void)state;
	for (unsigned i = 0; i <= 30; i++) {
		snprintf(name, sizeof(name), "%0*u", i < 30 ? 127 : 93, i);
		assert_int_equal(set_entry(record, name, SH, SH), i < 30);
	}
	assert_true(set_entry(record, name + 1, SH, SH));
	assert_int_equal(rf_lock_trailer_encode(record, &trailer), RF_LOCK_RECORD_BYTES);
	assert_true(rf_lock_trailer_decode(record, &trailer));
	assert_int_equal(trailer.places, 0);
	assert_true(set_entry(record, name + 1, SH, EX));
	for (unsigned at = 0, end = rf_lock_record_head(record).bytes; at < end; at++) {
		record[at] ^= (uint8_t)(1u << at % 8);
		assert_int_not_equal(check(), RF_RECORD_OK);
		record[at] ^= (uint8_t)(1u << at % 8);
	}
	assert_int_equal(check(), RF_RECORD_OK);
}

static void witness_reveals_an_old_record(void **state)
{
	uint8_t old[RF_LOCK_RECORD_BYTES], partner[RF_LOCK_RECORD_BYTES];
	struct rf_lock_trailer t = {0};

	(void)state;
	memcpy(old, record, sizeof(old));
	set_entry(record, "lv", 0, EX);
	t.witness_seq = rf_lock_record_head(record).seq;
	t.witness_names = rf_lock_record_names(record);
	rf_lock_record_init(partner, &store->super.id, 0, 2, 5);
	assert_false(rf_lock_record_is_outdated(old, partner, "lv"));
	rf_lock_trailer_encode(partner, &t);
	assert_true(rf_lock_record_is_outdated(old, partner, "lv"));
	assert_false(rf_lock_record_is_outdated(old, partner, "other"));
	assert_false(rf_lock_record_is_outdated(record, partner, "lv"));
	/* An earlier release can leave the trailer of a previous version behind its record. */
	rf_lock_record_update(partner, record, NULL);
	rf_lock_trailer_encode(partner, &t);
	rf_lock_record_update(old, partner, NULL);
	memcpy(partner, old, rf_lock_record_head(old).bytes);
	assert_false(rf_lock_trailer_decode(partner, &t));
}

static void rejects_invalid_fields(void **state)
{
	static const struct {
		uint8_t at, value;
		enum rf_record_verdict verdict;
	} cases[] = {
		{79, 'x', RF_RECORD_OK},
		{4, 2, RF_RECORD_BAD_VERSION},
		{24, 9, RF_RECORD_FOREIGN},
		{40, 3, RF_RECORD_MISPLACED},      /* another node */
		{44, 0, RF_RECORD_MISPLACED},      /* another bucket */
		{64, 0, RF_RECORD_BAD_VERSION},    /* an entry without an epoch */
		{71, 0x80, RF_RECORD_BAD_VERSION}, /* an epoch out of range */
		{76, EX, RF_RECORD_BAD_VERSION},   /* more held than wanted */
		{77, 3, RF_RECORD_BAD_VERSION},    /* an unknown mode */
		{78, 1, RF_RECORD_BAD_VERSION},    /* a partial entry */
		{78, 3, RF_RECORD_BAD_VERSION},    /* a name beyond the end */
		{79, '\n', RF_RECORD_BAD_VERSION},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++) {
		uint32_t crc;

		rf_lock_record_init(record, &store->super.id, 1, 2, 5);
		set_entry(record, "lv", SH, SH);
		record[cases[i].at] = cases[i].value;
		crc = htole32(rf_crc32c(record, 81));
		memcpy(record + 81, &crc, sizeof(crc));
		assert_int_equal(check(), cases[i].verdict);
	}
}

static void hashes_names_as_documented(void **state)
{
	const struct rf_super s = {.lock_buckets = 256};

	(void)state;
	/* 0xe3069283 is the check value of CRC32C. */
	assert_int_equal(rf_lock_bucket(&s, "123456789"), 0xe3069283u * 0x9e3779b1u >> 24);
}

static void iterates_over_the_whole_pool(void **state)
{
	uint64_t at = 0;

	(void)state;
	for (uint64_t n = 0; n < record_count(&store->super); n++) {
		assert_int_equal(record_at(&store->super, n).offset_bytes, at);
		at += record_at(&store->super, n).capacity_bytes;
	}
	assert_int_equal(at, rf_geo_strides(&store->super) * store->super.id.stride_bytes);
}

static struct record locate_lv(uint32_t node)
{
	return record_locate(&store->super, RF_KIND_LOCKS, rf_lock_bucket(&store->super, "lv"),
			     node, 0);
}

static void store_lv(uint32_t disks, uint32_t node, uint64_t epoch, uint8_t mode)
{
	const struct record r = locate_lv(node);

	rf_for_each_disk (store, disks, d) {
		rf_lock_record_init(disk[d] + r.offset_bytes, &store->super.id, r.volume, node,
				    epoch);
		set_entry(disk[d] + r.offset_bytes, "lv", mode, mode);
	}
}

/* Writes the ballot of `node` on the host lease of node 1. */
static void store_ballot(uint32_t node, uint64_t instance, uint64_t opened)
{
	const struct rf_ballot b = {
		.seq = 1, .instance = instance, .mbal = 256 + node, .opened_epoch = opened};

	for (unsigned d = 0; d < DISKS; d++)
		rf_ballot_encode(disk[d] + rf_geo_ballot(&store->super, 0, node),
				 &store->super.id, 0, node, &b);
}

/* Returns each holder of "lv" as its node ID and S, X or, for an unreadable record, '?'. */
static const char *list_holders(void)
{
	static char text[16];
	struct pool_locks locks;

	memset(text, 0, sizeof(text));
	locks = pool_read_locks(&set, "lv");
	for (size_t i = 0; i < locks.count; i++) {
		text[2 * i] = (char)('0' + locks.list[i].node);
		text[2 * i + 1] =
			locks.list[i].is_unreadable ? '?' : "-SX"[locks.list[i].entry.held];
	}
	free(locks.list);
	return text;
}

static void voids_entries_only_after_fencing(void **state)
{
	(void)state;
	store_lv(RF_ALL_DISKS, 1, 4, SH);
	store_lv(RF_ALL_DISKS, 3, 1, SH);
	store_ballot(1, 4, 4);
	store_ballot(2, 5, 0);
	assert_string_equal(list_holders(), "1S3S");
	assert_false(pool_read_lease(&set, 1).is_evicted);
	store_ballot(2, 5, 5);
	assert_string_equal(list_holders(), "3S");
	assert_true(pool_read_lease(&set, 1).is_evicted);
	store_ballot(1, 6, 4);
	assert_false(pool_read_lease(&set, 1).is_evicted);
	bad_sector = rf_geo_ballot(&store->super, 0, 1);
	assert_false(pool_read_lease(&set, 1).is_evicted);
}

static void needs_a_majority_of_valid_copies(void **state)
{
	const struct record r = locate_lv(2);
	const void *copies[] = {disk[0] + r.offset_bytes, disk[1] + r.offset_bytes};

	(void)state;
	store_lv(0x6, 2, 1, EX);
	disk[2][r.offset_bytes] = 0;
	assert_string_equal(list_holders(), "2X");
	assert_ptr_equal(resync_choose_copy(&store->super, &r, copies, 2, true), copies[1]);
	/* The only remaining copy is stale, and shows the lock as free. */
	disk[1][r.offset_bytes] = 0;
	assert_string_equal(list_holders(), "2?");
	assert_null(resync_choose_copy(&store->super, &r, copies, 2, false));
}

static void rereads_single_records(void **state)
{
	(void)state;
	store_lv(RF_ALL_DISKS, 1, 1, EX);
	torn_reads = DISKS;
	assert_string_equal(list_holders(), "1X");
	bad_sector = locate_lv(3).offset_bytes;
	assert_string_equal(list_holders(), "3?1X");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(updates_only_the_named_entry, create_pool),
		cmocka_unit_test_setup(fills_the_record_exactly, create_pool),
		cmocka_unit_test_setup(witness_reveals_an_old_record, create_pool),
		cmocka_unit_test_setup(rejects_invalid_fields, create_pool),
		cmocka_unit_test(hashes_names_as_documented),
		cmocka_unit_test_setup(iterates_over_the_whole_pool, create_pool),
		cmocka_unit_test_setup(voids_entries_only_after_fencing, create_pool),
		cmocka_unit_test_setup(needs_a_majority_of_valid_copies, create_pool),
		cmocka_unit_test_setup(rereads_single_records, create_pool),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
