/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the streamed replies of the control socket (daemon/control/stream.c). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "control_support.h"

/* A reply of this many rows is larger than any socket buffer of the daemon. */
#define LONG_REPLY 30000u

static int request_status(void)
{
	const struct rf_ctl_request q = control_init_request(RF_CTL_STATUS, "");
	int fd = control_open_client();

	control_query(fd, &q);
	return fd;
}

static void serve_until_idle(void)
{
	while (poll(&(struct pollfd){.fd = rf_control_fd(control), .events = POLLIN}, 1, 0) > 0)
		rf_control_dispatch(control);
}

static void read_whole_reply(int fd)
{
	for (unsigned i = 0; i < test_env.rows; i++) {
		assert_int_equal(control_next(fd), RF_CTL_ROW_VOLUME);
		assert_int_equal(got.volume.volume, i);
	}
	assert_int_equal(control_next(fd), RF_CTL_DONE);
	assert_int_equal(got.done.code, RF_EXIT_YES);
	assert_int_equal(got.done.rows, test_env.rows);
}

static void stuck_client_delays_nobody_and_can_continue(void **state)
{
	int stuck = request_status(), other;

	(void)state;
	test_env.rows = LONG_REPLY;
	serve_until_idle();
	assert_in_range(test_env.steps * sizeof(got.volume), 1, 128 << 10);
	other = request_status();
	read_whole_reply(other);
	read_whole_reply(stuck);
	close(other);
	close(stuck);
}

static void dispatch_returns_after_few_steps(void **state)
{
	int fd = request_status();

	(void)state;
	test_env.rows = LONG_REPLY;
	rf_control_dispatch(control);
	assert_in_range(test_env.steps, 1, 4);
	assert_false(rf_control_is_idle(control));
	close(fd);
	test_env.steps = 0;
	serve_until_idle();
	assert_int_equal(test_env.steps, 0);
	assert_true(rf_control_is_idle(control));
}

static void all_clients_advance(void **state)
{
	int fd[40];

	(void)state;
	test_env.rows = LONG_REPLY;
	for (size_t i = 0; i < 40; i++) {
		fd[i] = request_status();
		rf_control_dispatch(control);
	}
	/* Each dispatch produces four steps. */
	for (int i = 0; i < 10; i++)
		rf_control_dispatch(control);
	for (size_t i = 0; i < 40; i++) {
		assert_int_equal(recv(fd[i], &got, sizeof(got), MSG_DONTWAIT),
				 sizeof(got.volume));
		close(fd[i]);
	}
}

static void next_request_waits_for_the_reply(void **state)
{
	const struct rf_ctl_request q = control_init_request(RF_CTL_VOLUME, "b");
	int fd = request_status();

	(void)state;
	test_env.rows = 1000;
	control_query(fd, &q);
	read_whole_reply(fd);
	assert_int_equal(control_next(fd), RF_CTL_ROW_VOLUME);
	assert_int_equal(got.volume.volume, 1);
	assert_int_equal(control_next(fd), RF_CTL_DONE);
	assert_int_equal(got.done.rows, 1);
	close(fd);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, control_setup, control_teardown)
	const struct CMUnitTest tests[] = {
		TEST(stuck_client_delays_nobody_and_can_continue),
		TEST(dispatch_returns_after_few_steps),
		TEST(all_clients_advance),
		TEST(next_request_waits_for_the_reply),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
