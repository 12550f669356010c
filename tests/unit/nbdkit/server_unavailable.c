/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests that the fencer notifies the daemon, before any claim, if the NBD server does not serve
 * the volume.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fencer_harness.h"
#include "fixture.h"

/* A server that is away, goes away, comes back: the daemon hears it without asking, and no
 * revoke waits for a server that was never asked to let anything in. */
static void test_server_unavailable(void **state)
{
	struct rf_fence_reply r;
	struct fencer f;
	int status;

	(void)state;
	f = start_target(&lab, 1, "1000");
	r = wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	assert_int_equal(r.can, 0);
	assert_non_null(strstr(r.text, "Cannot reach nbd+unix:///?socket="));
	assert_int_equal(call_fencer(&f, RF_FENCE_EVICT, 1, A, 1).result, RF_FENCE_FAILED);
	assert_int_equal(call_fencer(&f, RF_FENCE_REVOKE, 1, 0, 0).result, RF_FENCE_FAILED);
	assert_int_equal(call_fencer(&f, RF_FENCE_REVOKE, 1, A, 1).result, RF_FENCE_OK);

	assert_true(lab_serve(&lab, NULL, false));
	r = wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_OK);
	assert_int_equal(r.can, RF_FENCE_CAN_EVICT | RF_FENCE_CAN_DRAIN | RF_FENCE_CAN_EXPECT |
					RF_FENCE_AT_TARGET);
	lab_epoch(&lab, -1, 2, 1, A, RF_EPOCH_CLAIMED);
	assert_int_equal(call_fencer(&f, RF_FENCE_GRANT, 1, A, 2).result, RF_FENCE_OK);

	/* told to end, nbdkit waits for its clients: the fencer is none that stays */
	assert_int_equal(kill(lab.pid, SIGTERM), 0);
	wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	LAB_WAIT(waitpid(lab.pid, &status, WNOHANG) == lab.pid);
	lab.pid = 0;
	assert_int_equal(call_fencer(&f, RF_FENCE_REVOKE, 1, A, 2).result, RF_FENCE_FAILED);
	stop_fencer(&f);
}

/* A server of another area would refuse every claim: said before there is one. */
static void test_server_of_other_area(void **state)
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
	f = spawn_fencer(argv, &r);
	r = wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	assert_non_null(strstr(r.text, "rejects this node"));
	stop_fencer(&f);
}

/* The null plugin accepts every export, and sends no description of the status export. */
static void test_server_without_status(void **state)
{
	struct rf_fence_reply r;
	struct fencer f;

	(void)state;
	lab.pid = fork();
	assert_true(lab.pid >= 0);
	if (!lab.pid) {
		execlp("nbdkit", "nbdkit", "--exit-with-parent", "-U", lab.sock, "null", "4096",
		       NULL);
		_exit(127);
	}
	LAB_WAIT(access(lab.sock, F_OK) == 0);
	f = start_target(&lab, 1, "5000");
	do
		r = wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	while (!strstr(r.text, "Upgrade ringfence on the server"));
	assert_int_equal(r.can, 0);
	stop_fencer(&f);
}

/* Restart the server with this state directory, or none. Returns the identity in the HELLO of
 * a new fencer. */
static uint64_t restart_server(const char *state_dir)
{
	char param[400];
	const char *extra[] = {param, NULL};
	struct fencer f;
	uint64_t identity;

	snprintf(param, sizeof(param), "state-dir=%s/%s", lab.dir, state_dir ? state_dir : "");
	lab_stop(&lab);
	assert_true(lab_serve(&lab, state_dir ? extra : NULL, false));
	f = start_target(&lab, 1, "5000");
	identity = wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_OK).identity;
	stop_fencer(&f);
	assert_int_not_equal(identity, 0);
	return identity;
}

static void test_identity_is_durable_and_unique(void **state)
{
	uint64_t first = restart_server("a"), stateless = restart_server(NULL);
	char command[700];

	(void)state;
	assert_int_equal(restart_server("a"), first);
	assert_int_equal(restart_server(NULL), stateless);
	assert_int_not_equal(restart_server("b"), first);
	snprintf(command, sizeof(command), "cp -a %s/a %s/copy", lab.dir, lab.dir);
	assert_int_equal(system(command), 0);
	assert_int_not_equal(restart_server("copy"), first);
}

static void test_new_server_is_reported(void **state)
{
	uint64_t first = restart_server("a"), second;
	struct rf_fence_reply r;
	struct fencer f = start_target(&lab, 1, "5000");

	(void)state;
	assert_int_equal(wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_OK).identity,
			 first);
	second = restart_server("b");
	assert_int_equal(call_fencer(&f, RF_FENCE_STATUS, 1, A, 0).result, RF_FENCE_OK);
	r = wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_OK);
	assert_int_equal(r.identity, second);
	assert_int_equal(r.can & (RF_FENCE_AT_ANY | RF_FENCE_UNSAFE), RF_FENCE_AT_TARGET);
	stop_fencer(&f);
}

/* A switch at a server that the daemon does not know must not count as a proof. */
static void test_switch_at_new_server_fails(void **state)
{
	struct fencer f;
	struct rf_fence_reply r;
	uint64_t second;

	(void)state;
	restart_server("a");
	f = start_target(&lab, 1, "5000");
	wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_OK);
	second = restart_server("b");
	lab_epoch(&lab, -1, 1, 1, A, RF_EPOCH_CLAIMED);
	r = call_fencer(&f, RF_FENCE_EVICT, 1, A, 1);
	assert_int_equal(r.result, RF_FENCE_FAILED);
	assert_non_null(strstr(r.text, "different NBD server"));
	assert_int_equal(wait_for_fencer_event(&f, RF_FENCE_SHUT_ID, RF_FENCE_OK).epoch, 1);
	assert_int_equal(wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_OK).identity,
			 second);
	lab_epoch(&lab, -1, 2, 1, A, RF_EPOCH_CLAIMED);
	assert_int_equal(call_fencer(&f, RF_FENCE_EVICT, 1, A, 2).result, RF_FENCE_OK);
	stop_fencer(&f);
}

#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		T(test_server_unavailable),     T(test_server_of_other_area),
		T(test_server_without_status),  T(test_identity_is_durable_and_unique),
		T(test_new_server_is_reported), T(test_switch_at_new_server_fails),
	};

	if (!lab_can_run())
		return 77;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
