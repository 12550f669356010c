/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the helper client and the serving loop with real helper processes. */
#include <fcntl.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "daemon/io/helper_client.h"
#include "io_support.h"

#define KEYS 64u

/* The flags of a request select what the helper does. */
enum { SEND_FDS = 1, SEND_PARTS = 2, STOP_SELF = 4, EXIT = 8 };

struct reply {
	uint32_t key, handled; /* handled: the number of earlier requests */
	uint64_t value;
	bool is_partial;
};

static struct fixture {
	struct rf_loop *loop;
	struct rf_helper_client client;
	struct rf_helper_slot slot[KEYS];
	struct rf_helper_ops ops;
	struct reply reply;
	struct {
		struct reply reply;
		int fd[RF_HELPER_FDS];
		bool has_request, was_pending;
		uint64_t at_ns;
	} seen[2 * KEYS];
	unsigned replies, timeouts, exits, retries_left;
	bool had_pending;
} f;

/* ---- the helper process ---- */

static void handle_request(struct rf_helper_server *server, const struct rf_helper_request *q)
{
	struct reply *r = server->reply;

	if (q->flags & STOP_SELF)
		raise(SIGSTOP);
	if (q->flags & EXIT)
		_exit(0);
	if (q->flags & SEND_PARTS) {
		*r = (struct reply){.key = q->key, .is_partial = true};
		rf_helper_send_reply(server);
	}
	for (unsigned i = 0; q->flags & SEND_FDS && i < RF_HELPER_FDS; i++)
		server->fd[i] = eventfd(7 + i, 0);
	r->key = q->key;
	r->value = q->value;
	r->handled = *(uint32_t *)server->ctx;
}

static void count_request(void *ctx, const struct rf_helper_request *q)
{
	(void)q;
	++*(uint32_t *)ctx;
}

static void serve_requests(void *arg, int socket)
{
	uint32_t handled = 0;
	struct reply reply;

	(void)arg;
	rf_helper_serve(&(struct rf_helper_server){.socket = socket,
						   .ctx = &handled,
						   .reply = &reply,
						   .reply_bytes = sizeof(reply),
						   .handle = handle_request,
						   .after_reply = count_request});
}

static void report_and_exit(void *arg, int socket)
{
	(void)arg;
	rf_packet_send(socket, "short", 5, NULL, 0);
	rf_packet_send(socket, &(struct reply){.value = 42}, sizeof(struct reply), NULL, 0);
}

/* ---- the client ---- */

static int submit(uint32_t key, uint32_t flags, uint64_t delay_ns)
{
	return rf_helper_client_submit(
		&f.client, (struct rf_helper_request){key, flags, 1000 + key}, delay_ns);
}

/* Keeps the first descriptor and leaves the second to the client. */
static void record_reply(void *ctx, const struct rf_helper_request *q, int fd[RF_HELPER_FDS])
{
	unsigned n = f.replies++;

	assert_ptr_equal(ctx, &f);
	if (q)
		assert_int_equal(q->key, f.reply.key);
	f.seen[n].reply = f.reply;
	f.seen[n].has_request = q != NULL;
	f.seen[n].was_pending = rf_helper_client_is_pending(&f.client, f.reply.key);
	f.seen[n].at_ns = rf_loop_clock_ns();
	memcpy(f.seen[n].fd, fd, sizeof(f.seen[n].fd));
	fd[0] = -1;
	if (f.retries_left) {
		f.retries_left--;
		assert_int_equal(submit(f.reply.key, 0, 20 * MS), 0);
	}
}

static void record_exit(void *ctx, bool had_pending)
{
	(void)ctx;
	f.exits++;
	f.had_pending = had_pending;
}

static void record_timeout(void *ctx, const struct rf_helper_request *q)
{
	(void)ctx;
	assert_int_equal(q->flags, STOP_SELF);
	f.timeouts++;
}

static bool is_partial(const void *reply)
{
	return ((const struct reply *)reply)->is_partial;
}

static int start_without_loop(void **state)
{
	(void)state;
	f = (struct fixture){.ops = {.on_reply = record_reply,
				     .on_exit = record_exit,
				     .is_partial = is_partial},
			     .client = {.ops = &f.ops,
					.ctx = &f,
					.reply = &f.reply,
					.reply_bytes = sizeof(f.reply),
					.slot = f.slot,
					.slots = KEYS}};
	return rf_helper_client_start(&f.client, "test-helper", serve_requests, NULL);
}

static int start_with_loop(void **state)
{
	int rc = start_without_loop(state);

	f.loop = io_loop();
	rf_helper_client_attach(&f.client, f.loop);
	return rc;
}

static int stop_helper(void **state)
{
	(void)state;
	rf_helper_client_stop_and_wait(&f.client);
	if (f.loop)
		rf_loop_close(f.loop);
	return 0;
}

struct goal {
	const unsigned *counter;
	unsigned value;
};

static bool is_reached(void *goal)
{
	return *((struct goal *)goal)->counter >= ((struct goal *)goal)->value;
}

static void run_until(const unsigned *counter, unsigned value)
{
	uint64_t until_ns = rf_loop_clock_ns() + LIMIT_NS;
	struct goal goal = {counter, value};
	struct pollfd p;

	if (f.loop)
		io_run(f.loop, is_reached, &goal, LIMIT_NS);
	while (!is_reached(&goal) && rf_loop_clock_ns() < until_ns)
		rf_helper_client_poll(&f.client, &p, 1, until_ns);
	assert_int_equal(*counter, value);
}

static void wait_for_state(int option)
{
	siginfo_t info;

	assert_int_equal(waitid(P_PID, (id_t)f.client.process.pid, &info, option | WNOWAIT), 0);
}

static bool is_reaped(void *pid)
{
	return kill(*(pid_t *)pid, 0) < 0 && errno == ESRCH;
}

/* ---- tests ---- */

static void replies_match_their_requests(void **state)
{
	static const uint32_t keys[] = {5, 0, KEYS - 1, 2};

	(void)state;
	for (unsigned i = 0; i < 4; i++)
		assert_int_equal(submit(keys[i], 0, 0), 0);
	assert_int_equal(submit(5, 0, 0), -EBUSY);
	assert_int_equal(submit(KEYS, 0, 0), -EINVAL);
	assert_true(rf_helper_client_is_pending(&f.client, 5));
	assert_false(rf_helper_client_is_pending(&f.client, 1));
	run_until(&f.replies, 4);
	for (unsigned i = 0; i < 4; i++) {
		assert_int_equal(f.seen[i].reply.value, 1000 + keys[i]);
		assert_int_equal(f.seen[i].reply.handled, i);
		assert_true(f.seen[i].has_request);
		assert_false(f.seen[i].was_pending);
	}
}

static void request_is_pending_until_the_last_part(void **state)
{
	(void)state;
	submit(3, SEND_PARTS, 0);
	submit(1, 0, 0);
	run_until(&f.replies, 3);
	assert_true(f.seen[0].was_pending);
	assert_false(f.seen[1].was_pending);
	assert_int_equal(f.seen[1].reply.key, 3);
}

static void descriptors_are_passed_and_closed_unless_kept(void **state)
{
	char path[64];
	eventfd_t value;

	(void)state;
	submit(0, SEND_FDS, 0);
	submit(1, 0, 0);
	run_until(&f.replies, 2);
	assert_int_equal(fcntl(f.seen[0].fd[0], F_GETFD), FD_CLOEXEC);
	assert_int_equal(eventfd_read(f.seen[0].fd[0], &value), 0);
	assert_int_equal(value, 7);
	assert_true(f.seen[0].fd[1] >= 0);
	assert_int_equal(fcntl(f.seen[0].fd[1], F_GETFD), -1);
	assert_int_equal(f.seen[1].fd[0], -1);
	/* The helper's socket is descriptor 3, and it has closed its own copies. */
	snprintf(path, sizeof(path), "/proc/%d/fd/4", (int)f.client.process.pid);
	assert_int_equal(readlink(path, (char[8]){0}, 8), -1);
	close(f.seen[0].fd[0]);
}

static void retries_wait_for_their_delay(void **state)
{
	(void)state;
	f.retries_left = 2;
	submit(9, 0, 10 * LIMIT_NS);
	submit(4, 0, 0);
	run_until(&f.replies, 3);
	for (unsigned i = 1; i < 3; i++) {
		assert_int_equal(f.seen[i].reply.key, 4);
		assert_true(f.seen[i].at_ns >= f.seen[i - 1].at_ns + 20 * MS);
	}
	assert_int_equal(submit(9, 0, 0), 0); /* replaces the request that was not sent */
	run_until(&f.replies, 4);
	assert_false(rf_helper_client_is_pending(&f.client, 9));
}

static void hung_request_times_out_and_is_not_sent_again(void **state)
{
	uint64_t began_ns = rf_loop_clock_ns();

	(void)state;
	f.ops.on_timeout = record_timeout;
	f.ops.timeout_ns = 30 * MS;
	submit(0, STOP_SELF, 0);
	run_until(&f.timeouts, 1);
	assert_true(rf_loop_clock_ns() >= began_ns + 30 * MS);
	assert_int_equal(submit(0, 0, 0), -EBUSY);
	wait_for_state(WSTOPPED);
	f.ops.timeout_ns = LIMIT_NS;
	submit(1, 0, 1);
	kill(f.client.process.pid, SIGCONT);
	run_until(&f.replies, 2);
	assert_int_equal(f.seen[1].reply.key, 1);
	assert_int_equal(f.seen[1].reply.handled, 1);
	assert_int_equal(f.timeouts, 1);
}

static void full_socket_delays_requests_and_loses_none(void **state)
{
	const int smallest = 1;
	uint64_t answered = 0;

	(void)state;
	setsockopt(f.client.process.fd, SOL_SOCKET, SO_SNDBUF, &smallest, sizeof(smallest));
	submit(0, STOP_SELF, 0);
	wait_for_state(WSTOPPED);
	for (uint32_t key = 1; key < KEYS; key++)
		assert_int_equal(submit(key, 0, 0), 0);
	assert_true(f.client.sent < KEYS);
	assert_true(f.client.timer.at_ns >= f.client.retry_ns); /* the loop does not spin */
	kill(f.client.process.pid, SIGCONT);
	run_until(&f.replies, KEYS);
	for (unsigned i = 0; i < KEYS; i++)
		answered |= 1ull << f.seen[i].reply.key;
	assert_int_equal(answered, UINT64_MAX);
}

static void exit_is_reported_after_the_last_reply(void **state)
{
	pid_t pid = f.client.process.pid;

	(void)state;
	submit(0, STOP_SELF, 0);
	wait_for_state(WSTOPPED);
	submit(1, EXIT, 0);
	submit(2, 0, 0); /* stays unread, so the client receives ECONNRESET first */
	kill(pid, SIGCONT);
	wait_for_state(WEXITED);
	run_until(&f.exits, 1);
	assert_int_equal(f.replies, 1);
	assert_true(f.had_pending);
	assert_false(rf_helper_client_is_running(&f.client));
	assert_false(rf_helper_client_is_pending(&f.client, 2));
	assert_int_equal(submit(0, 0, 0), -EPIPE);
	assert_true(is_reaped(&pid));
}

static void killed_helper_is_reaped_and_can_be_replaced(void **state)
{
	pid_t pid = f.client.process.pid;

	(void)state;
	assert_int_equal(rf_helper_client_start(&f.client, "second", serve_requests, NULL),
			 -EBUSY);
	kill(pid, SIGKILL);
	wait_for_state(WEXITED);
	assert_int_equal(submit(0, 0, 0), -EPIPE);
	run_until(&f.exits, 1);
	assert_false(f.had_pending);
	assert_int_equal(rf_helper_client_start(&f.client, "second", report_and_exit, NULL), 0);
	pid = f.client.process.pid;
	run_until(&f.exits, 2);
	assert_int_equal(f.replies, 1);
	assert_int_equal(f.seen[0].reply.value, 42);
	assert_false(f.seen[0].has_request);
	assert_true(io_run(f.loop, is_reaped, &pid, LIMIT_NS));
}

static void poll_returns_for_other_descriptors(void **state)
{
	struct pollfd p[2] = {[1] = {.fd = eventfd(1, 0), .events = POLLIN}};
	pid_t pid = f.client.process.pid;

	(void)state;
	rf_helper_client_poll(&f.client, p, 2, UINT64_MAX);
	assert_int_equal(p[1].revents, POLLIN);
	close(p[1].fd);
	rf_helper_client_stop_and_wait(&f.client);
	assert_true(is_reaped(&pid));
}

#define WITH_LOOP(test) cmocka_unit_test_setup_teardown(test, start_with_loop, stop_helper)
#define WITHOUT_LOOP(test) {#test "_without_loop", test, start_without_loop, stop_helper, NULL}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_LOOP(replies_match_their_requests),
		WITH_LOOP(request_is_pending_until_the_last_part),
		WITH_LOOP(descriptors_are_passed_and_closed_unless_kept),
		WITH_LOOP(retries_wait_for_their_delay),
		WITH_LOOP(hung_request_times_out_and_is_not_sent_again),
		WITH_LOOP(full_socket_delays_requests_and_loses_none),
		WITH_LOOP(exit_is_reported_after_the_last_reply),
		WITH_LOOP(killed_helper_is_reaped_and_can_be_replaced),
		WITHOUT_LOOP(retries_wait_for_their_delay),
		WITHOUT_LOOP(hung_request_times_out_and_is_not_sent_again),
		WITHOUT_LOOP(exit_is_reported_after_the_last_reply),
		WITHOUT_LOOP(poll_returns_for_other_descriptors),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
