/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which pool requests the control socket passes to the lock service. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "control_support.h"
#include "daemon/control/client.h"
#include "daemon/lib/sys/nofile_limit.h"
#include "tools/libringfence/client.h"

static uint32_t last_client, dropped;

/* Answers every request at once, unless the request has a timeout. */
static void mock_serve(void *ctx, uint32_t client, const struct rf_ctl_request *q,
		       const struct rf_ctl_lock_arg *lock)
{
	(void)ctx;
	last_client = client;
	if (!q->timeout_ms)
		rf_control_finish_request(control, client, RF_EXIT_YES, "%s", lock->name);
}

static void mock_drop(void *ctx, uint32_t client)
{
	(void)ctx;
	assert_int_equal(client, last_client);
	dropped++;
}

static int open_pool_client(void)
{
	int fd = control_open_client();

	assert_int_equal(control_code_of(fd, RF_CTL_POOLS, ""), RF_EXIT_AGAIN);
	control->ops.serve_pool_request = mock_serve;
	control->ops.drop_pool_client = mock_drop;
	assert_int_equal(control_code_of(fd, RF_CTL_POOLS, ""), RF_EXIT_YES);
	return fd;
}

static unsigned send_lock(int fd, uint32_t verb, const struct rf_ctl_lock_arg *lock)
{
	struct rf_ctl_request q = control_init_request(verb, "a");

	assert_int_equal(rf_ctl_send(fd, &q, lock, sizeof(*lock)), 0);
	assert_int_equal(control_next(fd), RF_CTL_DONE);
	return got.done.code;
}

static void invalid_locks_are_rejected(void **state)
{
	struct rf_ctl_lock_arg invalid[] = {{.name = ""},
					    {.name = ""},
					    {.name = "a\n"},
					    {.name = "a", .mode = 3},
					    {.name = "a", .flags = RF_CTL_LOCK_LOCAL}};
	int fd = open_pool_client();

	(void)state;
	memset(invalid[0].name, 'x', sizeof(invalid[0].name));
	for (size_t i = 0; i < sizeof(invalid) / sizeof(*invalid); i++)
		assert_int_equal(send_lock(fd, RF_CTL_LOCK, &invalid[i]), RF_EXIT_BAD_VALUE);
	assert_int_equal(send_lock(fd, RF_CTL_HOLDERS, &invalid[0]), RF_EXIT_BAD_VALUE);
	assert_int_equal(send_lock(fd, RF_CTL_LOCK, &(struct rf_ctl_lock_arg){.name = "lv"}),
			 0);
	assert_string_equal(got.done.text, "lv");
	assert_int_equal(control_code_of(fd, RF_CTL_LOCK, "a"), RF_EXIT_BAD_VALUE);
	close(fd);
}

static void other_users_may_only_list(void **state)
{
	static const uint32_t verbs[] = {RF_CTL_SESSION, RF_CTL_LOCK, RF_CTL_EVICT,
					 RF_CTL_REWRITE_LOCKS};
	int fd = open_pool_client();

	(void)state;
	control->client[last_client].is_root = false;
	for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++)
		assert_int_equal(control_code_of(fd, verbs[i], "a"), RF_EXIT_PERMISSION);
	assert_int_equal(control_code_of(fd, RF_CTL_POOLS, ""), RF_EXIT_YES);
	assert_int_equal(send_lock(fd, RF_CTL_HOLDERS, &(struct rf_ctl_lock_arg){0}),
			 RF_EXIT_YES);
	close(fd);
}

static void timeout_and_disconnect_cancel_request(void **state)
{
	struct rf_ctl_request q = control_init_request(RF_CTL_EVICT, "a");
	int fd = open_pool_client();

	(void)state;
	q.timeout_ms = 1;
	control_query(fd, &q);
	assert_int_equal(control_next(fd), RF_CTL_DONE);
	assert_int_equal(got.done.code, RF_EXIT_TIMED_OUT);
	assert_int_equal(dropped, 1);
	q.timeout_ms = 3600000;
	control_query(fd, &q);
	control_expect_nothing(fd);
	close(fd);
	rf_control_dispatch(control);
	assert_int_equal(dropped, 2);
}

/* Sends a LOCK request that the mock daemon leaves pending. Returns the connection. */
static int open_pending_lock(uint16_t mode, uint16_t flags, uint32_t wait_ms)
{
	struct rf_ctl_request q = control_init_request(RF_CTL_LOCK, "a");
	const struct rf_ctl_lock_arg lock = {
		.name = "lv", .mode = mode, .flags = flags, .cursor = wait_ms};
	int fd = control_open_client();

	q.timeout_ms = 3600000;
	assert_int_equal(rf_ctl_send(fd, &q, &lock, sizeof(lock)), 0);
	rf_control_dispatch(control);
	return fd;
}

static void expect_displaced(int fd)
{
	assert_int_equal(control_next(fd), RF_CTL_DONE);
	assert_int_equal(got.done.code, RF_EXIT_AGAIN);
	assert_int_equal(control_next(fd), 0);
	close(fd);
}

static void waiters_yield_to_other_clients(void **state)
{
	enum { LIMIT = RF_CONTROL_CLIENTS_MAX - 16 };
	int fd[RF_CONTROL_CLIENTS_MAX];

	(void)state;
	close(open_pool_client());
	control->ops.drop_pool_client = NULL;
	for (int i = 0; i < LIMIT; i++)
		fd[i] = open_pending_lock(RF_MODE_EXCLUSIVE, 0, UINT32_MAX);
	expect_displaced(open_pending_lock(RF_MODE_EXCLUSIVE, 0, UINT32_MAX));

	fd[LIMIT] = open_pending_lock(RF_MODE_EXCLUSIVE, 0, 0);
	expect_displaced(fd[LIMIT - 1]);
	fd[LIMIT - 1] = open_pending_lock(RF_MODE_NONE, 0, 0);
	expect_displaced(fd[LIMIT - 2]);
	fd[LIMIT - 2] = control_open_client();
	assert_int_equal(control_code_of(fd[LIMIT - 2], RF_CTL_RUN, "a"), RF_EXIT_YES);
	expect_displaced(fd[LIMIT - 3]);
	fd[LIMIT - 3] = control_open_client();
	assert_int_equal(control_code_of(fd[LIMIT - 3], RF_CTL_STATUS, ""), RF_EXIT_YES);
	for (int i = 0; i <= LIMIT; i++)
		control_expect_nothing(fd[i]);
	for (int i = 0; i <= LIMIT; i++)
		close(fd[i]);
}

static void retries_yield_to_first_attempts(void **state)
{
	enum { LIMIT = RF_CONTROL_CLIENTS_MAX - 16 };
	int fd[LIMIT], first;

	(void)state;
	close(open_pool_client());
	control->ops.drop_pool_client = NULL;
	for (int i = 0; i < LIMIT; i++)
		fd[i] = open_pending_lock(RF_MODE_EXCLUSIVE, RF_CTL_LOCK_WAIT, 0);
	first = open_pending_lock(RF_MODE_EXCLUSIVE, 0, 0);
	expect_displaced(fd[LIMIT - 1]);
	control_expect_nothing(first);
	close(first);
	for (int i = 0; i < LIMIT - 1; i++)
		close(fd[i]);
}

int main(void)
{
#define SERVED(test) cmocka_unit_test_setup_teardown(test, control_setup, control_teardown)
	const struct CMUnitTest tests[] = {
		SERVED(invalid_locks_are_rejected),
		SERVED(other_users_may_only_list),
		SERVED(timeout_and_disconnect_cancel_request),
		SERVED(waiters_yield_to_other_clients),
		SERVED(retries_yield_to_first_attempts),
	};

	rf_nofile_limit_raise(0, NULL, 0);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
