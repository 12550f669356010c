/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A target that does not serve the volume, for whatever reason: the daemon hears of it before
 * it claims. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "asked.h"
#include "one_lab.h"

/* A server that is away, goes away, comes back: the daemon hears it without asking, and no
 * revoke waits for a server that was never asked to let anything in. */
static void test_away(void **state)
{
	struct rf_fence_reply r;
	struct fencer f;
	int status;

	(void)state;
	f = start_target(&lab, 1, "1000");
	r = said(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	assert_int_equal(r.can, 0);
	assert_non_null(strstr(r.text, "no answer from nbd+unix:///?socket="));
	assert_int_equal(call(&f, RF_FENCE_EVICT, 1, A, 1).result, RF_FENCE_FAILED);
	assert_int_equal(call(&f, RF_FENCE_REVOKE, 1, 0, 0).result, RF_FENCE_FAILED);
	assert_int_equal(call(&f, RF_FENCE_REVOKE, 1, A, 1).result, RF_FENCE_OK);

	assert_true(lab_serve(&lab, NULL, false));
	r = said(&f, RF_FENCE_HELLO_ID, RF_FENCE_OK);
	assert_int_equal(r.can, RF_FENCE_CAN_EVICT | RF_FENCE_CAN_DRAIN | RF_FENCE_CAN_EXPECT |
					RF_FENCE_AT_TARGET);
	lab_epoch(&lab, -1, 2, 1, A, RF_EPOCH_CLAIMED);
	assert_int_equal(call(&f, RF_FENCE_GRANT, 1, A, 2).result, RF_FENCE_OK);

	/* told to end, nbdkit waits for its clients: the fencer is none that stays */
	assert_int_equal(kill(lab.pid, SIGTERM), 0);
	said(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	LAB_WAIT(waitpid(lab.pid, &status, WNOHANG) == lab.pid);
	lab.pid = 0;
	assert_int_equal(call(&f, RF_FENCE_REVOKE, 1, A, 2).result, RF_FENCE_FAILED);
	finish(&f);
}

/* A server of another area would refuse every claim: said before there is one. */
static void test_refused(void **state)
{
	char uri[400], key[400];
	const char *argv[] = {
		"ringfence-fencer", "target", uri, key, "area=0123456789abcdef0123456789abcdef",
		"volume=0",         "node=1", NULL};
	struct rf_fence_reply r;
	struct fencer f;

	(void)state;
	snprintf(uri, sizeof(uri), "uri=nbd+unix:///?socket=%s", lab.sock);
	snprintf(key, sizeof(key), "key-file=%s", lab.key);
	assert_true(lab_serve(&lab, NULL, false));
	f = start(argv, &r);
	r = said(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	assert_non_null(strstr(r.text, "refuses this node"));
	finish(&f);
}

#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		T(test_away),
		T(test_refused),
	};

	if (!lab_can_run())
		return 77;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
