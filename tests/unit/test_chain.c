/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the real fencer's `chain` mode, in which every fence must work. This program also acts
 * as each fence, and the driver name selects how that fence behaves.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "fence/fencer/cache/flusher.h"
#include "fence/fencer/chain/chain.h"
#include "ringfence/fence.h"

#define LIMIT_MS 30000
#define EVICTS (RF_FENCE_CAN_EVICT | RF_FENCE_AT_RESERVATION)
#define GATES (RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN | RF_FENCE_AT_GATE)
#define BOTH (EVICTS | GATES)

static pid_t pid;
static int fd = -1;
static uint64_t next_id;

/* There is no page cache here, so every request is for the drivers. */
bool rf_flusher_handle_request(const struct rf_fence_request *request)
{
	(void)request;
	return false;
}

/*
 * The first letter of a driver name is e for a reservation or g for a gate. Each further letter
 * adds a fault:
 *
 *   E, G, R  Every evict, grant or revoke fails.
 *   O, Q     Only the first grant or revoke fails.
 *   U        Every status request fails.
 *   S        Every request is stale.
 *   D, H     The process exits or hangs at a grant.
 *   V        The process exits at a verify request.
 *   T, W     A grant or a revoke is slow.
 *   F, L     The fence fails to start, or starts late.
 *   X        The fence reports an unsafe setup.
 */
static uint32_t result_of(const char *how, const struct rf_fence_request *q)
{
	static unsigned grants, revokes;
	char letter = q->verb == RF_FENCE_EVICT    ? 'E'
		      : q->verb == RF_FENCE_GRANT  ? 'G'
		      : q->verb == RF_FENCE_REVOKE ? 'R'
		      : q->verb == RF_FENCE_STATUS ? 'U'
						   : '-';

	if (strchr(how, 'S'))
		return RF_FENCE_STALE;
	if ((letter == 'G' && strchr(how, 'O') && !grants++) ||
	    (letter == 'R' && strchr(how, 'Q') && !revokes++))
		return RF_FENCE_FAILED;
	return strchr(how, letter) ? RF_FENCE_FAILED : RF_FENCE_OK;
}

static int run_fake_method(char **argv)
{
	const char *how = argv[1];
	struct rf_fence_reply r = {.magic = RF_FENCE_MAGIC};
	struct rf_fence_request q;
	unsigned served = 0;

	if (strchr(how, 'F')) {
		r.result = RF_FENCE_FAILED;
		snprintf(r.text, sizeof(r.text), "no such device");
	}
	if (strchr(how, 'L'))
		poll(NULL, 0, 1000);
	r.can = *how == 'e' ? EVICTS : GATES;
	if (strchr(how, 'X'))
		r.can |= RF_FENCE_UNSAFE;
	send(RF_FENCE_FD, &r, sizeof(r), MSG_NOSIGNAL);
	if (r.result != RF_FENCE_OK)
		return 1;
	while (recv(RF_FENCE_FD, &q, sizeof(q), 0) == (ssize_t)sizeof(q)) {
		if ((q.verb == RF_FENCE_GRANT && strchr(how, 'D')) ||
		    (q.verb == RF_FENCE_VERIFY && strchr(how, 'V')))
			return 1;
		if (q.verb == RF_FENCE_GRANT && strchr(how, 'H'))
			continue;
		if (q.verb == RF_FENCE_REVOKE && strchr(how, 'W'))
			poll(NULL, 0, 2000);
		if (q.verb == RF_FENCE_GRANT && strchr(how, 'T'))
			poll(NULL, 0, 2200);
		r.verb = q.verb;
		r.id = q.id;
		r.result = result_of(how, &q);
		r.error = r.result == RF_FENCE_FAILED ? EIO : 0;
		r.epoch = r.result == RF_FENCE_STALE ? 99 : q.epoch;
		if (q.verb == RF_FENCE_STATUS)
			r.epoch = *how == 'e' ? 7 : 3;
		r.admitted = ++served;
		r.refused_by[RF_FENCE_REFUSED_STALE] = 1;
		snprintf(r.text, sizeof(r.text), "served %u", served);
		send(RF_FENCE_FD, &r, sizeof(r), MSG_NOSIGNAL);
	}
	return 0;
}

/* ---- the daemon's side ---- */

static struct rf_fence_reply receive(void)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};
	struct rf_fence_reply r = {0};

	assert_int_equal(poll(&p, 1, LIMIT_MS), 1);
	assert_int_equal(recv(fd, &r, sizeof(r), 0), sizeof(r));
	return r;
}

static char *patience; /* a parameter of the chain itself */
static uint64_t early; /* an epoch that is asked for before anybody said hello, */
static uint32_t early_verb = RF_FENCE_GRANT; /* and what is asked */

static void request(uint32_t verb, uint64_t epoch)
{
	struct rf_fence_request q = {
		.magic = RF_FENCE_MAGIC, .verb = verb, .id = ++next_id, .epoch = epoch};

	assert_int_equal(send(fd, &q, sizeof(q), 0), sizeof(q));
}

/* Asks again and again: the answers before the first hello are all failures. */
static struct rf_fence_reply insist(void)
{
	struct rf_fence_reply r;

	for (;;) {
		request(early_verb, early);
		r = receive();
		if (!r.verb)
			return r;
		assert_int_equal(r.result, RF_FENCE_FAILED);
		poll(NULL, 0, 20); /* meanwhile the quick one says hello */
	}
}

static struct rf_fence_reply launch(const char *a, const char *b)
{
	const char *const how[] = {a, b};
	char text[2][32], *argv[4] = {patience};
	unsigned n = patience != NULL;
	int fds[2];

	for (unsigned i = 0; i < 2; i++) {
		snprintf(text[i], sizeof(text[i]), "driver=%s", how[i]);
		argv[n++] = text[i];
	}
	patience = NULL;
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds), 0);
	pid = fork();
	assert_true(pid >= 0);
	if (!pid) {
		close(fds[0]);
		if (fds[1] != RF_FENCE_FD)
			dup2(fds[1], RF_FENCE_FD);
		_exit(rf_chain_run(argv));
	}
	close(fds[1]);
	fd = fds[0];
	return early ? insist() : receive();
}

static void start(const char *a, const char *b)
{
	struct rf_fence_reply r = launch(a, b);

	assert_int_equal(r.verb, 0);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_int_equal(r.can, BOTH);
}

static int end(void **state)
{
	int status;

	(void)state;
	early = 0;
	early_verb = RF_FENCE_GRANT;
	if (fd >= 0)
		close(fd);
	fd = -1;
	return waitpid(pid, &status, 0) == pid && WIFEXITED(status) && !WEXITSTATUS(status)
		       ? 0
		       : -1;
}

static struct rf_fence_reply ask(uint32_t verb, uint64_t epoch)
{
	struct rf_fence_reply r;

	request(verb, epoch);
	do
		r = receive();
	while (!r.verb); /* HELLO: what it can do has changed */
	assert_int_equal(r.verb, verb);
	assert_int_equal(r.id, next_id);
	return r;
}

static uint32_t result(uint32_t verb, uint64_t epoch)
{
	return ask(verb, epoch).result;
}

/* ---- tests ---- */

static void both_fences_work(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start("e", "g");
	assert_int_equal(result(RF_FENCE_REVOKE, 0), RF_FENCE_OK);
	r = ask(RF_FENCE_EVICT, 5);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_string_equal(r.text, "e: served 2");
	assert_string_equal(r.driver, "e");
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
	/* a renewal goes to the one with a deadline only */
	r = ask(RF_FENCE_GRANT, 5);
	assert_string_equal(r.text, "g: served 3");
	r = ask(RF_FENCE_STATUS, 0);
	assert_int_equal(r.admitted, 4 + 4);
	assert_int_equal(r.refused_by[RF_FENCE_REFUSED_STALE], 2);
	assert_int_equal(result(RF_FENCE_VERIFY, 5), RF_FENCE_OK);
	/* after a revoke everybody is asked again */
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
	assert_string_equal(ask(RF_FENCE_GRANT, 5).text, "e: served 7");
}

/* Returns how many requests the gate has received before this status request. */
static uint64_t count_gate_requests(unsigned reservation_requests)
{
	return ask(RF_FENCE_STATUS, 0).admitted - reservation_requests - 2;
}

static void failed_reservation_keeps_the_gate_closed(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start("eEG", "g");
	assert_int_equal(result(RF_FENCE_EVICT, 5), RF_FENCE_FAILED);
	for (unsigned i = 0; i < 2; i++) {
		r = ask(RF_FENCE_GRANT, 5);
		assert_int_equal(r.result, RF_FENCE_FAILED);
		assert_int_equal(r.error, EIO);
		assert_int_equal(r.can, BOTH);
	}
	assert_int_equal(count_gate_requests(3), 0);
}

static void silent_reservation_keeps_the_gate_closed(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	patience = "grant-ms=300";
	start("eH", "g");
	r = ask(RF_FENCE_GRANT, 5);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_string_equal(r.text, "eH: The request to the fencer process timed out");
	assert_int_equal(count_gate_requests(0), 0);
}

static void failed_grant_can_be_repeated(void **state)
{
	(void)state;
	start("eO", "g");
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_FAILED);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
}

static void failed_gate_fails_the_grant(void **state)
{
	(void)state;
	start("e", "gG");
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_FAILED);
}

static void slow_reservation_is_awaited(void **state)
{
	(void)state;
	patience = "grant-ms=30000";
	start("eT", "g");
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
}

/* Returns the next capability message with the result `wanted`. */
static struct rf_fence_reply await_hello(uint32_t wanted)
{
	struct rf_fence_reply r;

	do
		r = receive();
	while (r.verb || r.result != wanted);
	return r;
}

static void either_fence_fails_to_start(void **state)
{
	static const char *const rows[][3] = {{"eF", "g", "eF: no such device"},
					      {"e", "gF", "gF: no such device"}};

	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		struct rf_fence_reply r = launch(rows[i][0], rows[i][1]);

		assert_int_equal(r.result, RF_FENCE_FAILED);
		assert_string_equal(r.text, rows[i][2]);
		assert_int_equal(result(RF_FENCE_EVICT, 5), RF_FENCE_FAILED);
		assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_FAILED);
		assert_int_equal(end(NULL), 0);
	}
}

static void no_grant_while_a_fence_starts(void **state)
{
	(void)state;
	early = 5;
	start("eL", "g");
	receive(); /* This is the reply to the last early request. */
	assert_int_equal(result(RF_FENCE_EVICT, 5), RF_FENCE_OK);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
}

/* An earlier daemon may have left a gate open that is still starting or has failed. */
static void too_early_to_be_drained(void **state)
{
	(void)state;
	early = 5;
	early_verb = RF_FENCE_REVOKE;
	start("e", "gL");
	receive(); /* This is the reply to the last early request. */
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
	end(NULL);
	launch("e", "gF");
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_FAILED);
}

static void reservation_exits_during_the_grant(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start("eD", "g");
	request(RF_FENCE_GRANT, 5);
	r = await_hello(RF_FENCE_FAILED);
	assert_string_equal(r.text, "eD: The fencer process exited unexpectedly");
	assert_int_equal(r.can, BOTH);
	r = receive();
	assert_int_equal(r.verb, RF_FENCE_GRANT);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
}

static void restarted_reservation_must_accept_the_epoch(void **state)
{
	(void)state;
	start("eVO", "g");
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_FAILED);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
	request(RF_FENCE_VERIFY, 5);
	await_hello(RF_FENCE_FAILED);
	assert_int_equal(await_hello(RF_FENCE_OK).can, BOTH);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_FAILED);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
}

static void only_the_reservation_can_be_unsafe(void **state)
{
	(void)state;
	start("e", "gX");
	end(NULL);
	assert_int_equal(launch("eX", "g").can, BOTH | RF_FENCE_UNSAFE);
}

/* The grant of an epoch that is over must not make it the one that is led. */
static void revoked_while_granting(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start("eH", "g");
	request(RF_FENCE_GRANT, 5);
	request(RF_FENCE_REVOKE, 5);
	r = receive();
	assert_int_equal(r.verb, RF_FENCE_GRANT);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	r = receive();
	assert_int_equal(r.verb, RF_FENCE_REVOKE);
	assert_int_equal(r.result, RF_FENCE_OK);
}

static void stale_result_takes_precedence(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start("e", "gS");
	r = ask(RF_FENCE_GRANT, 5);
	assert_int_equal(r.result, RF_FENCE_STALE);
	assert_int_equal(r.epoch, 99);
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_STALE);
}

static void drained_by_the_gate(void **state)
{
	(void)state;
	start("eR", "g");
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
}

static void not_drained(void **state)
{
	(void)state;
	start("e", "gR");
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_FAILED);
}

static void drains_slowly(void **state)
{
	(void)state;
	start("e", "gW");
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
}

static void invalid_timeout_is_rejected(void **state)
{
	static char *const bad[] = {"grant-ms=0", "evict-ms=soon", "evict-ms="};

	(void)state;
	for (unsigned i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
		patience = bad[i];
		assert_string_equal(launch("e", "g").text,
				    "Failed to start the fencer processes for this volume's "
				    "fences: Invalid argument");
		assert_int_equal(end(NULL), -1); /* with an error */
	}
}

static void older_gate_prevents_registration(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start("e", "gQ");
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_FAILED);
	r = ask(RF_FENCE_EVICT, 7);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_int_equal(r.error, EBUSY);
	/* The chain has revoked the gate again. The gate answers its requests in order. */
	assert_int_equal(result(RF_FENCE_VERIFY, 7), RF_FENCE_OK);
	r = ask(RF_FENCE_EVICT, 7);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_string_equal(r.text, "e: served 4"); /* It never saw the first EVICT. */
}

static void standby_drains_older_gate(void **state)
{
	(void)state;
	start("e", "gQ");
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_FAILED);
	assert_int_equal(result(RF_FENCE_STATUS, 0), RF_FENCE_OK);
	/* The gate answers this request after the repeated revoke. */
	assert_int_equal(result(RF_FENCE_VERIFY, 7), RF_FENCE_OK);
	assert_int_equal(result(RF_FENCE_EVICT, 7), RF_FENCE_OK);
}

static void status_has_the_epoch_of_the_storage(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start("e", "g");
	r = ask(RF_FENCE_STATUS, 0);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_int_equal(r.epoch, 7);
}

static void status_fails_without_a_fresh_view(void **state)
{
	(void)state;
	start("eU", "g");
	assert_int_equal(result(RF_FENCE_STATUS, 0), RF_FENCE_FAILED);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_teardown(f, end)
	const struct CMUnitTest tests[] = {
		TEST(both_fences_work),
		TEST(failed_reservation_keeps_the_gate_closed),
		TEST(silent_reservation_keeps_the_gate_closed),
		TEST(failed_grant_can_be_repeated),
		TEST(failed_gate_fails_the_grant),
		TEST(slow_reservation_is_awaited),
		cmocka_unit_test(either_fence_fails_to_start),
		TEST(no_grant_while_a_fence_starts),
		TEST(too_early_to_be_drained),
		TEST(reservation_exits_during_the_grant),
		TEST(restarted_reservation_must_accept_the_epoch),
		TEST(only_the_reservation_can_be_unsafe),
		TEST(revoked_while_granting),
		TEST(stale_result_takes_precedence),
		TEST(drained_by_the_gate),
		TEST(not_drained),
		TEST(drains_slowly),
		cmocka_unit_test(invalid_timeout_is_rejected),
		TEST(older_gate_prevents_registration),
		TEST(standby_drains_older_gate),
		TEST(status_has_the_epoch_of_the_storage),
		TEST(status_fails_without_a_fresh_view),
	};

	rf_chain_set_method_main(run_fake_method);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
