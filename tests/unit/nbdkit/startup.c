/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the start of the NBD server. The tests check which state it restores and how it handles
 * missing, corrupt, truncated or rolled-back disks.
 */
#include "fixture.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char block[4096];

/* ---- what it takes up again ---- */

static void test_restart(void **state)
{
	struct nbd_handle *a;

	(void)state;
	lab_epoch(&lab, -1, 7, 1, A, RF_EPOCH_CLAIMED);
	assert_true(lab_resume(&lab, 7));
	assert_int_equal(lab_stat(&lab, "epoch"), 7);
	assert_int_equal(lab_stat(&lab, "disk_epoch"), 7);
	assert_int_equal(lab_stat(&lab, "disk_node"), 1);
	assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, 6));
	/* served before the start? only an open slot of this incarnation says go on */
	assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, 7));
	lab_slot(&lab, -1, 1, A, false);
	assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, 7));
	lab_slot(&lab, -1, 1, C, true);
	assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, 7));
	assert_int_equal(lab_stat(&lab, "refused_closed"), 3);
	lab_slot(&lab, -1, 1, A, true);
	a = require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, 7));
	assert_int_equal(nbd_pwrite(a, block, sizeof(block), 0, 0), 0);
	nbd_close(a);
	/* a newer one than any of before the start needs no open slot: the switch
	 * comes before its gate opens */
	lab_epoch(&lab, -1, 8, 2, B, RF_EPOCH_CLAIMED);
	nbd_close(require_connection(lab_open(&lab, RF_CONN_DATA, 2, B, 8)));
}

/* With a state-dir a shut is remembered whatever the slot says. */
static void test_restart_closed(void **state)
{
	char dir[300], param[320];
	const char *extra[] = {param, NULL};
	struct nbd_handle *w;

	(void)state;
	snprintf(dir, sizeof(dir), "%s/of/state", lab.dir); /* it is made */
	snprintf(param, sizeof(param), "state-dir=%s", dir);
	assert_true(lab_serve(&lab, extra, false));
	lab_epoch(&lab, -1, 1, 1, A, RF_EPOCH_CLAIMED);
	lab_slot(&lab, -1, 1, A, true);
	w = require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, 1));
	assert_int_equal(nbd_pwrite(w, block, sizeof(block), 0, 0), 0);
	nbd_close(w);
	nbd_close(require_connection(lab_open(&lab, RF_CONN_SHUT, 1, A, 1)));
	lab_stop(&lab);
	assert_true(lab_serve(&lab, extra, false));
	assert_true(lab_stat_is(&lab, "state", "ended"));
	assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, 1));
	lab_epoch(&lab, -1, 2, 1, A, RF_EPOCH_CLAIMED);
	nbd_close(require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, 2)));
	for (uint64_t epoch = 9; epoch <= 11; epoch++) { /* in place, a longer line, in place */
		lab_epoch(&lab, -1, epoch, 1, A, RF_EPOCH_CLAIMED);
		nbd_close(require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, epoch)));
		nbd_close(require_connection(lab_open(&lab, RF_CONN_SHUT, 1, A, epoch)));
		lab_stop(&lab);
		assert_true(lab_serve(&lab, extra, false));
		assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, epoch));
	}
	lab_stop(&lab);
	snprintf(param, sizeof(param), "state-dir=%s/of/it", lab.data); /* below a file */
	assert_false(lab_serve(&lab, extra, false));
	assert_true(lab_log_contains(&lab, "Failed to create the directory: Not a directory"));
}

/* ---- what it finds wrong ---- */

static void test_disk_missing(void **state)
{
	struct nbd_handle *a;

	(void)state;
	lab_epoch(&lab, 1, 1, 1, A, RF_EPOCH_CLAIMED);
	assert_int_equal(unlink(lab.area[0]), 0);
	assert_true(lab_resume(&lab, 1));
	lab_slot(&lab, -1, 1, A, true);
	a = require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, 1));
	nbd_close(a);
	lab_stop(&lab);
	assert_int_equal(unlink(lab.area[1]), 0);
	assert_false(lab_serve(&lab, NULL, false)); /* one of three */
}

static void test_start_refused(void **state)
{
	uint8_t record[RF_RECORD_BYTES] = {0};
	char param[320], same[320];
	const char *missing[] = {"volume=nope:/dev/null", NULL};
	const char *twice[] = {param, NULL};
	const char *overlap[] = {same, NULL};

	(void)state;
	assert_false(lab_serve(&lab, missing, false));
	/* the same file under a second name: locked by the first */
	snprintf(param, sizeof(param), "volume=v1:%s", lab.data);
	assert_false(lab_serve(&lab, twice, false));
	snprintf(same, sizeof(same), "volume=v1:%s", lab.area[0]);
	assert_false(lab_serve(&lab, overlap, false));
	lab_put(&lab, -1, 0, record);
	assert_true(lab_serve(&lab, NULL, false)); /* the copy at the tail is good */
	lab_stop(&lab);
	lab_put(&lab, -1, rf_geo_backup_super(&lab.super), record);
	assert_false(lab_serve(&lab, NULL, false));
}

static void corrupt_ballot(int disk, uint32_t node)
{
	uint8_t zero[RF_RECORD_BYTES] = {0};

	lab_put(&lab, disk, rf_geo_ballot(&lab.super, 0, node), zero);
}

/* A damaged ballot of another node: the epoch that runs goes on, with new connections too.
 * A restarted server cannot know that nothing newer ran meanwhile, and waits. */
static void test_corrupt_ballot(void **state)
{
	struct nbd_handle *a, *b;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	lab_epoch(&lab, -1, 7, 1, A, RF_EPOCH_CLAIMED);
	lab_slot(&lab, -1, 1, A, true);
	a = require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, 7));
	corrupt_ballot(-1, 4);
	assert_int_equal(nbd_pwrite(a, block, sizeof(block), 0, 0), 0);
	b = require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, 7));
	assert_int_equal(nbd_pwrite(b, block, sizeof(block), 4096, 0), 0);
	nbd_close(a);
	nbd_close(b);
	lab_stop(&lab);
	assert_true(lab_resume(&lab, 7));
	assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, 7));
	assert_int_equal(lab_stat(&lab, "refused_unreadable"), 1);
	lab_ballot(&lab, -1, 4, 0, 0); /* its owner wrote it again */
	nbd_close(require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, 7)));
	/* and what is claimed from now on needs no open slot, as after any other start */
	assert_int_equal(lab_stat(&lab, "epoch"), 7);
	lab_epoch(&lab, -1, 8, 2, B, RF_EPOCH_CLAIMED);
	nbd_close(require_connection(lab_open(&lab, RF_CONN_DATA, 2, B, 8)));
}

/* The damaged one may name the newest epoch of all: until it is read, none is new. */
static void test_corrupt_ballot_at_start(void **state)
{
	(void)state;
	lab_epoch(&lab, -1, 7, 1, A, RF_EPOCH_CLAIMED);
	corrupt_ballot(-1, 4);
	assert_true(lab_resume(&lab, 8));
	lab_ballot(&lab, -1, 4, 8, 1u << RF_BALLOT_NODE_BITS | 4);
	lab_epoch(&lab, -1, 8, 4, C, RF_EPOCH_CLAIMED);
	assert_null(lab_open(&lab, RF_CONN_DATA, 4, C, 8)); /* served before the start? */
	assert_int_equal(lab_stat(&lab, "refused_closed"), 1);
	lab_slot(&lab, -1, 4, C, true);
	nbd_close(require_connection(lab_open(&lab, RF_CONN_DATA, 4, C, 8)));
}

/* With three disks a damaged record on one of them is nothing to wait for. */
static void test_corrupt_ballot_on_one_disk(void **state)
{
	(void)state;
	lab_epoch(&lab, -1, 7, 1, A, RF_EPOCH_CLAIMED);
	lab_slot(&lab, -1, 1, A, true);
	corrupt_ballot(0, 4);
	assert_true(lab_resume(&lab, 7));
	nbd_close(require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, 7)));
	lab_epoch(&lab, -1, 8, 2, B, RF_EPOCH_CLAIMED);
	nbd_close(require_connection(lab_open(&lab, RF_CONN_DATA, 2, B, 8)));
}

/* The disk went back while the server was down: what it served is written down. */
static void test_rollback_while_stopped(void **state)
{
	char dir[300], param[320];
	const char *extra[] = {param, NULL};
	struct nbd_handle *w;

	(void)state;
	snprintf(dir, sizeof(dir), "%s/state", lab.dir);
	snprintf(param, sizeof(param), "state-dir=%s", dir);
	assert_int_equal(mkdir(dir, 0700), 0);
	assert_true(lab_serve(&lab, extra, false));
	lab_epoch(&lab, -1, 100, 1, A, RF_EPOCH_CLAIMED);
	w = require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, 100));
	assert_int_equal(nbd_pwrite(w, (char[512]){0}, 512, 0, 0), 0);
	lab_stop(&lab); /* killed, with that connection open */
	nbd_close(w);
	lab_epoch(&lab, -1, 61, 2, B, RF_EPOCH_CLAIMED);
	lab_slot(&lab, -1, 2, B, true);
	assert_true(lab_serve(&lab, extra, false));
	assert_null(lab_open(&lab, RF_CONN_DATA, 2, B, 61));
	assert_int_equal(lab_stat(&lab, "refused_disk_behind"), 1);
	assert_int_equal(lab_stat(&lab, "epoch"), 100);
	lab_epoch(&lab, -1, 101, 2, B, RF_EPOCH_CLAIMED);
	nbd_close(require_connection(lab_open(&lab, RF_CONN_DATA, 2, B, 101)));
	nbd_close(require_connection(lab_open(&lab, RF_CONN_SHUT, 2, B, 101)));
}

/* Shorter than what lies on it: said at the start, not found by a write. */
static void test_truncated_device(void **state)
{
	struct rf_volume_desc d = {
		.seq = 2, .name = "v0", .data_offset_bytes = 0, .data_bytes = LAB_DATA_BYTES};
	uint8_t record[RF_RECORD_BYTES];

	(void)state;
	rf_volume_encode(record, &lab.super.id, 0, &d);
	lab_put(&lab, -1, rf_geo_volume(&lab.super, 0), record);
	assert_true(lab_serve(&lab, NULL, false));
	lab_stop(&lab);
	assert_int_equal(truncate(lab.data, LAB_DATA_BYTES - 512), 0);
	assert_false(lab_serve(&lab, NULL, false));
	assert_true(lab_log_contains(&lab, "the device has only 8388096 bytes"));
	assert_int_equal(truncate(lab.data, LAB_DATA_BYTES), 0);
	assert_int_equal(truncate(lab.area[0], 65536), 0);
	assert_false(lab_serve(&lab, NULL, false));
	assert_true(lab_log_contains(&lab, "has 65536 bytes, but its quorum area needs"));
}

static void test_one_truncated_disk(void **state)
{
	(void)state;
	assert_int_equal(truncate(lab.area[2], 65536), 0);
	assert_true(lab_serve(&lab, NULL, false));
	assert_true(lab_log_contains(&lab, "has 65536 bytes, but its quorum area needs"));
	assert_int_equal(truncate(lab.area[1], 65536), 0);
	lab_stop(&lab);
	assert_false(lab_serve(&lab, NULL, false));
}

#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
#define T3(f) cmocka_unit_test_setup_teardown(f, setup_three, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		T(test_restart),
		T(test_restart_closed),
		T(test_rollback_while_stopped),
		T3(test_disk_missing),
		T(test_start_refused),
		T(test_corrupt_ballot),
		T(test_corrupt_ballot_at_start),
		T3(test_corrupt_ballot_on_one_disk),
		T(test_truncated_device),
		T3(test_one_truncated_disk),
	};

	if (!lab_can_run())
		return 77;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
