/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that repeated requests do not pile up in the queue of a busy fencer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "fence/fencer/driver.h"
#include "fence/fencer/requests.h"

static int daemon_fd;

static void submit(struct rf_fence_request r)
{
	r.magic = RF_FENCE_MAGIC;
	assert_int_equal(send(daemon_fd, &r, sizeof(r), 0), sizeof(r));
}

static struct rf_fence_request expect_request(uint32_t verb, uint64_t id)
{
	struct rf_fence_request r;

	assert_true(rf_requests_dequeue(&r));
	assert_int_equal(r.verb, verb);
	assert_int_equal(r.id, id);
	return r;
}

static void confirmations_do_not_hide_a_revoke(void **state)
{
	struct rf_fence_request r;

	(void)state;
	for (uint64_t ns = 1; ns <= 1000; ns++) {
		submit((struct rf_fence_request){.verb = RF_FENCE_CONFIRM, .read_ns = ns});
		assert_false(rf_fencer_has_request());
	}
	submit((struct rf_fence_request){.verb = RF_FENCE_REVOKE, .id = 2});
	assert_true(rf_fencer_has_urgent_request());
	assert_int_equal(expect_request(RF_FENCE_CONFIRM, 0).read_ns, 1000);
	expect_request(RF_FENCE_REVOKE, 2);
	assert_false(rf_requests_dequeue(&r));
}

static void a_repeated_eviction_replaces_the_queued_one(void **state)
{
	struct rf_fence_request r;

	(void)state;
	submit((struct rf_fence_request){
		.verb = RF_FENCE_EVICT, .id = 2, .epoch = 5, .evidence = RF_FENCE_FIRST});
	submit((struct rf_fence_request){
		.verb = RF_FENCE_EVICT, .id = 3, .epoch = 5, .volume = 1});
	submit((struct rf_fence_request){
		.verb = RF_FENCE_EVICT, .id = 4, .epoch = 5, .evidence = RF_FENCE_QUIET});
	submit((struct rf_fence_request){.verb = RF_FENCE_EVICT, .id = 5, .epoch = 6});
	assert_int_equal(expect_request(RF_FENCE_EVICT, 3).evidence, 0);
	assert_int_equal(expect_request(RF_FENCE_EVICT, 4).evidence,
			 RF_FENCE_FIRST | RF_FENCE_QUIET);
	assert_int_equal(expect_request(RF_FENCE_EVICT, 5).evidence, 0);
	assert_false(rf_requests_dequeue(&r));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(confirmations_do_not_hide_a_revoke),
		cmocka_unit_test(a_repeated_eviction_replaces_the_queued_one),
	};
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair) || dup2(pair[0], RF_FENCE_FD) < 0)
		return 1;
	daemon_fd = pair[1];
	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
