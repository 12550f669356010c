/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the gate of the reservation fence, with the real renewal thread and linear maps. The
 * array, the driver `gate` and device-mapper are replaced, and record the calls in order.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/linear_map.h"
#include "fence/fencer/requests.h"
#include "fence/fencer/reservation/gate.h"

#define RENEWAL_ID 77u
#define AREA "00000000000000000000000000000002"
#define LUN 0x801u
#define SECTORS 2048u

static struct part {
	char params[256];
	enum rf_fence_result result;
	uint32_t can;
	uint64_t evidence;
	int event_fd;
} array, gate;
static struct {
	_Atomic enum rf_map_state state;
	_Atomic int read_error;
	_Atomic bool is_stuck, has_uuid;
} map;
static char calls[256];
static sem_t renewal_began, renewal_may_end;
static int daemon_fd;
static void *fence;

static void record(const char *name, const char *call, uint64_t epoch)
{
	snprintf(calls + strlen(calls), sizeof(calls) - strlen(calls), "%s %s %u;", name, call,
		 (unsigned)epoch);
}

static int start_part(struct part *p, void **state, char *const *params)
{
	for (; *params; params++)
		strcat(strcat(p->params, *params), " ");
	p->event_fd = eventfd(0, EFD_NONBLOCK);
	*state = p;
	return 0;
}

static int start_array(void **state, char *const *params, char *err, size_t bytes)
{
	(void)err, (void)bytes;
	return start_part(&array, state, params);
}

static int start_gate(void **state, char *const *params, char *err, size_t bytes)
{
	(void)err, (void)bytes;
	return start_part(&gate, state, params);
}

static void serve_part(void *state, const struct rf_fence_request *q, struct rf_fence_reply *r)
{
	static const char *const verbs[] = {"", "grant", "revoke", "evict", "verify", "status"};
	struct part *p = state;

	if (q->id == RENEWAL_ID) {
		sem_post(&renewal_began);
		sem_wait(&renewal_may_end);
	}
	record(p == &array ? "array" : "gate", verbs[q->verb], q->epoch);
	p->evidence = q->evidence;
	r->result = p->result;
	r->refused = p == &gate ? 5 : 0;
}

static uint32_t get_part_caps(void *state, char *text, size_t bytes)
{
	(void)text, (void)bytes;
	return ((struct part *)state)->can;
}

static int get_part_fd(void *state)
{
	return ((struct part *)state)->event_fd;
}

static bool read_part_event(void *state, struct rf_fence_reply *r)
{
	eventfd_t epoch = 0;

	eventfd_read(get_part_fd(state), &epoch);
	r->epoch = epoch;
	return epoch;
}

static void stop_part(void *state)
{
	close(get_part_fd(state));
}

#define PART(start_function)            \
	{.start = (start_function),     \
	 .get_caps = get_part_caps,     \
	 .serve = serve_part,           \
	 .event_fd = get_part_fd,       \
	 .read_event = read_part_event, \
	 .stop = stop_part}
const struct rf_driver rf_driver_array = PART(start_array), rf_driver_gate = PART(start_gate);

void rf_dm_share_library(void)
{
}

int rf_block_find(struct rf_block *block, const char *sysfs, dev_t number)
{
	(void)block, (void)sysfs, (void)number;
	return 0;
}

uint64_t rf_block_read_u64(const struct rf_block *block, const char *attribute)
{
	(void)block, (void)attribute;
	return SECTORS;
}

int rf_map_open_control(void)
{
	return INT_MAX;
}

int rf_map_query(const struct rf_map *m, struct rf_map_info *info)
{
	const bool is_found = !strcmp(m->name, "ringfence-v-1") && (map.has_uuid || !*m->uuid);

	*info = (struct rf_map_info){.state = is_found ? map.state : RF_MAP_ABSENT,
				     .sectors = SECTORS,
				     .has_uuid = map.has_uuid};
	info->lun = info->state == RF_MAP_OPEN ? LUN : 0;
	return map.read_error;
}

int rf_map_set_uuid(const struct rf_map *m)
{
	assert_string_equal(m->uuid, "RFMAP-" AREA "-0-1-1");
	map.has_uuid = true;
	return 0;
}

int rf_map_create(const struct rf_map *m, dev_t lun, uint64_t sectors)
{
	assert_true(lun == LUN && sectors == SECTORS);
	map.state = RF_MAP_OPEN;
	return rf_map_set_uuid(m);
}

int rf_map_close(const struct rf_map *m)
{
	(void)m;
	while (map.is_stuck)
		usleep(1000);
	map.state = RF_MAP_CLOSED;
	return 0;
}

int rf_map_load(const struct rf_map *m, dev_t lun, uint64_t sectors)
{
	(void)m, (void)lun, (void)sectors;
	abort();
}

int rf_map_activate(const struct rf_map *m)
{
	(void)m;
	abort();
}

uint64_t rf_map_read_deadline(const char *path)
{
	(void)path;
	abort();
}

static int start_fence(char *const *params)
{
	char err[RF_FENCE_TEXT_BYTES];

	array = (struct part){.can = rf_can_reservation};
	gate = (struct part){.can = rf_can_gate};
	return rf_driver_reservation.start(&fence, params, err, sizeof(err));
}

static int start_with_deadline(void **state)
{
	(void)state;
	return start_fence((char *[]){"drain=abort", "device=/a", "grace-ms=9", "node=1",
				      "name=v", "module=flakey", "disk=/q", NULL});
}

static int start_with_map(void **state)
{
	(void)state;
	map.state = RF_MAP_ABSENT;
	map.read_error = 0;
	map.has_uuid = false;
	return start_fence(
		(char *[]){"device=/a", "area=" AREA, "volume=0", "node=1", "map=v", NULL});
}

static int stop_fence(void **state)
{
	(void)state;
	rf_driver_reservation.stop(fence);
	return 0;
}

static struct rf_fence_reply expect_reply(uint32_t verb, uint64_t epoch, uint32_t result,
					  const char *expected_calls)
{
	struct rf_fence_reply r = {.epoch = epoch, .result = RF_FENCE_FAILED};

	*calls = 0;
	rf_driver_reservation.serve(
		fence, &(struct rf_fence_request){.verb = verb, .epoch = epoch, .map.lun = LUN},
		&r);
	assert_string_equal(calls, expected_calls);
	assert_int_equal(r.result, result);
	return r;
}

static uint32_t get_caps(void)
{
	char text[RF_FENCE_TEXT_BYTES];

	return rf_driver_reservation.get_caps(fence, text, sizeof(text));
}

static void each_part_gets_its_parameters(void **state)
{
	(void)state;
	assert_string_equal(array.params, "drain=abort device=/a grace-ms=9 node=1 ");
	assert_string_equal(gate.params,
			    "device=/a node=1 name=v module=flakey disk=/q reserved=1 ");
}

static void the_gate_drains_before_a_new_epoch_registers(void **state)
{
	const struct rf_fence_request first = {
		.verb = RF_FENCE_EVICT, .epoch = 7, .evidence = RF_FENCE_FIRST};

	(void)state;
	gate.result = RF_FENCE_FAILED;
	rf_driver_reservation.serve(fence, &first, &(struct rf_fence_reply){0});
	expect_reply(RF_FENCE_EVICT, 7, RF_FENCE_FAILED, "gate revoke 6;");
	gate.result = RF_FENCE_OK;
	expect_reply(RF_FENCE_EVICT, 7, RF_FENCE_OK, "gate revoke 6;array evict 7;");
	assert_int_equal(array.evidence, RF_FENCE_FIRST);
	expect_reply(RF_FENCE_EVICT, 7, RF_FENCE_OK, "gate revoke 6;array evict 7;");
	assert_int_equal(array.evidence, 0);
	expect_reply(RF_FENCE_GRANT, 7, RF_FENCE_OK, "array grant 7;gate grant 7;");
	expect_reply(RF_FENCE_EVICT, 7, RF_FENCE_OK, "array evict 7;");
	expect_reply(RF_FENCE_EVICT, 8, RF_FENCE_OK, "gate revoke 7;array evict 8;");
}

static void a_grant_needs_both_parts(void **state)
{
	(void)state;
	array.result = RF_FENCE_FAILED;
	expect_reply(RF_FENCE_GRANT, 7, RF_FENCE_FAILED, "array grant 7;");
	array.result = RF_FENCE_OK;
	gate.result = RF_FENCE_BUSY;
	expect_reply(RF_FENCE_GRANT, 7, RF_FENCE_BUSY, "array grant 7;gate grant 7;");
}

static void only_the_drain_decides_a_revoke(void **state)
{
	(void)state;
	array.result = RF_FENCE_FAILED;
	expect_reply(RF_FENCE_REVOKE, 7, RF_FENCE_OK, "gate revoke 7;array revoke 7;");
	array.result = RF_FENCE_STALE;
	expect_reply(RF_FENCE_REVOKE, 7, RF_FENCE_STALE, "gate revoke 7;array revoke 7;");
	gate.result = RF_FENCE_FAILED;
	expect_reply(RF_FENCE_REVOKE, 7, RF_FENCE_FAILED, "gate revoke 7;array revoke 7;");
}

static void the_daemon_learns_of_both_parts(void **state)
{
	struct rf_fence_reply r = {0};

	(void)state;
	gate.can |= RF_FENCE_UNSAFE;
	assert_int_equal(get_caps(), rf_can_reservation | rf_can_gate);
	array.can = 0;
	assert_int_equal(get_caps(), 0);
	r = expect_reply(RF_FENCE_STATUS, 0, RF_FENCE_OK, "array status 0;gate status 0;");
	assert_int_equal(r.refused, 5);
	for (unsigned epoch = 1; epoch <= 2; epoch++) {
		eventfd_write(epoch == 1 ? array.event_fd : gate.event_fd, epoch);
		assert_true(rf_driver_reservation.read_event(fence, &r));
		assert_int_equal(r.epoch, epoch);
	}
	assert_false(rf_driver_reservation.read_event(fence, &r));
}

static void send_renewal(void)
{
	const struct rf_fence_request q = {
		.magic = RF_FENCE_MAGIC, .verb = RF_FENCE_GRANT, .id = RENEWAL_ID, .epoch = 7};

	assert_int_equal(send(daemon_fd, &q, sizeof(q), 0), sizeof(q));
}

static void a_renewal_and_the_array_do_not_wait_for_each_other(void **state)
{
	struct pollfd events = {.fd = rf_driver_reservation.event_fd(fence), .events = POLLIN};
	struct rf_fence_request queued;
	struct rf_fence_reply r;

	(void)state;
	expect_reply(RF_FENCE_GRANT, 7, RF_FENCE_OK, "array grant 7;gate grant 7;");
	send_renewal();
	/* The driver of the array makes this call while it waits for a command. */
	assert_false(rf_fencer_has_urgent_request());
	sem_wait(&renewal_began);
	eventfd_write(gate.event_fd, 7);
	assert_int_equal(poll(&events, 1, 0), 0);
	eventfd_write(array.event_fd, 3);
	assert_true(rf_driver_reservation.read_event(fence, &r));
	assert_int_equal(r.epoch, 3);
	expect_reply(RF_FENCE_REVOKE, 7, RF_FENCE_FAILED, "array revoke 7;");
	sem_post(&renewal_may_end);
	assert_int_equal(recv(daemon_fd, &r, sizeof(r), 0), sizeof(r));
	assert_int_equal(r.id, RENEWAL_ID);
	assert_int_equal(poll(&events, 1, 0), 1);
	/* After the revoke, a grant needs the array again. */
	send_renewal();
	assert_true(rf_requests_dequeue(&queued));
}

static void a_map_is_not_declared_as_a_gate(void **state)
{
	(void)state;
	assert_string_equal(array.params, "device=/a area=" AREA " volume=0 node=1 ");
	assert_int_equal(get_caps(), rf_can_reservation);
}

static void a_map_drains_before_a_revoke_and_a_new_epoch(void **state)
{
	(void)state;
	expect_reply(RF_FENCE_GRANT, 7, RF_FENCE_OK, "array grant 7;");
	expect_reply(RF_FENCE_MAP, 7, RF_FENCE_OK, "");
	assert_int_equal(map.state, RF_MAP_OPEN);
	map.is_stuck = true;
	expect_reply(RF_FENCE_REVOKE, 7, RF_FENCE_FAILED, "array revoke 7;");
	expect_reply(RF_FENCE_EVICT, 8, RF_FENCE_FAILED, "");
	map.is_stuck = false;
	expect_reply(RF_FENCE_EVICT, 8, RF_FENCE_OK, "array evict 8;");
	assert_int_equal(map.state, RF_MAP_CLOSED);
	assert_int_equal(expect_reply(RF_FENCE_MAP, 8, RF_FENCE_FAILED, "").error, EEXIST);
}

static void an_ended_epoch_gets_no_map(void **state)
{
	(void)state;
	expect_reply(RF_FENCE_REVOKE, 7, RF_FENCE_OK, "array revoke 7;");
	assert_int_equal(expect_reply(RF_FENCE_MAP, 7, RF_FENCE_FAILED, "").error, ESTALE);
	expect_reply(RF_FENCE_EVICT, 9, RF_FENCE_OK, "array evict 9;");
	assert_int_equal(expect_reply(RF_FENCE_MAP, 8, RF_FENCE_FAILED, "").error, ESTALE);
	assert_int_equal(map.state, RF_MAP_ABSENT);
	expect_reply(RF_FENCE_MAP, 9, RF_FENCE_OK, "");
}

static void only_a_map_that_is_known_to_be_absent_is_skipped(void **state)
{
	(void)state;
	map.read_error = -EIO;
	expect_reply(RF_FENCE_EVICT, 8, RF_FENCE_FAILED, "");
	map.read_error = 0;
	expect_reply(RF_FENCE_EVICT, 8, RF_FENCE_OK, "array evict 8;");
}

static void a_map_without_a_uuid_is_adopted(void **state)
{
	(void)state;
	map.state = RF_MAP_OPEN;
	expect_reply(RF_FENCE_REVOKE, 7, RF_FENCE_OK, "array revoke 7;");
	assert_true(map.has_uuid);
	assert_int_equal(map.state, RF_MAP_CLOSED);
}

#define WITH_DEADLINE(test) \
	cmocka_unit_test_setup_teardown(test, start_with_deadline, stop_fence)
#define WITH_MAP(test) cmocka_unit_test_setup_teardown(test, start_with_map, stop_fence)

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_DEADLINE(each_part_gets_its_parameters),
		WITH_DEADLINE(the_gate_drains_before_a_new_epoch_registers),
		WITH_DEADLINE(a_grant_needs_both_parts),
		WITH_DEADLINE(only_the_drain_decides_a_revoke),
		WITH_DEADLINE(the_daemon_learns_of_both_parts),
		WITH_DEADLINE(a_renewal_and_the_array_do_not_wait_for_each_other),
		WITH_MAP(a_map_is_not_declared_as_a_gate),
		WITH_MAP(a_map_drains_before_a_revoke_and_a_new_epoch),
		WITH_MAP(an_ended_epoch_gets_no_map),
		WITH_MAP(a_map_without_a_uuid_is_adopted),
		WITH_MAP(only_a_map_that_is_known_to_be_absent_is_skipped),
	};
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair))
		return 1;
	daemon_fd = fcntl(pair[1], F_DUPFD, RF_FENCE_FD + 1);
	dup2(pair[0], RF_FENCE_FD);
	sem_init(&renewal_began, 0, 0);
	sem_init(&renewal_may_end, 0, 0);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
