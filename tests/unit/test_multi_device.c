/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests how the fencer merges the results of several devices into one reply, using a mock
 * driver.
 */
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cmocka.h>

#include "fence/fencer/multi_device.h"
#include "fence/fencer/worker.h"

static struct fake {
	uint32_t result, can;
	uint64_t epoch, deferred_epoch, evidence;
	bool is_unreachable;
	uint8_t keys; /* Bitmap of the registered nodes. */
	int error, fd;
} fake[3];
static char asked[64]; /* Grant, Revoke or Evict, and the device */
static void *all;

static int start(void **state, char *const *params, char *err, size_t err_bytes)
{
	struct fake *f = &fake[params[0][strlen("device=/")] - 'a'];

	snprintf(err, err_bytes, "position=%d", (int)(f - fake) + 1);
	assert_string_equal(params[params[2] ? 2 : 1], err);
	*f = (struct fake){.fd = eventfd(0, 0), .can = rf_can_gate};
	*state = f;
	return 0;
}

static uint32_t able(void *state, char *text, size_t bytes)
{
	const struct fake *f = state;

	snprintf(text, bytes, "%d", (int)(f - fake) + 1);
	return f->can;
}

static void serve(void *state, const struct rf_fence_request *q, struct rf_fence_reply *reply)
{
	struct fake *f = state;

	f->evidence = q->evidence;
	sprintf(asked + strlen(asked), "%c%d", " GREVS"[q->verb], (int)(f - fake) + 1);
	reply->result = f->result;
	reply->error = f->error;
	reply->present[0] = f->keys;
	if (q->verb == RF_FENCE_STATUS)
		reply->epoch = f->epoch;
}

static int event_fd(void *state)
{
	return ((struct fake *)state)->fd;
}

static bool event(void *state, struct rf_fence_reply *reply)
{
	eventfd_t n;

	reply->epoch = 5;
	rf_reply_set_text(reply, "shut");
	return !eventfd_read(event_fd(state), &n);
}

static void stop(void *state)
{
	close(event_fd(state));
}

static struct rf_driver one = {.start = start,
			       .get_caps = able,
			       .serve = serve,
			       .event_fd = event_fd,
			       .read_event = event,
			       .stop = stop};

static int up(void **state)
{
	static char *const params[] = {"device=/a", "device=/b", "device=/c", NULL};
	char err[100];

	(void)state;
	one.can = rf_can_reservation;
	return rf_multi_device_start(&one, &all, params, err, sizeof(err));
}

static int down(void **state)
{
	(void)state;
	rf_multi_device_stop(all);
	return 0;
}

static struct rf_fence_reply ask(uint32_t verb)
{
	struct rf_fence_request q = {.verb = verb, .epoch = 5};
	struct rf_fence_reply r = {.result = RF_FENCE_FAILED};

	*asked = 0;
	rf_multi_device_serve(all, &q, &r);
	return r;
}

static bool drained(uint32_t result)
{
	return result == RF_FENCE_OK || result == RF_FENCE_STALE;
}

/* Every combination of the six results. */
static void proof_needs_all_devices(void **state)
{
	(void)state;
	for (unsigned n = 0; n < 6 * 6 * 6; n++) {
		bool proof = true;

		for (unsigned i = 0, rest = n; i < 3; i++, rest /= 6) {
			fake[i].result = rest % 6;
			proof &= drained(rest % 6);
		}
		assert_int_equal(ask(RF_FENCE_EVICT).result == RF_FENCE_OK, n == 0);
		assert_int_equal(ask(RF_FENCE_GRANT).result == RF_FENCE_OK, n == 0);
		assert_int_equal(drained(ask(RF_FENCE_REVOKE).result), proof);
		assert_string_equal(asked, "R1R2R3");
	}
}

static void gates_open_all_or_none(void **state)
{
	(void)state;
	one.can = rf_can_gate;
	fake[1].result = RF_FENCE_BUSY;
	assert_int_equal(ask(RF_FENCE_GRANT).result, RF_FENCE_BUSY);
	assert_string_equal(asked, "G1G2R1");
	fake[1].result = RF_FENCE_OK;
	assert_int_equal(ask(RF_FENCE_GRANT).result, RF_FENCE_OK);
	fake[1].result = RF_FENCE_FAILED; /* a renewal: the next one may do */
	assert_int_equal(ask(RF_FENCE_GRANT).result, RF_FENCE_FAILED);
	assert_string_equal(asked, "G1G2G3");
}

static void worst_result_is_reported(void **state)
{
	(void)state;
	fake[0].result = fake[2].result = RF_FENCE_FAILED;
	fake[2].error = EBADE;
	assert_int_equal(ask(RF_FENCE_GRANT).error, EBADE);
	fake[1].result = RF_FENCE_STALE;
	assert_int_equal(ask(RF_FENCE_EVICT).result, RF_FENCE_STALE);
	assert_string_equal(asked, "E1E2");
}

static void capabilities_and_events_are_merged(void **state)
{
	struct rf_fence_reply r = {0};

	(void)state;
	fake[1].can |= 190u << RF_FENCE_HOLDS_SHIFT;
	fake[2].can |= 65u << RF_FENCE_HOLDS_SHIFT;
	assert_int_equal(rf_multi_device_get_caps(all, r.text, sizeof(r.text)), fake[1].can);
	fake[2].can = 0;
	assert_int_equal(rf_multi_device_get_caps(all, r.text, sizeof(r.text)), 0);
	assert_string_equal(r.text, "3");
	assert_false(rf_multi_device_read_event(all, &r));
	eventfd_write(fake[1].fd, 1);
	assert_true(rf_multi_device_read_event(all, &r));
	assert_string_equal(r.text, "device 2 of 3: shut");
}

static void status_has_the_lowest_epoch(void **state)
{
	(void)state;
	fake[0].epoch = fake[2].epoch = 9;
	fake[1].epoch = 7;
	assert_int_equal(ask(RF_FENCE_STATUS).epoch, 7);
	fake[2].epoch = 0;
	assert_int_equal(ask(RF_FENCE_STATUS).epoch, 0);
	fake[2].result = RF_FENCE_FAILED;
	assert_int_equal(ask(RF_FENCE_STATUS).result, RF_FENCE_FAILED);
}

static enum rf_device_presence get_presence(void *state)
{
	const struct fake *f = state;

	if (f->deferred_epoch)
		return RF_DEVICE_DEFERRED;
	return f->is_unreachable ? RF_DEVICE_UNREACHABLE : RF_DEVICE_PRESENT;
}

static void defer(void *state, uint64_t epoch)
{
	((struct fake *)state)->deferred_epoch = epoch;
}

static int start_with_missing_device(void **state)
{
	static char *const params[] = {"device=/a", "device=/b", "device=/c",
				       "missing-devices=1", NULL};
	char err[100];

	(void)state;
	one.can = rf_can_reservation;
	one.get_presence = get_presence;
	one.defer = defer;
	assert_int_equal(rf_multi_device_start(&one, &all, params, err, sizeof(err)), 0);
	fake[1].result = RF_FENCE_FAILED;
	fake[1].is_unreachable = true;
	return 0;
}

static void only_unreachable_devices_are_tolerated(void **state)
{
	(void)state;
	for (unsigned n = 0; n < 8 * 8; n++) {
		unsigned failing = n % 8, unreachable = n / 8 & failing;

		for (unsigned i = 0; i < 3; i++) {
			fake[i].result = failing >> i & 1 ? RF_FENCE_FAILED : RF_FENCE_OK;
			fake[i].is_unreachable = unreachable >> i & 1;
		}
		assert_int_equal(ask(RF_FENCE_EVICT).result == RF_FENCE_OK,
				 failing == unreachable && __builtin_popcount(failing) <= 1);
		assert_int_equal(ask(RF_FENCE_STATUS).present[0], 7 & ~unreachable);
	}
}

static void a_missing_device_limits_the_evidence(void **state)
{
	const struct rf_fence_request evict = {.verb = RF_FENCE_EVICT,
					       .epoch = 5,
					       .evidence = RF_FENCE_FIRST | RF_FENCE_FOLLOWS |
							   RF_FENCE_DRAINED};
	struct rf_fence_reply r = {0};

	(void)state;
	rf_multi_device_serve(all, &evict, &r);
	assert_int_equal(fake[2].evidence, RF_FENCE_FIRST | RF_FENCE_DRAINED);
	ask(RF_FENCE_GRANT);
	/* The device has returned, but is not fenced yet. */
	fake[1].is_unreachable = false;
	fake[1].result = RF_FENCE_OK;
	assert_int_equal(ask(RF_FENCE_REVOKE).present[0], 0x5);
	assert_int_equal(ask(RF_FENCE_REVOKE).device_count, 0);
	ask(RF_FENCE_GRANT);
	assert_int_equal(ask(RF_FENCE_REVOKE).present[0], 0x7);
}

static void a_revoke_reports_the_failed_write_of_any_device(void **state)
{
	(void)state;
	fake[1].error = ETIME;
	assert_int_equal(ask(RF_FENCE_REVOKE).result, RF_FENCE_OK);
	assert_int_equal(ask(RF_FENCE_REVOKE).error, ETIME);
}

static void a_wait_hides_no_error(void **state)
{
	(void)state;
	fake[0].result = fake[2].result = RF_FENCE_FAILED;
	fake[0].error = EINPROGRESS;
	fake[2].error = EIO;
	assert_int_equal(ask(RF_FENCE_EVICT).error, EIO);
	fake[2].result = RF_FENCE_OK;
	assert_int_equal(ask(RF_FENCE_EVICT).error, EINPROGRESS);
}

static void only_a_leader_fences_a_returning_device(void **state)
{
	struct rf_fence_reply r = {0};

	(void)state;
	ask(RF_FENCE_EVICT);
	assert_int_equal(fake[1].deferred_epoch, 0);
	ask(RF_FENCE_GRANT);
	assert_int_equal(fake[1].deferred_epoch, 5);
	ask(RF_FENCE_REVOKE);
	assert_int_equal(fake[1].deferred_epoch, 0);
	ask(RF_FENCE_GRANT);
	eventfd_write(fake[2].fd, 1);
	assert_true(rf_multi_device_read_event(all, &r));
	assert_int_equal(fake[1].deferred_epoch, 0);
}

static pthread_barrier_t all_lanes;
static atomic_uint running_jobs, excess_jobs, visits[RF_DEVICES_MAX];

static void wait_for_all_lanes(void *count)
{
	excess_jobs += ++running_jobs > RF_WORKER_LANES;
	pthread_barrier_wait(&all_lanes);
	running_jobs--;
	++*(atomic_uint *)count;
}

static void keep_counter(void *count)
{
	(void)count;
}

static bool run_job_in_lane(void *ctx, unsigned i)
{
	struct rf_worker *w = rf_worker_create(wait_for_all_lanes, keep_counter, &visits[i]);

	(void)ctx;
	rf_worker_start(w);
	while (!rf_worker_is_idle(w))
		rf_workers_wait(3600000);
	rf_worker_destroy(w);
	return true;
}

/* The alarm ends this test if the lanes do not overlap or if a lane misses a completion. */
static void pool_status_shows_a_key_on_one_device(void **state)
{
	static char *const params[] = {"device=/a", "device=/b", "pool=1", NULL};
	char err[100];

	(void)state;
	assert_int_equal(rf_multi_device_start(&one, &all, params, err, sizeof(err)), 0);
	fake[0].keys = fake[1].keys = 0x5;
	assert_int_equal(ask(RF_FENCE_STATUS).partial_node, 0);
	fake[1].keys = 0x7;
	assert_int_equal(ask(RF_FENCE_STATUS).present[0], 0x5);
	assert_int_equal(ask(RF_FENCE_STATUS).partial_node, 2);
}

static void lanes_are_parallel_and_bounded(void **state)
{
	(void)state;
	alarm(120);
	pthread_barrier_init(&all_lanes, NULL, RF_WORKER_LANES);
	rf_workers_for_each(0, RF_DEVICES_MAX, run_job_in_lane, NULL);
	alarm(0);
	assert_int_equal(excess_jobs, 0);
	for (unsigned i = 0; i < RF_DEVICES_MAX; i++)
		assert_int_equal(visits[i], 1);
}

static void key_loss_hides_no_other_defect(void **state)
{
	const uint32_t key_loss = RF_FENCE_DEFECT | RF_FENCE_LOSES_KEYS;
	char text[16];

	(void)state;
	fake[0].can = fake[1].can = fake[2].can = rf_can_reservation | key_loss;
	assert_int_equal(rf_multi_device_get_caps(all, text, sizeof(text)) & key_loss,
			 key_loss);
	fake[1].can &= ~RF_FENCE_LOSES_KEYS;
	assert_true(rf_fence_has_defect(rf_multi_device_get_caps(all, text, sizeof(text))));
	assert_string_equal(text, "2");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(proof_needs_all_devices, up, down),
		cmocka_unit_test_setup_teardown(gates_open_all_or_none, up, down),
		cmocka_unit_test_setup_teardown(worst_result_is_reported, up, down),
		cmocka_unit_test_setup_teardown(capabilities_and_events_are_merged, up, down),
		cmocka_unit_test_setup_teardown(status_has_the_lowest_epoch, up, down),
		cmocka_unit_test_setup_teardown(only_unreachable_devices_are_tolerated,
						start_with_missing_device, down),
		cmocka_unit_test_setup_teardown(only_a_leader_fences_a_returning_device,
						start_with_missing_device, down),
		cmocka_unit_test_setup_teardown(a_missing_device_limits_the_evidence,
						start_with_missing_device, down),
		cmocka_unit_test_setup_teardown(a_revoke_reports_the_failed_write_of_any_device,
						up, down),
		cmocka_unit_test_setup_teardown(a_wait_hides_no_error, up, down),
		cmocka_unit_test_teardown(pool_status_shows_a_key_on_one_device, down),
		cmocka_unit_test(lanes_are_parallel_and_bounded),
		cmocka_unit_test_setup_teardown(key_loss_hides_no_other_defect, up, down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
