/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the file in which a host records, outside the quorum disks, the highest epochs that it
 * has seen.
 */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <setjmp.h>

#include <cmocka.h>

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ringfence/reservation.h"
#include "daemon/node/seen_epochs.h"

static const uint8_t area[RF_UUID_BYTES] = {0xa1, 2, 3};
static char dir[64], socket_path[96], file[160];
static char err[256];

static int setup(void **state)
{
	(void)state;
	snprintf(dir, sizeof(dir), "/tmp/rf-seen-XXXXXX");
	if (!mkdtemp(dir))
		return -1;
	snprintf(socket_path, sizeof(socket_path), "%s/socket", dir);
	snprintf(file, sizeof(file), "%s/epochs-a1020300000000000000000000000000-3", dir);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	unlink(file);
	return rmdir(dir);
}

static void open_seen(struct rf_seen_epochs *s, uint32_t volumes)
{
	rf_seen_epochs_open(s, socket_path, area, 3, volumes, err, sizeof(err));
}

static void epochs_survive_restart(void **state)
{
	struct rf_seen_epochs s;

	(void)state;
	open_seen(&s, 3);
	assert_string_equal(err, "");
	assert_int_equal(s.epoch[0], 0);
	rf_seen_epochs_update(&s, 0, 7);
	rf_seen_epochs_update(&s, 2, RF_PR_EPOCH_MAX);
	rf_seen_epochs_update(&s, 0, 6);            /* never back */
	rf_seen_epochs_update(&s, 3, 9);            /* there is none */
	rf_seen_epochs_update(&s, 1, RF_COUNT_MAX); /* a disk that lies */
	assert_int_equal(rf_seen_epochs_save(&s),
			 0); /* nothing lasting for a socket elsewhere */
	close(s.fd);
	open_seen(&s, 4);
	assert_int_equal(s.epoch[0], 7);
	assert_int_equal(s.epoch[1], 0);
	assert_true(s.epoch[2] == RF_PR_EPOCH_MAX);
	assert_int_equal(s.epoch[3], 0);
	close(s.fd);
}

/* After a power cut, when nothing beside the socket is left. */
static void helper_persists_updates(void **state)
{
	char lasting[200], text[32] = "";
	struct rf_seen_epochs s, helper;
	int fd;

	(void)state;
	snprintf(lasting, sizeof(lasting), "%s/lasting", dir);
	open_seen(&s, 2);
	snprintf(s.persistent_path, sizeof(s.persistent_path), "%s", lasting);
	helper = s;
	/* A new helper always writes once, because its predecessor may not have saved. */
	rf_seen_epochs_sync(&helper);
	assert_int_equal(unlink(lasting), 0);
	rf_seen_epochs_sync(&helper);
	assert_int_equal(access(lasting, F_OK), -1); /* nothing new: nothing is written */
	rf_seen_epochs_update(&s, 1, 12);
	rf_seen_epochs_sync(&helper);
	assert_int_equal(helper.epoch[1], 12);
	fd = open(lasting, O_RDONLY);
	assert_true(pread(fd, text, 24, 25) == 24);
	assert_string_equal(text, "001 00000000000000000012");
	close(fd);
	close(s.fd);
	unlink(lasting);
}

static void corrupt_file_is_ignored(void **state)
{
	static const char *const bad[] = {"",
					  "junk",
					  "000 x\n",
					  "001 00000000000000000009\n",
					  "000 99999999999999999999\n",
					  "000 09223372036854775807\n"};
	struct rf_seen_epochs s;

	(void)state;
	for (unsigned i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
		int fd = open(file, O_WRONLY | O_CREAT | O_TRUNC, 0600);

		assert_int_equal(write(fd, bad[i], strlen(bad[i])), strlen(bad[i]));
		close(fd);
		open_seen(&s, 1);
		assert_int_equal(s.epoch[0], 0);
		rf_seen_epochs_update(&s, 0, 5);
		close(s.fd);
		open_seen(&s, 1);
		assert_int_equal(s.epoch[0], 5);
		close(s.fd);
	}
}

static void unwritable_file_is_reported(void **state)
{
	struct rf_seen_epochs s;

	(void)state;
	rf_seen_epochs_open(&s, "/nowhere/at/all", area, 3, 1, err, sizeof(err));
	assert_non_null(strstr(err, "/nowhere/at/epochs-"));
	rf_seen_epochs_update(&s, 0, 5);
	assert_int_equal(s.epoch[0], 5);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(epochs_survive_restart, setup, teardown),
		cmocka_unit_test_setup_teardown(helper_persists_updates, setup, teardown),
		cmocka_unit_test_setup_teardown(corrupt_file_is_ignored, setup, teardown),
		cmocka_unit_test(unwritable_file_is_reported),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
