/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the protocol core after a long uptime. Each counter that can overflow or be truncated
 * starts just below its limit, and passing the limit must not affect the leadership.
 */
#include "core_harness.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define BEATS 200u

/* So many heartbeats later this node still leads, and its slot went on with each. */
static void beats_on(struct core_fixture *w)
{
	uint64_t seq = w->core->slot.seq;

	clear_recorded_effects(w);
	for (int i = 0; i < STEPS_MAX && w->core->slot.seq < seq + BEATS; i++)
		deliver_next_event(w);
	assert_true(w->core->slot.seq >= seq + BEATS);
	assert_int_equal(role(w), RF_ROLE_ACTIVE);
	assert_false(w->logged[RF_DECISION_LEASE_HELD] || w->logged[RF_DECISION_LOSING]);
}

static void generations_of_operations_wrap(void **state)
{
	struct core_fixture *w = *state;
	struct rf_core *c = w->core;
	uint32_t wrapped = 0;

	for (uint32_t i = 0; i < c->io.op_count; i++)
		if (c->io.op[i].purpose == OP_NONE)
			c->io.op[i].generation = UINT16_MAX - 1;
	beats_on(w);
	for (uint32_t i = 0; i < c->io.op_count; i++)
		wrapped += c->io.op[i].generation < 2 * BEATS;
	assert_int_equal(wrapped, c->io.op_count);
}

/* An end that is told twice is believed once, also when the generation has wrapped. */
static void operation_completes_once(void **state)
{
	struct rf_event twice = {.kind = RF_EV_IO};
	struct core_fixture *w = *state;
	struct rf_core *c = w->core;

	while (w->pendings)
		complete_io(w);
	for (uint32_t i = 0; i < c->io.op_count; i++)
		c->io.op[i].generation = UINT16_MAX;
	while (!w->pendings)
		deliver_next_event(w);
	twice.io.op = w->pending[w->pendings - 1].io.op;
	assert_int_equal(twice.io.op >> 16, 0);
	complete_io(w);
	for (int i = 0; i < 100; i++) {
		twice.io.status = -EIO;
		step(w, &twice);
		assert_false(w->logged[RF_DECISION_DISK_ERROR]);
		deliver_next_event(w);
	}
}

/* Round 0 in a slot means that nobody asks. */
static void campaign_round_wraps_past_zero(void **state)
{
	struct rf_event resign = {.kind = RF_EV_ADMIN, .admin = {.verb = RF_ADMIN_RESIGN}};
	struct core_fixture *w = *state;
	struct campaign *a = &w->core->volume[0].campaign;

	a->round = UINT32_MAX - 1;
	for (int i = 0; i < 3; i++) {
		step(w, &resign);
		run_until_role(w, RF_ROLE_CANDIDATE);
		assert_int_not_equal(a->round, 0);
		run_until_role(w, RF_ROLE_ACTIVE);
	}
	assert_int_equal(a->round, 2);
}

/* Sequences, versions and the beat's own count: nothing is cut to 32 bits. */
static void counts_pass_four_billion(void **state)
{
	struct core_fixture *w = *state;
	struct rf_core *c = w->core;
	struct rf_slot slot;

	while (w->pendings)
		complete_io(w);
	c->slot.seq = UINT32_MAX - BEATS / 2;
	c->io.slot.version = c->slot.seq + 1; /* to be written */
	c->heartbeat.count = UINT32_MAX - BEATS / 2;
	beats_on(w);
	assert_int_equal(rf_slot_decode(w->disk + rf_geo_slot(&w->cfg.super, 1),
					&w->cfg.super.id, 1, &slot),
			 RF_RECORD_OK);
	assert_true(slot.seq > UINT32_MAX);
}

/* The boot clock passes 2^32 ms, and 2^63 ns, the largest that a signed time can hold. */
static void large_clock_values(void **state)
{
	static const uint64_t ends[] = {UINT32_MAX * RF_MS_NS, (uint64_t)INT64_MAX};

	for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
		struct core_fixture *w;

		core_teardown(state);
		core_setup(state);
		w = *state;
		w->cfg.now_ns = w->now_ns = ends[i] - 10 * 1000 * RF_MS_NS;
		free(w->core);
		w->pendings = w->fences = w->hooks = 0;
		w->cfg.incarnation++;
		w->core = rf_core_init(malloc(rf_core_bytes(&w->cfg)), &w->cfg);
		run_until_role(w, RF_ROLE_ACTIVE);
		assert_true(w->now_ns < ends[i]);
		beats_on(w);
		assert_true(w->now_ns > ends[i]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(generations_of_operations_wrap),
		TEST(operation_completes_once),
		TEST(campaign_round_wraps_past_zero),
		TEST(counts_pass_four_billion),
		TEST(large_clock_values),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
