/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the connection limit of the control socket. The tests check which clients are accepted
 * or disconnected at the limit, and that a rejected client receives the reason.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "control_support.h"
#include "daemon/control/client.h"
#include "daemon/lib/sys/nofile_limit.h"
#include "tools/libringfence/client.h"

static int fds[RF_CONTROL_CLIENTS_MAX];

/* All seats are taken by clients that asked just now. */
static void fill(void)
{
	for (unsigned i = 0; i < RF_CONTROL_CLIENTS_MAX; i++) {
		fds[i] = control_open_client();
		assert_int_equal(control_code_of(fds[i], RF_CTL_STATUS, ""), RF_EXIT_YES);
	}
}

static void empty(void)
{
	for (unsigned i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		close(fds[i]);
}

static void expect_turned_away(int fd, const char *why)
{
	assert_int_equal(control_next(fd), RF_CTL_DONE);
	assert_int_equal(got.done.code, RF_EXIT_AGAIN);
	if (!strstr(got.done.text, why))
		fail_msg("\"%s\" does not say \"%s\"", got.done.text, why);
	assert_int_equal(control_next(fd), 0);
	close(fd);
}

static void connections_are_limited(void **state)
{
	int one_more;

	(void)state;
	fill();
	expect_turned_away(control_open_client(), "too many clients");
	close(fds[7]);
	fds[7] = control_open_client(); /* the seat is free again */
	assert_int_equal(control_code_of(fds[7], RF_CTL_STATUS, ""), RF_EXIT_YES);
	one_more = control_open_client();
	expect_turned_away(one_more, "too many clients");
	empty();
}

/* A monitoring script that leaks its connections. */
static void idle_client_is_evicted(void **state)
{
	struct client *oldest = &control->client[3];
	int fd;

	(void)state;
	fill();
	for (unsigned i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		control->client[i].last_request_ns -= 60000000000ull;
	oldest->last_request_ns -= 1000000000ull;
	fd = control_open_client();
	assert_int_equal(control_code_of(fd, RF_CTL_STATUS, ""), RF_EXIT_YES);
	for (unsigned i = 0; i < RF_CONTROL_CLIENTS_MAX; i++) {
		struct rf_ctl_done d;

		if (recv(fds[i], &d, sizeof(d), MSG_DONTWAIT) != sizeof(d))
			continue;
		assert_int_equal(d.code, RF_EXIT_AGAIN);
		assert_non_null(strstr(d.text, "was idle for 61 s"));
		assert_int_equal(recv(fds[i], &d, sizeof(d), MSG_DONTWAIT), 0);
		close(fds[i]);
		fds[i] = fd;
		fd = -1; /* one only */
	}
	assert_int_equal(fd, -1);
	empty();
}

static void subscribers_leave_free_slots(void **state)
{
	(void)state;
	for (unsigned i = 0; i < RF_CONTROL_SLOTS; i++) {
		fds[i] = control_open_client();
		assert_int_equal(
			control_code_of(fds[i], i % 2 ? RF_CTL_WATCH : RF_CTL_RUN, "a"),
			RF_EXIT_YES);
		control->client[i].last_request_ns = 0; /* no reason to end it */
	}
	for (unsigned i = RF_CONTROL_SLOTS; i < RF_CONTROL_CLIENTS_MAX; i++) {
		fds[i] = control_open_client();
		assert_int_equal(control_code_of(fds[i], RF_CTL_WATCH, "a"), RF_EXIT_AGAIN);
		assert_int_equal(control_code_of(fds[i], RF_CTL_RUN, "a"), RF_EXIT_AGAIN);
		assert_int_equal(control_code_of(fds[i], RF_CTL_STATUS, ""), RF_EXIT_YES);
	}
	empty();
}

/* Whether the request came before or after the refusal. */
static void rejected_client_gets_reason(void **state)
{
	struct rf_ctl_request q = {.verb = RF_CTL_STATUS};
	struct rf_ctl_done done;
	int before, after;

	(void)state;
	fill();
	after = rf_ctl_connect(control_path);
	control_expect_nothing(fds[0]);
	assert_int_equal(rf_ctl_send(after, &q, NULL, 0), 0);
	assert_int_equal(rf_ctl_read_reply(after, 0, NULL, NULL, &done), 0);
	assert_int_equal(done.code, RF_EXIT_AGAIN);
	before = rf_ctl_connect(control_path);
	for (int i = 0; i < 2; i++) /* one stays unread */
		assert_int_equal(rf_ctl_send(before, &q, NULL, 0), 0);
	control_expect_nothing(fds[0]);
	assert_int_equal(rf_ctl_read_reply(before, 0, NULL, NULL, &done), 0);
	assert_int_equal(done.code, RF_EXIT_AGAIN);
	assert_int_equal(rf_ctl_read_reply(before, 0, NULL, NULL, &done), -EPIPE);
	close(before);
	close(after);
	empty();
}

/* Whoever waits to be accepted keeps the socket readable: no busy loop for that. */
static void fd_limit_rejects_without_spinning(void **state)
{
	struct rlimit before, none;
	int asks = control_open_client(), late;

	(void)state;
	assert_int_equal(control_code_of(asks, RF_CTL_STATUS, ""), RF_EXIT_YES);
	getrlimit(RLIMIT_NOFILE, &before);
	late = dup(asks); /* the number that the next client will have */
	close(late);
	none = (struct rlimit){(rlim_t)late + 1, before.rlim_max};
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &none), 0);
	for (int i = 0; i < 2; i++)
		expect_turned_away(control_open_client(), "LimitNOFILE");
	control_expect_nothing(asks);
	for (unsigned i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		control->client[i].last_request_ns = 0;
	late = control_open_client(); /* in the place of the one that asks nothing */
	assert_int_equal(control_code_of(late, RF_CTL_STATUS, ""), RF_EXIT_YES);
	setrlimit(RLIMIT_NOFILE, &before);
	expect_turned_away(asks, "was idle for");
	close(late);
}

int main(void)
{
#define SERVED(test) cmocka_unit_test_setup_teardown(test, control_setup, control_teardown)
	const struct CMUnitTest tests[] = {
		SERVED(connections_are_limited),           SERVED(idle_client_is_evicted),
		SERVED(subscribers_leave_free_slots),      SERVED(rejected_client_gets_reason),
		SERVED(fd_limit_rejects_without_spinning),
	};

	rf_nofile_limit_raise(0, NULL, 0);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
