/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests which key file owners the plugin accepts under `nbdkit -u USER`, and that the plugin
 * detects changed keys.
 */
#include "fixture.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define NOBODY 65534u

static const char *const as_nobody[] = {"-u", "nobody", NULL};

/* The file holds this key and no other; it belongs to whom it did. */
static void rotate_key(__u8 id)
{
	FILE *f = fopen(lab.key, "we");

	assert_non_null(f);
	lab.keys = (struct rf_keys){.count = 1, .key = {{.id = id}}};
	memset(lab.keys.key[0].bytes, id, RF_KEY_BYTES);
	fprintf(f, "%u ", id);
	for (unsigned i = 0; i < RF_KEY_BYTES; i++)
		fprintf(f, "%02x", id);
	fputc('\n', f);
	assert_int_equal(fclose(f), 0);
}

static void test_own_file(void **state)
{
	const struct rf_keys before = lab.keys;

	(void)state;
	assert_int_equal(chown(lab.key, NOBODY, (gid_t)-1), 0);
	assert_int_equal(chmod(lab.dir, 0711), 0);
	assert_true(lab_serve(&lab, as_nobody, false));
	lab_epoch(&lab, -1, 7, 1, A, RF_EPOCH_CLAIMED);
	nbd_close(require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, 7)));
	rotate_key(9);
	nbd_close(require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, 7)));
	lab.keys = before;
	assert_null(lab_open(&lab, RF_CONN_DATA, 1, A, 7));
	assert_false(lab_log_contains(&lab, "previous keys stay active"));
}

/* It goes on as ever, and says what that means. */
static void test_file_of_root(void **state)
{
	(void)state;
	assert_true(lab_serve(&lab, as_nobody, false));
	lab_epoch(&lab, -1, 7, 1, A, RF_EPOCH_CLAIMED);
	LAB_WAIT(lab_log_contains(&lab, "uid 65534 and will not detect key changes"));
	nbd_close(require_connection(lab_open(&lab, RF_CONN_DATA, 1, A, 7)));
}

/* nbdkit listens before it changes the user: the end may come after that. */
static void assert_server_exits(const char *const *extra, const char *why)
{
	if (lab_serve(&lab, extra, false))
		LAB_WAIT(waitpid(lab.pid, NULL, WNOHANG) == lab.pid);
	lab.pid = 0;
	assert_true(lab_log_contains(&lab, why));
}

static void test_file_of_another(void **state)
{
	(void)state;
	assert_int_equal(chmod(lab.dir, 0711), 0);
	assert_int_equal(chown(lab.key, 1, (gid_t)-1), 0);
	assert_server_exits(as_nobody, "Failed to open the file: Permission denied");
	assert_server_exits(NULL, "owned by uid 1. Change its owner to root");
}

#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		T(test_own_file),
		T(test_file_of_root),
		T(test_file_of_another),
	};

	if (!lab_can_run())
		return 77;
	if (geteuid() != 0) {
		print_message("needs root, to become another user\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
