/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests how the NBD server handles writes that the medium has lost. Linux reports such a loss
 * only once (fsync(2), errseq_t), so the server must remember it until an administrator clears
 * it.
 */
#include "lab.h"
#include "lossy_medium.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define A 0x1111111111111111ull
#define B 0x2222222222222222ull

#define CAPACITY (4u << 20) /* of LAB_DATA_BYTES: the second half does not fit */
#define CHUNK (1u << 20)
#define LOST (LAB_DATA_BYTES - CHUNK)

static struct lab lab;
static struct medium medium;
static char dir[300], param[320], marker[400], chunk[2 * CHUNK];
static const char *const with_state[] = {param, NULL};

static int setup(void **state)
{
	(void)state;
	lab_make(&lab, 1);
	medium_make(&medium, lab.dir, LAB_DATA_BYTES, CAPACITY);
	lab.device = medium.device;
	snprintf(dir, sizeof(dir), "%s/state", lab.dir);
	snprintf(param, sizeof(param), "state-dir=%s", dir);
	snprintf(marker, sizeof(marker), "%s/a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5-0.failed", dir);
	assert_int_equal(mkdir(dir, 0700), 0);
	return 0;
}

static int teardown(void **state)
{
	char command[400];

	(void)state;
	lab_stop(&lab);
	medium_remove(&medium);
	snprintf(command, sizeof(command), "rm -rf '%s'", dir);
	assert_int_equal(system(command), 0);
	lab_remove(&lab);
	return 0;
}

static struct nbd_handle *claim_and_connect(uint64_t epoch, uint32_t node, uint64_t incarnation)
{
	lab_epoch(&lab, -1, epoch, node, incarnation, RF_EPOCH_CLAIMED);
	return lab_open(&lab, RF_CONN_DATA, node, incarnation, epoch);
}

/* More than the medium takes, all of it answered OK: it is in the page cache. */
static struct nbd_handle *write_too_much(void)
{
	struct nbd_handle *a = claim_and_connect(1, 1, A);

	assert_non_null(a);
	memset(chunk, 'x', CHUNK);
	for (uint64_t at = 0; at < LAB_DATA_BYTES; at += CHUNK)
		assert_int_equal(nbd_pwrite(a, chunk, CHUNK, at, 0), 0);
	return a;
}

/* From the first error on, for its owner, for its next connection and for the next one. */
static void assert_permanently_refused(struct nbd_handle *a)
{
	assert_int_equal(nbd_flush(a, 0), -1);
	assert_int_equal(nbd_pwrite(a, chunk, 4096, 0, 0), -1);
	assert_int_equal(nbd_get_errno(), ESHUTDOWN);
	assert_int_equal(nbd_pwrite(a, chunk, 4096, 0, LIBNBD_CMD_FLAG_FUA), -1);
	assert_int_equal(nbd_zero(a, 4096, 0, 0), -1);
	assert_int_equal(nbd_trim(a, 4096, 0, 0), -1);
	assert_int_equal(nbd_flush(a, 0), -1);
	assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, 1));
	assert_null(lab_open(&lab, RF_CONN_SHUT, 1, A, 1));
	assert_null(claim_and_connect(2, 2, B));
	assert_null(claim_and_connect(
		2, 2, B)); /* asked again, the sync has nothing to complain of */
	assert_true(lab_stat(&lab, "refused_sync") >= 4);
}

static void test_flush_detects_loss(void **state)
{
	struct nbd_handle *a;

	(void)state;
	assert_true(lab_serve(&lab, with_state, false));
	a = write_too_much();
	assert_int_equal(nbd_flush(a, 0), -1);
	assert_int_equal(nbd_get_errno(), EIO);
	medium_heal(&medium);
	assert_permanently_refused(a);
	nbd_close(a);
}

/* A durable write is told of the error of all the others, and nobody after it. */
static void test_fua_detects_loss(void **state)
{
	struct nbd_handle *a;

	(void)state;
	assert_true(lab_serve(&lab, with_state, false));
	a = write_too_much();
	medium_write_back(&medium);
	assert_int_equal(nbd_pwrite(a, chunk, CHUNK, LOST, LIBNBD_CMD_FLAG_FUA), -1);
	medium_heal(&medium);
	assert_permanently_refused(a);
	nbd_close(a);
}

/* Nobody flushed: the change of epoch finds it. */
static void test_switch_detects_loss(void **state)
{
	struct nbd_handle *a;

	(void)state;
	assert_true(lab_serve(&lab, with_state, false));
	a = write_too_much();
	assert_null(claim_and_connect(2, 2, B));
	medium_heal(&medium);
	assert_permanently_refused(a);
	nbd_close(a);
}

static int store_completion(void *data, int *error)
{
	*(int *)data = *error ? *error : -1;
	return 1;
}

static void start_flush(struct nbd_handle *h, int *end)
{
	nbd_completion_callback cb = {.callback = store_completion, .user_data = end};

	assert_true(nbd_aio_flush(h, cb, 0) >= 0);
}

static bool poll_completion(struct nbd_handle *h, const int *end)
{
	assert_true(nbd_poll(h, 1) >= 0);
	return *end;
}

/* Two flushes at once: both vouch for the same writes. One has been told of the error and
 * is on its way back from the kernel; the other asks meanwhile. */
static void test_two_flushes(void **state)
{
	struct nbd_handle *a, *b;
	int first = 0, second = 0;

	(void)state;
	assert_true(lab_serve(&lab, with_state, true));
	a = write_too_much();
	b = lab_open(&lab, RF_CONN_DATA, 1, A, 1);
	assert_non_null(b);
	lab_hold_failed_sync(&lab);
	start_flush(a, &first);
	lab_wait_held(&lab);
	medium_heal(&medium);
	lab_hold_failed_sync(&lab);
	start_flush(b, &second);
	LAB_WAIT(poll_completion(b, &second) || lab_is_held(&lab));
	lab_release_failed_sync(&lab);
	LAB_WAIT(poll_completion(a, &first) && poll_completion(b, &second));
	assert_int_equal(first, EIO);
	assert_int_equal(second, EIO);
	nbd_close(a);
	nbd_close(b);
}

/* A file system that is full refuses the write itself: nothing else is lost by that. */
static void test_enospc_is_not_a_loss(void **state)
{
	struct nbd_handle *a;
	char path[400];
	int fd;

	(void)state;
	snprintf(path, sizeof(path), "%s/file", medium.dir);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	assert_true(fd >= 0);
	assert_int_equal(ftruncate(fd, LAB_DATA_BYTES), 0);
	close(fd);
	lab.device = path;
	assert_true(lab_serve(&lab, with_state, false));
	a = claim_and_connect(1, 1, A);
	assert_non_null(a);
	for (uint64_t at = 0; at < CAPACITY - CHUNK; at += CHUNK)
		assert_int_equal(nbd_pwrite(a, chunk, CHUNK, at, LIBNBD_CMD_FLAG_FUA), 0);
	assert_int_equal(nbd_pwrite(a, chunk, 2 * CHUNK, LOST - CHUNK, LIBNBD_CMD_FLAG_FUA),
			 -1);
	assert_int_equal(nbd_get_errno(), ENOSPC);
	assert_int_equal(nbd_flush(a, 0), 0);
	medium_heal(&medium);
	assert_int_equal(nbd_pwrite(a, chunk, CHUNK, LOST, LIBNBD_CMD_FLAG_FUA), 0);
	nbd_close(a);
}

/* The marker outlives the server; without it the next epoch is served, from what the
 * medium has, and the one that lost writes is not. */
static void test_loss_marker_is_cleared(void **state)
{
	struct nbd_handle *a;

	(void)state;
	assert_true(lab_serve(&lab, with_state, false));
	a = write_too_much();
	lab_slot(&lab, -1, 1, A, true);
	assert_int_equal(nbd_flush(a, 0), -1);
	nbd_close(a);
	assert_true(lab_stat_is(&lab, "lost_writes", "Input/output error"));
	assert_true(lab_stat_is(&lab, "state", "ended"));
	medium_heal(&medium);
	lab_stop(&lab);
	assert_true(lab_serve(&lab, with_state, false));
	assert_true(lab_stat_is(&lab, "lost_writes", "Input/output error"));
	assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, 1));
	assert_null(claim_and_connect(2, 2, B));
	assert_int_equal(lab_stat(&lab, "refused_sync"), 2);
	assert_int_equal(unlink(marker), 0);
	assert_null(claim_and_connect(2, 2, B)); /* not before the restart */
	lab_stop(&lab);
	lab_epoch(&lab, -1, 1, 1, A, RF_EPOCH_CLAIMED);
	assert_true(lab_serve(&lab, with_state, false));
	assert_false(lab_stat_is(&lab, "lost_writes", "Input/output error"));
	assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, 1));
	assert_int_equal(lab_stat(&lab, "refused_ended"), 1);
	a = claim_and_connect(2, 2, B);
	assert_non_null(a);
	assert_int_equal(nbd_pread(a, chunk, CHUNK, LOST, 0), 0);
	assert_int_equal(chunk[0] | chunk[CHUNK - 1], 0);
	assert_int_equal(nbd_pwrite(a, chunk, CHUNK, LOST, LIBNBD_CMD_FLAG_FUA), 0);
	assert_int_equal(nbd_flush(a, 0), 0);
	nbd_close(a);
}

#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		T(test_flush_detects_loss),   T(test_fua_detects_loss),
		T(test_switch_detects_loss),  T(test_two_flushes),
		T(test_enospc_is_not_a_loss), T(test_loss_marker_is_cleared),
	};

	if (!lab_can_run() || !medium_can_run())
		return 77;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
