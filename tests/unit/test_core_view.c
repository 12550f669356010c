/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which leader the protocol core reports to the status command, hooks and metrics. */
#include "core_harness.h"

#define LIFE 2000u

/* Node 2 is on the disk, and this node has seen it there. */
static void another_joins(struct core_fixture *w)
{
	const struct rf_super *s = &w->cfg.super;
	struct rf_slot slot = {
		.state = RF_SLOT_JOINED, .seq = 1, .incarnation = LIFE, .generation = 1};

	for (int i = 0; i < STEPS_MAX && w->core->peer[2].incarnation != LIFE; i++) {
		slot.seq++;
		rf_slot_encode(w->disk + rf_geo_slot(s, 2), &s->id, 2, &slot);
		deliver_next_event(w);
	}
	assert_int_equal(w->core->peer[2].incarnation, LIFE);
}

static void hears_a_later_epoch(struct core_fixture *w, uint64_t epoch)
{
	struct rf_msg m = {.kind = RF_WIRE_HEARTBEAT};
	uint8_t bytes[RF_MESSAGE_BYTES];
	struct rf_event e = {.kind = RF_EV_MESSAGE,
			     .message = {.from = 2, .incarnation = LIFE, .data = bytes}};

	m.heartbeat.slot_seq = w->core->peer[2].disk_seq; /* no replay: rule BEHIND_SLOT */
	m.heartbeat.parts = 1;
	m.heartbeat.count = 1;
	m.heartbeat.entries[0] =
		(struct rf_msg_entry){.epoch = epoch, .role = RF_WIRE_ROLE_CLAIMED};
	e.message.len = rf_msg_encode(bytes, &m);
	step(w, &e);
}

/* Its successor is heard before the disk names it: who has left leads no more. */
static void released_leader_is_not_reported(void **state)
{
	struct rf_event resign = {.kind = RF_EV_ADMIN, .admin = {.verb = RF_ADMIN_RESIGN}};
	struct core_fixture *w = *state;
	struct rf_core_volume v;

	step(w, &resign);
	run_until_logged(w, RF_DECISION_RELEASED);
	another_joins(w);
	rf_core_volume(w->core, 0, &v);
	assert_false(v.has_leader);
	hears_a_later_epoch(w, v.epoch + 1);
	assert_int_equal(w->core->volume[0].detector.hint_epoch, v.epoch + 1);
	rf_core_volume(w->core, 0, &v);
	assert_false(v.has_leader);
}

static void stopping_leader_is_reported(void **state)
{
	struct rf_event handover = {.kind = RF_EV_ADMIN,
				    .admin = {.verb = RF_ADMIN_HANDOVER, .node = 2}};
	struct rf_event ends[] = {
		{.kind = RF_EV_STOP, .stop = {.epoch = 9, .is_done = true}},
		{.kind = RF_EV_STOP, .stop = {.volume = 9, .epoch = 1, .is_done = true}},
		{.kind = RF_EV_STOP, .stop = {.epoch = 1}},
	};
	struct core_fixture *w = *state;
	struct rf_core_volume v;

	w->is_stop_held = true;
	step(w, &handover);
	step(w, &handover);
	/* None of these events ends the running stop. */
	for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++)
		step(w, &ends[i]);
	for (int i = 0; i < 200; i++)
		deliver_next_event(w);
	rf_core_volume(w->core, 0, &v);
	assert_true(v.has_leader && v.lease_ns > w->now_ns);
	assert_int_equal(v.role, RF_ROLE_ACTIVE);
	assert_int_equal(v.stop_cause, RF_CAUSE_HANDOVER);
	assert_int_equal(v.handed_to, 2);
	assert_int_equal(w->stops, 1);
	assert_int_equal(w->revokes, 0);

	complete_stop(w);
	rf_core_volume(w->core, 0, &v);
	assert_int_equal(v.role, RF_ROLE_CLOSING);
	assert_int_equal(v.stop_cause, 0);
	assert_int_equal(v.handed_to, 2);
	assert_int_equal(w->revokes, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(released_leader_is_not_reported,
						core_setup_two_nodes, core_teardown),
		cmocka_unit_test_setup_teardown(stopping_leader_is_reported,
						core_setup_two_nodes, core_teardown),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
