/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the fallback between fence methods in the real fencer's `chain` mode. A wrapper of exec
 * starts this test program as each method, and the driver name selects how the method behaves.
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
#define EVICTS RF_FENCE_CAN_EVICT
#define GATES (RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN)

static pid_t pid;
static int fd = -1;
static uint64_t next_id;

/* There is no page cache here, so every request is for the drivers. */
bool rf_flusher_handle_request(const struct rf_fence_request *request)
{
	(void)request;
	return false;
}

/* ---- a way: obeys, except for verbs that its name says ---- */

/* driver=CHARACTER: e evicts, g gates, n nothing; then letters of what it does not do:
 * E evict, G grant, R revoke fail; S stale; D dies, H hangs at a grant; F fails;
 * W drains for longer than another way would be waited for; L is late to say hello;
 * K is kept out by a reservation; O refuses its first grant only, P, too, and finds a newer
 * epoch at the next. A is at the storage (e) or at the gate (g); B reports an older write at a
 * grant; Q fails its first revoke only; U fails a status. T delays each grant. X is unsafe. */
static uint32_t result_of(const char *how, const struct rf_fence_request *q)
{
	static unsigned grants, revokes;
	char letter = q->verb == RF_FENCE_EVICT    ? 'E'
		      : q->verb == RF_FENCE_GRANT  ? 'G'
		      : q->verb == RF_FENCE_REVOKE ? 'R'
						   : '-';

	if (strchr(how, 'S'))
		return RF_FENCE_STALE;
	if (letter == 'G' && strchr(how, 'K'))
		return RF_FENCE_UNCERTAIN;
	if ((letter == 'G' && strchr(how, 'B')) ||
	    (letter == 'R' && strchr(how, 'Q') && !revokes++) ||
	    (q->verb == RF_FENCE_STATUS && strchr(how, 'U')))
		return RF_FENCE_FAILED;
	if (letter == 'G' && strpbrk(how, "OP"))
		return !grants++          ? RF_FENCE_FAILED
		       : strchr(how, 'P') ? RF_FENCE_STALE
					  : RF_FENCE_OK;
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
	r.can = *how == 'e' ? EVICTS : *how == 'g' ? GATES : 0;
	if (strchr(how, 'A'))
		r.can |= *how == 'e' ? RF_FENCE_AT_RESERVATION : RF_FENCE_AT_GATE;
	if (strchr(how, 'X'))
		r.can |= RF_FENCE_UNSAFE;
	send(RF_FENCE_FD, &r, sizeof(r), MSG_NOSIGNAL);
	if (r.result != RF_FENCE_OK)
		return 1;
	while (recv(RF_FENCE_FD, &q, sizeof(q), 0) == (ssize_t)sizeof(q)) {
		if (q.verb == RF_FENCE_GRANT && strchr(how, 'D'))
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
		r.error = r.result == RF_FENCE_UNCERTAIN ? EBADE : 0;
		r.epoch = r.result == RF_FENCE_STALE ? 99 : q.epoch;
		if (r.result == RF_FENCE_FAILED && strchr(how, 'B'))
			r.error = EINPROGRESS;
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

static struct rf_fence_reply launch(const char *a, const char *b, const char *c)
{
	const char *const how[] = {a, b, c};
	char text[3][32], *argv[5] = {patience};
	unsigned n = patience != NULL;
	int fds[2];

	for (unsigned i = 0; i < 3 && how[i]; i++) {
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

static void start(uint32_t can, const char *a, const char *b, const char *c)
{
	struct rf_fence_reply r = launch(a, b, c);

	assert_int_equal(r.verb, 0);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_int_equal(r.can, can);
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

static void first_method_succeeds(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start(EVICTS | GATES, "e", "g", NULL);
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

static void falls_back_to_next_method(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start(EVICTS, "eE", "e", NULL);
	r = ask(RF_FENCE_EVICT, 5);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_int_equal(r.error, 0);
	assert_string_equal(r.text, "e: served 1"); /* of the one that did it */
	assert_int_equal(r.can, EVICTS);
	assert_string_equal(r.driver, "e"); /* the one that is in force */
}

/* Not verified: not counted, and said. The gate is what is left. */
static void unverified_eviction_falls_back(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start(EVICTS | GATES, "eEG", "g", NULL);
	r = ask(RF_FENCE_EVICT, 5);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_int_equal(r.can, GATES);
	r = ask(RF_FENCE_GRANT, 5);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_int_equal(r.can, GATES);
	assert_string_equal(r.driver, "g");
	assert_int_equal(result(RF_FENCE_VERIFY, 5), RF_FENCE_OK);
}

/* The data passes through the gate: a reservation does not replace it. */
/* A gate that opens makes no leader of a host whose writes the device refuses. */
static void failed_grant_keeps_node_out(void **state)
{
	(void)state;
	start(EVICTS | GATES, "eK", "g", NULL);
	assert_int_equal(ask(RF_FENCE_GRANT, 5).result, RF_FENCE_FAILED);
	assert_int_equal(ask(RF_FENCE_GRANT, 5).result, RF_FENCE_FAILED);
}

static void gate_refuses(void **state)
{
	(void)state;
	start(EVICTS | GATES, "e", "gG", "n");
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_FAILED);
}

static void expiry_is_last_resort(void **state)
{
	(void)state;
	start(EVICTS, "eEG", "n", NULL);
	assert_int_equal(result(RF_FENCE_EVICT, 5), RF_FENCE_FAILED);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
}

/* The way that evicts is slow to start: the one that enforces nothing must not do instead. */
static void first_method_times_out(void **state)
{
	(void)state;
	early = 5;
	start(EVICTS, "eL", "n", NULL);
	early = 0;
	receive(); /* of the last one asked for */
	assert_int_equal(result(RF_FENCE_EVICT, 6), RF_FENCE_OK);
	assert_int_equal(result(RF_FENCE_GRANT, 6), RF_FENCE_OK);
}

/* A gate that has not said yet that it is one may be open, of an earlier incarnation. */
static void too_early_to_be_drained(void **state)
{
	(void)state;
	early = 5;
	early_verb = RF_FENCE_REVOKE;
	start(GATES, "gL", "n", NULL);
	early = 0;
	early_verb = RF_FENCE_GRANT;
	receive(); /* of the last one asked for */
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
	end(NULL);
	start(0, "gF", "n", NULL); /* nor is one that fails known to be shut */
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_FAILED);
}

static void all_methods_fail(void **state)
{
	(void)state;
	start(EVICTS, "eEG", "eG", NULL);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_FAILED);
}

static void stale_result_takes_precedence(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start(EVICTS | GATES, "e", "gS", NULL);
	r = ask(RF_FENCE_GRANT, 5);
	assert_int_equal(r.result, RF_FENCE_STALE);
	assert_int_equal(r.epoch, 99);
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_STALE);
}

static void drained_by_the_gate(void **state)
{
	(void)state;
	start(EVICTS | GATES, "eR", "g", NULL);
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
}

static void not_drained(void **state)
{
	(void)state;
	start(EVICTS | GATES, "e", "gR", NULL);
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_FAILED);
}

static void drains_slowly(void **state)
{
	(void)state;
	start(EVICTS | GATES, "e", "gW", NULL);
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
}

static void one_method_exits(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start(EVICTS | GATES, "eD", "g", NULL);
	r = ask(RF_FENCE_GRANT, 5);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_int_equal(r.can, GATES);
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
}

static struct rf_fence_reply until_said(uint32_t can, const char *driver)
{
	struct rf_fence_reply r;

	do
		r = receive();
	while (r.verb || r.can != can || strcmp(r.driver, driver) != 0);
	return r;
}

/* Who refused an epoch is offered it again, is not waited for, and counts once it granted. */
static void refusing_method_can_grant_later(void **state)
{
	bool granted = false, said = false;
	struct rf_fence_reply r;

	(void)state;
	start(EVICTS | GATES, "eO", "g", NULL);
	assert_int_equal(result(RF_FENCE_EVICT, 5), RF_FENCE_OK);
	assert_string_equal(ask(RF_FENCE_GRANT, 5).driver, "g");
	request(RF_FENCE_GRANT, 5);
	while (!granted || !said) { /* in any order */
		r = receive();
		granted |= r.verb == RF_FENCE_GRANT && r.result == RF_FENCE_OK;
		said |= !r.verb && r.can == (EVICTS | GATES) && !strcmp(r.driver, "eO");
	}
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
}

static void a_newer_epoch_is_found_later(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start(EVICTS | GATES, "eP", "g", NULL);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
	request(RF_FENCE_GRANT, 5);
	do
		r = receive();
	while (r.verb || r.id != RF_FENCE_SHUT_ID);
	assert_int_equal(r.epoch, 5);
	assert_int_equal(r.result, RF_FENCE_STALE);
}

/* Also where nobody else has a deadline, so that no later grant would come by itself: said
 * again after a while, which makes the daemon grant again. */
static void failed_method_is_retried(void **state)
{
	(void)state;
	start(EVICTS, "eO", "n", NULL);
	assert_string_equal(ask(RF_FENCE_GRANT, 5).driver, "none");
	until_said(EVICTS, "none");
	request(RF_FENCE_GRANT, 5);
	until_said(EVICTS, "eO");
}

static void unsafe_gate_names_the_failed_fence(void **state)
{
	struct rf_fence_reply r = launch("eAG", "gAX", NULL);

	(void)state;
	assert_false(r.can & RF_FENCE_UNSAFE);
	request(RF_FENCE_GRANT, 5);
	while (r.verb || !(r.can & RF_FENCE_UNSAFE))
		r = receive();
	assert_non_null(strstr(r.text, "The fence `eAG` has failed"));
}

/* Who is of no use here has nothing to say about what is drained. */
static void unavailable_methods_drain_nothing(void **state)
{
	(void)state;
	start(0, "eF", "n", NULL);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
	end(NULL);
	start(EVICTS | GATES, "eER", "gG", NULL);
	assert_int_equal(result(RF_FENCE_EVICT, 5), RF_FENCE_FAILED);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_FAILED); /* weak, and drains */
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
}

/* What refuses at the storage is named, wherever it stands in the order. */
static void storage_before_gate(void **state)
{
	(void)state;
	start(EVICTS | GATES, "g", "e", NULL);
	assert_int_equal(result(RF_FENCE_EVICT, 5), RF_FENCE_OK);
	assert_string_equal(ask(RF_FENCE_GRANT, 5).driver, "e");
}

/* The grant of an epoch that is over must not make it the one that is led. */
static void revoked_while_granting(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start(EVICTS, "eH", "n", NULL);
	request(RF_FENCE_GRANT, 5);
	request(RF_FENCE_REVOKE, 5);
	r = receive();
	assert_int_equal(r.verb, RF_FENCE_GRANT);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	r = receive();
	assert_int_equal(r.verb, RF_FENCE_REVOKE);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_string_equal(r.driver,
			    "eH"); /* nothing is led: what the next could be held by */
}

/* Started again, it can do what it could, but what is led now it does not hold; said even
 * if another way can do the same. */
static void restarted_method_does_not_hold_epoch(void **state)
{
	(void)state;
	start(EVICTS, "eD", "n", NULL);
	assert_string_equal(ask(RF_FENCE_GRANT, 5).driver, "none");
	until_said(EVICTS, "none");
	request(RF_FENCE_REVOKE, 5);
	until_said(EVICTS, "eD"); /* what the next one would be held by */
	end(NULL);
	start(EVICTS, "eD", "e", NULL);
	request(RF_FENCE_GRANT, 5);
	until_said(EVICTS, "e"); /* dead */
	until_said(EVICTS, "e"); /* and back */
}

/* Started again, it is one of those that count, until it dies again; and later each time. */
static void exited_methods_are_restarted(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start(EVICTS | GATES, "eD", "g", NULL);
	for (unsigned i = 0; i < 2; i++) {
		request(RF_FENCE_GRANT, 5 + i); /* kills it */
		do
			r = receive();
		while (r.verb || r.can != GATES);
		do
			r = receive();
		while (r.verb || r.can != (EVICTS | GATES));
		request(RF_FENCE_EVICT, 7);
		r = receive();
		assert_int_equal(r.verb, RF_FENCE_EVICT);
		assert_int_equal(r.result, RF_FENCE_OK);
		assert_string_equal(r.driver, "g");
	}
}

/* All that can evict has died: the request fails and says why, and so does a HELLO. */
static void all_methods_exit(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start(EVICTS, "eD", NULL, NULL);
	request(RF_FENCE_GRANT, 5);
	r = receive();
	assert_int_equal(r.verb, 0);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_int_equal(r.can, 0);
	assert_string_equal(r.text, "The fencer process for the eD fence exited unexpectedly");
	r = receive();
	assert_int_equal(r.verb, RF_FENCE_GRANT);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_string_equal(r.text, "eD: The fencer process exited unexpectedly");
	r = ask(RF_FENCE_EVICT, 6);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_int_equal(r.error, EPIPE);
	assert_string_equal(r.text, "eD: The fencer process has failed or exited");
}

static void one_method_cannot_start(void **state)
{
	(void)state;
	start(GATES, "eF", "g", NULL);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
	assert_string_equal(
		ask(RF_FENCE_EVICT, 6).text,
		"No fence of this volume supports the operation that ringfenced requested");
}

static void no_method_can_start(void **state)
{
	struct rf_fence_reply r = launch("eF", NULL, NULL);

	(void)state;
	assert_int_equal(r.verb, 0);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_string_equal(r.text, "eF: no such device");
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_FAILED);
}

/* What it cannot understand about its patience, it does not guess. */
static void invalid_timeout_is_rejected(void **state)
{
	static char *const bad[] = {"grant-ms=0", "evict-ms=soon", "evict-ms="};

	(void)state;
	for (unsigned i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
		patience = bad[i];
		assert_string_equal(launch("e", "g", NULL).text,
				    "Failed to start the fencer processes for this volume's "
				    "fences: Invalid argument");
		assert_int_equal(end(NULL), -1); /* with an error */
	}
}

/* A stuck fence at a server holds up the gate's grant once, and its renewals never. */
static void one_method_hangs(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	patience = "grant-ms=1000";
	start(EVICTS | GATES, "eH", "g", NULL);
	r = ask(RF_FENCE_GRANT, 5);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_int_equal(r.can, GATES);
	assert_string_equal(r.text, "eH: The request to the fencer process timed out");
	assert_string_equal(ask(RF_FENCE_GRANT, 5).text, "g: served 2");
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_OK);
}

#define BOTH (EVICTS | GATES | RF_FENCE_AT_RESERVATION | RF_FENCE_AT_GATE)

static void older_write_prevents_leading(void **state)
{
	(void)state;
	start(BOTH, "eAB", "gA", NULL);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_FAILED);
}

static void silent_reservation_prevents_leading(void **state)
{
	(void)state;
	patience = "grant-ms=1000";
	start(BOTH, "eAH", "gA", NULL);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_FAILED);
}

static void reservation_may_exceed_equal_share(void **state)
{
	(void)state;
	patience = "grant-ms=6000";
	start(BOTH, "eAT", "gA", "n");
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
}

static void older_gate_prevents_registration(void **state)
{
	struct rf_fence_reply r;

	(void)state;
	start(BOTH, "eA", "gAQ", NULL);
	assert_int_equal(result(RF_FENCE_GRANT, 5), RF_FENCE_OK);
	assert_int_equal(result(RF_FENCE_REVOKE, 5), RF_FENCE_FAILED);
	r = ask(RF_FENCE_EVICT, 7);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_int_equal(r.error, EBUSY);
	/* The chain has revoked the gate again. The gate answers its requests in order. */
	assert_int_equal(result(RF_FENCE_VERIFY, 7), RF_FENCE_OK);
	r = ask(RF_FENCE_EVICT, 7);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_string_equal(r.text, "eA: served 4"); /* It never saw the first EVICT. */
}

static void standby_drains_older_gate(void **state)
{
	(void)state;
	start(BOTH, "eA", "gAQ", NULL);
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
	start(BOTH, "gA", "eA", NULL);
	r = ask(RF_FENCE_STATUS, 0);
	assert_int_equal(r.result, RF_FENCE_OK);
	assert_int_equal(r.epoch, 7);
}

static void status_fails_without_a_fresh_view(void **state)
{
	(void)state;
	start(BOTH, "eAU", "gA", NULL);
	assert_int_equal(result(RF_FENCE_STATUS, 0), RF_FENCE_FAILED);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_teardown(f, end)
	const struct CMUnitTest tests[] = {
		TEST(first_method_succeeds),
		TEST(falls_back_to_next_method),
		TEST(unverified_eviction_falls_back),
		TEST(gate_refuses),
		TEST(failed_grant_keeps_node_out),
		TEST(expiry_is_last_resort),
		TEST(first_method_times_out),
		TEST(too_early_to_be_drained),
		TEST(all_methods_fail),
		TEST(stale_result_takes_precedence),
		TEST(drained_by_the_gate),
		TEST(not_drained),
		TEST(one_method_exits),
		TEST(refusing_method_can_grant_later),
		TEST(a_newer_epoch_is_found_later),
		TEST(failed_method_is_retried),
		TEST(unsafe_gate_names_the_failed_fence),
		TEST(unavailable_methods_drain_nothing),
		TEST(storage_before_gate),
		TEST(revoked_while_granting),
		TEST(restarted_method_does_not_hold_epoch),
		TEST(exited_methods_are_restarted),
		TEST(one_method_hangs),
		TEST(older_write_prevents_leading),
		TEST(silent_reservation_prevents_leading),
		TEST(reservation_may_exceed_equal_share),
		TEST(older_gate_prevents_registration),
		TEST(standby_drains_older_gate),
		TEST(status_has_the_epoch_of_the_storage),
		TEST(status_fails_without_a_fresh_view),
		cmocka_unit_test(invalid_timeout_is_rejected),
		TEST(drains_slowly),
		TEST(all_methods_exit),
		TEST(one_method_cannot_start),
		TEST(no_method_can_start),
	};

	rf_chain_set_method_main(run_fake_method);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
