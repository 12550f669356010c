/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the arbitration of local lock requests against a mock core that replies on demand. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/lib/format/timing.h"
#include "daemon/locks/arbiter.h"

#define EPOCH 7
#define SESSIONS 3u /* Session N uses connection N. Requests use later connections. */
#define CLIENT 10u
#define PENDING (-1)

static const struct rf_super super = {.id.nodes = 2, .lock_buckets = RF_LOCK_BUCKETS_MAX};
static struct rf_lock_owners owners;
static struct rf_arbiter arbiter;
static uint8_t records[RF_LOCK_BUCKETS_MAX][RF_LOCK_RECORD_BYTES];
static struct rf_lock_entry submitted[RF_CORE_LOCK_REQUESTS];
static struct rf_core_lock_request last_request;
static uint64_t now_ns = 1;
static uint32_t wait_ms; /* The wait time of the next requests. */
static uint32_t request_flags, places[RF_CORE_LOCK_REQUESTS];
static unsigned sync_work[RF_CONTROL_CLIENTS_MAX];
static bool has_luns, is_lun_stalled;
static bool is_unread[RF_CONTROL_CLIENTS_MAX];
static int results[RF_CONTROL_CLIENTS_MAX];

static unsigned get_core_mode(const char *name)
{
	return rf_lock_record_find(records[rf_lock_bucket(&super, name)], name).held;
}

static void store_entry(const struct rf_lock_entry *e)
{
	uint8_t next[RF_LOCK_RECORD_BYTES] = {0},
		*record = records[rf_lock_bucket(&super, e->name)];

	assert_true(rf_lock_record_update(next, record, e));
	memcpy(record, next, sizeof(next));
}

static const void *mock_get_record(void *ctx, uint32_t bucket)
{
	(void)ctx;
	return records[bucket];
}

static void complete(unsigned id, enum rf_core_lock_result result);

static void mock_submit(void *ctx, const struct rf_core_lock_request *q)
{
	struct rf_lock_entry *e = &submitted[q->id];

	(void)ctx;
	if (q->sets_place) {
		places[q->id] = q->mode;
		return;
	}
	if (q->cancels) {
		complete((unsigned)q->id, RF_CORE_LOCK_CONFLICT);
		return;
	}
	last_request = *q;
	assert_string_equal(e->name, "");
	for (unsigned i = 0; i < RF_CORE_LOCK_REQUESTS; i++)
		assert_string_not_equal(submitted[i].name, q->name);
	snprintf(e->name, sizeof(e->name), "%s", q->name);
	e->held = e->wanted = (uint8_t)q->mode;
	if (q->mode < get_core_mode(q->name))
		store_entry(e);
}

static void mock_probe(void *ctx, uint32_t client, int error)
{
	(void)ctx, (void)error;
	is_unread[client] = true;
}

static bool mock_has_unread_rows(void *ctx, uint32_t client)
{
	(void)ctx;
	return is_unread[client];
}

static bool mock_sync(void *ctx, uint32_t client, unsigned work)
{
	(void)ctx;
	sync_work[client] = work;
	return !has_luns;
}

static bool mock_has_stalled_lun(void *ctx)
{
	(void)ctx;
	return is_lun_stalled;
}

static void mock_reply(void *ctx, uint32_t client, const struct rf_ctl_lock_arg *lock,
		       const struct rf_lock_outcome *outcome)
{
	(void)ctx;
	assert_int_equal(results[client], PENDING);
	if (outcome->is_interim)
		return;
	assert_true(outcome->error || get_core_mode(lock->name) >= lock->mode);
	results[client] = outcome->error;
}

static void complete(unsigned id, enum rf_core_lock_result result)
{
	if (!submitted[id].name[0])
		return;
	if (result == RF_CORE_LOCK_OK)
		store_entry(&submitted[id]);
	submitted[id].name[0] = 0;
	rf_arbiter_on_reply(&arbiter, &(struct rf_core_lock_reply){.id = id, .result = result});
}

/* Report that a request waits for another host. */
static void block(unsigned id)
{
	rf_arbiter_on_reply(&arbiter,
			    &(struct rf_core_lock_reply){.id = id,
							 .result = RF_CORE_LOCK_CONFLICT,
							 .is_interim = true});
	rf_arbiter_advance(&arbiter, now_ns);
}

static void complete_all(void)
{
	for (rf_arbiter_advance(&arbiter, now_ns); arbiter.operations;
	     rf_arbiter_advance(&arbiter, now_ns))
		for (unsigned i = 0; i < RF_CORE_LOCK_REQUESTS; i++)
			complete(i, RF_CORE_LOCK_OK);
}

/* Discard everything except the two saved tables, as a crash of the daemon does. */
static void restart(void)
{
	static const struct rf_arbiter_ops ops = {
		mock_get_record,      mock_submit, mock_reply,          mock_probe,
		mock_has_unread_rows, mock_sync,   mock_has_stalled_lun};

	memset(submitted, 0, sizeof(submitted));
	memset(&arbiter, 0, sizeof(arbiter));
	arbiter.ops = &ops;
	arbiter.super = &super;
	arbiter.owners = &owners;
	rf_arbiter_init(&arbiter);
	assert_int_equal(rf_arbiter_set_epoch(&arbiter, EPOCH), 0);
}

static int setup(void **state)
{
	(void)state;
	wait_ms = request_flags = 0;
	has_luns = is_lun_stalled = false;
	memset(places, 0, sizeof(places));
	memset(is_unread, 0, sizeof(is_unread));
	memset(&owners, 0, sizeof(owners));
	for (unsigned i = 1; i <= SESSIONS; i++)
		owners.session[i].id = i;
	for (unsigned i = 0; i < RF_LOCK_BUCKETS_MAX; i++)
		rf_lock_record_init(records[i], &super.id, i, 1, EPOCH);
	restart();
	return 0;
}

static const char *name_of(unsigned lock)
{
	static char name[16];

	snprintf(name, sizeof(name), "lv%u", lock);
	return name;
}

static int request(unsigned client, uint64_t session, unsigned lock, unsigned mode,
		   unsigned flags)
{
	struct rf_ctl_lock_arg arg = {
		.session = session, .mode = (uint16_t)mode, .flags = (uint16_t)flags};

	arg.wait_ms = wait_ms;
	strcpy(arg.name, name_of(lock));
	results[client] = PENDING;
	rf_arbiter_enqueue(&arbiter, client,
			   &(struct rf_ctl_request){.epoch = EPOCH, .node = request_flags},
			   &arg);
	rf_arbiter_advance(&arbiter, now_ns);
	return results[client];
}

static int set(uint64_t session, unsigned lock, unsigned mode, unsigned flags)
{
	request(CLIENT, session, lock, mode, flags);
	complete_all();
	return results[CLIENT];
}

static void shared_lock_lasts_until_last_owner(void **state)
{
	(void)state;
	assert_int_equal(set(1, 0, RF_MODE_SHARED, 0), 0);
	assert_int_equal(set(2, 0, RF_MODE_SHARED, 0), 0);
	assert_true(last_request.joins);
	assert_int_equal(set(2, 0, RF_MODE_EXCLUSIVE, 0), EAGAIN);
	assert_int_equal(set(1, 0, RF_MODE_NONE, 0), 0);
	assert_int_equal(get_core_mode("lv0"), RF_MODE_SHARED);
	assert_int_equal(set(2, 0, RF_MODE_EXCLUSIVE, 0), 0);
	assert_int_equal(set(1, 0, RF_MODE_NONE, 0), 0);
	assert_int_equal(get_core_mode("lv0"), RF_MODE_EXCLUSIVE);
	assert_int_equal(set(2, 0, RF_MODE_SHARED, 0), 0);
	assert_int_equal(get_core_mode("lv0"), RF_MODE_SHARED);
}

static void unlock_precedes_later_waiter(void **state)
{
	const struct rf_ctl_lock_arg unlock = {.session = 1, .name = "lv0"};

	(void)state;
	assert_int_equal(set(1, 0, RF_MODE_SHARED, 0), 0);
	wait_ms = UINT32_MAX;
	request(CLIENT + 1, 2, 0, RF_MODE_SHARED, 0);
	block(0);
	results[CLIENT] = PENDING;
	rf_arbiter_enqueue(&arbiter, CLIENT, &(struct rf_ctl_request){.epoch = EPOCH}, &unlock);
	request(CLIENT + 2, 3, 0, RF_MODE_SHARED, 0);
	assert_int_equal(get_core_mode("lv0"), RF_MODE_NONE);
	complete_all();
	assert_int_equal(results[CLIENT], 0);
}

static void pass_ms(uint32_t ms)
{
	now_ns += ms * RF_MS_NS;
	rf_arbiter_advance(&arbiter, now_ns);
}

static void offer_passes_to_next_waiter(void **state)
{
	(void)state;
	wait_ms = UINT32_MAX;
	request_flags = RF_CTL_PROBED;
	request(CLIENT, 1, 0, RF_MODE_EXCLUSIVE, 0);
	request(CLIENT + 1, 2, 0, RF_MODE_EXCLUSIVE, 0);
	complete(0, RF_CORE_LOCK_OK);
	pass_ms(1);
	pass_ms(1999);
	assert_int_equal(results[CLIENT], PENDING);
	pass_ms(1);
	assert_int_equal(results[CLIENT], EBUSY);
	assert_int_equal(get_core_mode("lv0"), RF_MODE_NONE);
	for (unsigned i = 0; i < 2; i++) {
		complete(0, RF_CORE_LOCK_OK);
		is_unread[CLIENT + 1] = false;
		pass_ms(1);
	}
	assert_int_equal(results[CLIENT + 1], 0);
}

static void local_waiter_has_place_while_it_runs(void **state)
{
	(void)state;
	assert_int_equal(set(1, 0, RF_MODE_SHARED, 0), 0);
	wait_ms = UINT32_MAX;
	request_flags = RF_CTL_PROBED;
	request(CLIENT, 2, 0, RF_MODE_EXCLUSIVE, 0);
	for (unsigned i = 0; i < 3; i++) {
		is_unread[CLIENT] = false;
		pass_ms(2000);
		assert_int_equal(places[0], RF_MODE_EXCLUSIVE);
	}
	pass_ms(2000);
	assert_int_equal(results[CLIENT], EBUSY);
	assert_int_equal(places[0], RF_MODE_NONE);
}

static void finish_sync(unsigned work, bool has_failed)
{
	assert_int_equal(results[CLIENT], PENDING);
	assert_int_equal(sync_work[CLIENT], work);
	rf_arbiter_on_synced(&arbiter, CLIENT, has_failed);
	complete_all();
}

static void lock_changes_only_after_sync(void **state)
{
	(void)state;
	has_luns = true;
	request_flags = RF_CTL_BUFFERED;
	for (int fails = 1; fails >= 0; fails--) {
		sync_work[CLIENT] = 0;
		request(CLIENT, 1, 0, RF_MODE_EXCLUSIVE, 0);
		assert_int_equal(sync_work[CLIENT], 0);
		complete(0, RF_CORE_LOCK_OK);
		pass_ms(1);
		finish_sync(RF_SYNC_PREPARE, fails);
		assert_int_equal(get_core_mode("lv0"),
				 fails ? RF_MODE_NONE : RF_MODE_EXCLUSIVE);
	}
	for (int fails = 1; fails >= 0; fails--) {
		request(CLIENT, 1, 0, RF_MODE_NONE, 0);
		pass_ms(100000);
		assert_int_equal(get_core_mode("lv0"), RF_MODE_EXCLUSIVE);
		finish_sync(RF_SYNC_SETTLE, fails);
		assert_int_equal(get_core_mode("lv0"),
				 fails ? RF_MODE_EXCLUSIVE : RF_MODE_NONE);
	}
}

static void stalled_lun_passes_the_lock_on(void **state)
{
	(void)state;
	has_luns = true;
	request_flags = RF_CTL_BUFFERED;
	request(CLIENT, 1, 0, RF_MODE_EXCLUSIVE, 0);
	complete(0, RF_CORE_LOCK_OK);
	pass_ms(1);
	pass_ms(5000);
	assert_int_equal(results[CLIENT], PENDING);
	is_lun_stalled = true;
	complete_all();
	assert_int_equal(results[CLIENT], EBUSY);
	assert_int_equal(get_core_mode("lv0"), RF_MODE_NONE);
	assert_int_equal(request(CLIENT, 1, 0, RF_MODE_EXCLUSIVE, 0), EBUSY);
	request_flags = 0;
	assert_int_equal(set(2, 1, RF_MODE_EXCLUSIVE, 0), 0);

	/* The guard may only have been slow. */
	pass_ms(5000);
	request_flags = RF_CTL_BUFFERED;
	assert_int_equal(request(CLIENT, 1, 0, RF_MODE_EXCLUSIVE, 0), PENDING);
}

static void waiter_needs_its_session_only_for_the_grant(void **state)
{
	(void)state;
	assert_int_equal(set(1, 0, RF_MODE_EXCLUSIVE, 0), 0);
	wait_ms = UINT32_MAX;
	request_flags = RF_CTL_PROBED | RF_CTL_DETACHABLE;
	for (unsigned i = 0; i < 1000; i++)
		assert_int_equal(request(CLIENT + i, 100 + i, 0, RF_MODE_EXCLUSIVE, 0),
				 PENDING);
	assert_int_equal(places[0], RF_MODE_EXCLUSIVE);
	assert_int_equal(places[1], RF_MODE_NONE);
	assert_int_equal(places[RF_CORE_LOCK_REQUESTS / 2], RF_MODE_EXCLUSIVE);
	rf_arbiter_close_session(&arbiter, 1);
	owners.session[1].id = 101;
	for (unsigned i = 0; i < 20; i++) {
		memset(is_unread, 0, sizeof(is_unread));
		pass_ms(1);
		complete(0, RF_CORE_LOCK_OK);
	}
	assert_int_equal(results[CLIENT], EBUSY);
	assert_int_equal(results[CLIENT + 1], 0);
	assert_int_equal(results[CLIENT + 2], PENDING);
}

static void waiters_leave_an_operation_for_a_free_lock(void **state)
{
	(void)state;
	wait_ms = UINT32_MAX;
	for (unsigned i = 1; i <= 2 * RF_CORE_LOCK_REQUESTS; i++) {
		request(CLIENT + i, 1, i, RF_MODE_EXCLUSIVE, 0);
		if (last_request.waits)
			block((unsigned)last_request.id);
		else
			complete((unsigned)last_request.id, RF_CORE_LOCK_CONFLICT);
	}
	request(CLIENT, 2, 0, RF_MODE_EXCLUSIVE, 0);
	complete((unsigned)last_request.id, RF_CORE_LOCK_OK);
	assert_int_equal(results[CLIENT], 0);
}

static void orphan_is_adopted_once(void **state)
{
	(void)state;
	assert_int_equal(set(1, 0, RF_MODE_EXCLUSIVE, RF_CTL_LOCK_PERSISTENT), 0);
	assert_int_equal(set(2, 0, RF_MODE_EXCLUSIVE, RF_CTL_LOCK_ORPHAN), ENOENT);
	rf_arbiter_close_session(&arbiter, 1);
	assert_int_equal(set(1, 0, RF_MODE_NONE, 0), ESTALE);
	assert_int_equal(set(RF_ORPHAN, 0, RF_MODE_NONE, 0), ESTALE);
	assert_int_equal(set(2, 0, RF_MODE_SHARED, 0), EAGAIN);
	assert_int_equal(set(2, 0, RF_MODE_SHARED, RF_CTL_LOCK_ORPHAN), EUCLEAN);
	for (int i = 0; i < 2; i++)
		assert_int_equal(set(2, 0, RF_MODE_EXCLUSIVE, RF_CTL_LOCK_ORPHAN), 0);
	assert_int_equal(set(3, 0, RF_MODE_EXCLUSIVE, RF_CTL_LOCK_ORPHAN), ENOENT);
}

static void unrecorded_grant_is_released_after_restart(void **state)
{
	(void)state;
	assert_int_equal(set(1, 0, RF_MODE_SHARED, 0), 0);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(request(CLIENT + i, 1, i, RF_MODE_EXCLUSIVE, 0), PENDING);
		store_entry(&submitted[i]);
	}
	restart();
	complete_all();
	assert_int_equal(get_core_mode("lv0"), RF_MODE_SHARED);
	assert_int_equal(get_core_mode("lv1"), RF_MODE_NONE);
}

static void release_overtakes_slow_acquisitions(void **state)
{
	(void)state;
	assert_int_equal(set(1, 0, RF_MODE_SHARED, 0), 0);
	for (unsigned i = 1; i < 50; i++)
		assert_int_equal(request(CLIENT + i, 2, i, RF_MODE_SHARED, 0), PENDING);
	request(CLIENT, 1, 0, RF_MODE_NONE, 0);
	assert_int_equal(get_core_mode("lv0"), RF_MODE_NONE);
	complete_all();
	for (unsigned i = 0; i < 50; i++)
		assert_int_equal(results[CLIENT + i], 0);
}

static void local_waiters_are_served_in_order(void **state)
{
	(void)state;
	assert_int_equal(set(1, 0, RF_MODE_SHARED, 0), 0);
	wait_ms = 1000;
	assert_int_equal(request(CLIENT + 1, 2, 0, RF_MODE_EXCLUSIVE, 0), PENDING);
	assert_int_equal(request(CLIENT + 2, 3, 0, RF_MODE_SHARED, 0), PENDING);
	wait_ms = 0;
	assert_int_equal(set(3, 0, RF_MODE_SHARED, 0), EAGAIN);
	now_ns += 400 * RF_MS_NS;
	assert_int_equal(set(1, 0, RF_MODE_NONE, 0), 0);
	assert_int_equal(results[CLIENT + 1], 0);
	assert_true(last_request.waits && last_request.waited_ms == 400);
	assert_int_equal(rf_arbiter_advance(&arbiter, now_ns), now_ns + 600 * RF_MS_NS);
	now_ns += 600 * RF_MS_NS;
	assert_int_equal(rf_arbiter_advance(&arbiter, now_ns), UINT64_MAX);
	assert_int_equal(results[CLIENT + 2], EAGAIN);
}

static void release_interrupts_a_wait_for_another_host(void **state)
{
	(void)state;
	for (int closes_session = 0; closes_session <= 1; closes_session++) {
		assert_int_equal(set(1, 0, RF_MODE_SHARED, 0), 0);
		wait_ms = UINT32_MAX;
		request(CLIENT + 1, 2, 0, RF_MODE_SHARED, 0);
		block(0);
		wait_ms = 0;
		assert_int_equal(request(CLIENT, 3, 0, RF_MODE_SHARED, 0), EAGAIN);
		if (closes_session)
			rf_arbiter_close_session(&arbiter, 1);
		else
			request(CLIENT, 1, 0, RF_MODE_NONE, 0);
		rf_arbiter_advance(&arbiter, now_ns);
		assert_int_equal(get_core_mode("lv0"), RF_MODE_NONE);
		assert_int_equal(results[CLIENT + 1], PENDING);
		complete_all();
		assert_int_equal(results[CLIENT + 1], 0);
		assert_int_equal(set(2, 0, RF_MODE_NONE, 0), 0);
	}
}

static void abandoned_wait_is_cancelled(void **state)
{
	(void)state;
	wait_ms = UINT32_MAX;
	assert_int_equal(request(CLIENT, 1, 0, RF_MODE_SHARED, RF_CTL_LOCK_WAIT), PENDING);
	block(0);
	assert_int_equal(arbiter.operations, 1);
	rf_arbiter_drop_client(&arbiter, CLIENT);
	rf_arbiter_advance(&arbiter, now_ns);
	assert_int_equal(arbiter.operations, 0);
}

static void only_lvm_metadata_locks_spare_readers(void **state)
{
	static const char *const names[] = {"lvm/vg/started", "lvm/vg/VGLK",  "lvm/vg/GLLK",
					    "lvm/vg/0aZ9Xq",  "lvm/a/b/VGLK", "started"};

	(void)state;
	for (unsigned i = 0; i < sizeof(names) / sizeof(*names); i++) {
		struct rf_ctl_lock_arg arg = {.session = 1, .mode = RF_MODE_SHARED};

		strcpy(arg.name, names[i]);
		rf_arbiter_enqueue(
			&arbiter, CLIENT + i,
			&(struct rf_ctl_request){.epoch = EPOCH, .node = request_flags}, &arg);
		rf_arbiter_advance(&arbiter, now_ns);
		assert_int_equal(last_request.spares_readers, i < 3);
	}
}

static void end_of_lease_fails_all_requests(void **state)
{
	(void)state;
	assert_int_equal(set(1, 0, RF_MODE_SHARED, RF_CTL_LOCK_PERSISTENT), 0);
	request(CLIENT, 1, 1, RF_MODE_SHARED, 0);
	request(CLIENT + 1, 2, 1, RF_MODE_SHARED, 0);
	assert_int_equal(rf_arbiter_set_epoch(&arbiter, EPOCH + 1), 1);
	rf_arbiter_advance(&arbiter, now_ns);
	assert_int_equal(results[CLIENT], ESTALE);
	assert_int_equal(results[CLIENT + 1], ESTALE);
}

static void number_of_locks_is_limited(void **state)
{
	(void)state;
	for (unsigned i = 2; i <= RF_HOST_LOCKS_MAX; i++)
		assert_int_equal(set(1, i, RF_MODE_SHARED, 0), 0);
	request(CLIENT + 1, 1, 0, RF_MODE_SHARED, 0);
	assert_int_equal(set(1, 1, RF_MODE_SHARED, 0), ENOLCK);
	assert_int_equal(get_core_mode("lv1"), RF_MODE_NONE);
	assert_int_equal(set(2, 0, RF_MODE_SHARED, 0), ENOLCK);
	assert_int_equal(set(1, 0, RF_MODE_EXCLUSIVE, 0), 0);
	assert_int_equal(set(1, 0, RF_MODE_NONE, 0), 0);
	assert_int_equal(set(1, 1, RF_MODE_SHARED, 0), 0);
}

static unsigned pick(unsigned count)
{
	return (unsigned)random() % count;
}

static void run_random_step(unsigned step)
{
	unsigned client = CLIENT + pick(8), session = 1 + pick(SESSIONS), action = pick(40);

	if (action < 20) {
		rf_arbiter_drop_client(&arbiter, client);
		wait_ms = pick(2) * pick(10);
		request(client, owners.session[session].id, pick(4), pick(3), pick(4));
	} else if (action < 24) {
		const unsigned id = pick(4);

		now_ns += RF_MS_NS;
		if (submitted[id].name[0] && arbiter.operation[id].acquires)
			block(id);
	} else if (action < 38) {
		complete(pick(4), pick(4) ? RF_CORE_LOCK_OK : RF_CORE_LOCK_TIMEOUT);
	} else if (action < 39) {
		rf_arbiter_close_session(&arbiter, session);
		owners.session[session].id = 100 + step;
	} else {
		restart();
	}
}

static void random_schedules_lose_and_leak_no_lock(void **state)
{
	(void)state;
	srandom(1);
	for (unsigned step = 0; step < 100000; step++) {
		run_random_step(step);
		for (unsigned i = 0; i < owners.end; i++) {
			const struct rf_lock_owner *o = &owners.owner[i];
			const struct rf_lock_owner *other =
				rf_owners_find(&owners, owners.name[i], o->session).other;

			assert_true(get_core_mode(owners.name[i]) >= o->mode);
			assert_false(other && other != o &&
				     rf_modes_conflict(o->mode, other->mode));
		}
		if (step % 32)
			continue;
		complete_all();
		now_ns += 10 * RF_MS_NS;
		complete_all();
		assert_true(TAILQ_EMPTY(&arbiter.queue));
		for (unsigned i = 0; i < 4; i++) {
			const struct rf_lock_owner *o =
				rf_owners_find(&owners, name_of(i), RF_ORPHAN).other;

			assert_int_equal(get_core_mode(name_of(i)), o ? o->mode : RF_MODE_NONE);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(shared_lock_lasts_until_last_owner, setup),
		cmocka_unit_test_setup(orphan_is_adopted_once, setup),
		cmocka_unit_test_setup(lock_changes_only_after_sync, setup),
		cmocka_unit_test_setup(stalled_lun_passes_the_lock_on, setup),
		cmocka_unit_test_setup(waiter_needs_its_session_only_for_the_grant, setup),
		cmocka_unit_test_setup(waiters_leave_an_operation_for_a_free_lock, setup),
		cmocka_unit_test_setup(unlock_precedes_later_waiter, setup),
		cmocka_unit_test_setup(offer_passes_to_next_waiter, setup),
		cmocka_unit_test_setup(local_waiter_has_place_while_it_runs, setup),
		cmocka_unit_test_setup(unrecorded_grant_is_released_after_restart, setup),
		cmocka_unit_test_setup(release_overtakes_slow_acquisitions, setup),
		cmocka_unit_test_setup(local_waiters_are_served_in_order, setup),
		cmocka_unit_test_setup(release_interrupts_a_wait_for_another_host, setup),
		cmocka_unit_test_setup(abandoned_wait_is_cancelled, setup),
		cmocka_unit_test_setup(only_lvm_metadata_locks_spare_readers, setup),
		cmocka_unit_test_setup(end_of_lease_fails_all_requests, setup),
		cmocka_unit_test_setup(number_of_locks_is_limited, setup),
		cmocka_unit_test_setup(random_schedules_lose_and_leak_no_lock, setup),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
