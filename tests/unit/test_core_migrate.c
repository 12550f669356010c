/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the protocol core before and after a change of its quorum area, in situations that few
 * simulator seeds reach.
 */
#include <stdlib.h>
#include <string.h>

#include "core_harness.h"

#define OLD_LEASE_MS 20000u /* far longer than anything of this area */

/* Another process, as w->cfg says now; the old one's answers never come. */
static void start_again(struct core_fixture *w)
{
	w->cfg.now_ns = w->cfg.unix_ns = w->now_ns;
	w->pendings = w->fences = w->hooks = 0;
	w->core = rf_core_init(w->core, &w->cfg);
	clear_recorded_effects(w);
	step(w, &(struct rf_event){.kind = RF_EV_TICK});
}

static struct rf_core_checkpoint *life_of(struct core_fixture *w)
{
	struct rf_core_checkpoint *life = calloc(1, rf_core_checkpoint_bytes(1));

	while (w->pendings)
		complete_io(w);
	assert_true(rf_core_checkpoint(w->core, life));
	w->cfg.checkpoint = life;
	return life;
}

static void resign(struct core_fixture *w)
{
	struct rf_event e = {.kind = RF_EV_ADMIN, .admin = {.verb = RF_ADMIN_RESIGN}};

	step(w, &e);
	run_until_role(w, RF_ROLE_FOLLOWER);
}

static uint64_t ms_since_start(const struct core_fixture *w)
{
	return (w->now_ns - w->cfg.now_ns) / RF_MS_NS;
}

/* Rule OLD_LEASES: hooks hear "fenced" at this word, before any gate opens. */
static void no_exclusion_before_old_lease_ends(void **state)
{
	struct core_fixture *w = *state;
	const struct rf_super *s = &w->cfg.super;
	const struct rf_slot open = {.seq = 5,
				     .incarnation = 7,
				     .generation = 1,
				     .state = RF_SLOT_JOINED,
				     .gate_open = {1}};
	struct rf_core_checkpoint *life;

	resign(w);
	life = life_of(w);
	rf_slot_encode(w->disk + rf_geo_slot(s, 2), &s->id, 2, &open);
	w->cfg.old_leases = (struct rf_old_leases){{1u << 1}, OLD_LEASE_MS, OLD_LEASE_MS};
	start_again(w);
	run_until_logged(w, RF_DECISION_NODE_EXCLUDED);
	assert_int_equal(ms_since_start(w), OLD_LEASE_MS);
	free(life);
}

/* The old process died between choosing it and writing it. */
static void unwritten_ballot_survives_restart(void **state)
{
	struct core_fixture *w = *state;
	struct rf_core_checkpoint *life;

	resign(w);
	life = life_of(w);
	life->volume[0].ballot =
		(struct rf_checkpoint_ballot){.seq = w->core->volume[0].ballot.record.seq + 1,
					      .instance = 7,
					      .mbal = 1ull << RF_BALLOT_NODE_BITS | 1};
	start_again(w);
	run_until_role(w, RF_ROLE_ACTIVE);
	assert_int_equal(w->core->volume[0].leadership.epoch, 7);
	free(life);
}

/* The host would remember that epoch, and take the successor for an old copy (rule FLOOR). */
static void promise_lost_after_freeze_is_no_epoch(void **state)
{
	struct rf_event sealed = {.kind = RF_EV_CHANGE,
				  .change = {.decided = true, .new_area = {0xb1}}};
	struct core_fixture *w = *state;

	memset(w->disk + rf_geo_ballot(&w->cfg.super, 0, 1), 0x5a, RF_RECORD_BYTES);
	w->cfg.incarnation++;
	w->now_ns += 1800000000ull * 1000 * RF_MS_NS; /* such an epoch is the time of day */
	start_again(w);
	step(w, &sealed);
	run_until_logged(w, RF_DECISION_PROMISE_LOST);
	assert_true(w->core->volume[0].ballot.record.instance > 2);
	assert_int_equal(w->core->volume[0].claim.epoch, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(no_exclusion_before_old_lease_ends,
						core_setup_two_nodes, core_teardown),
		TEST(unwritten_ballot_survives_restart),
		TEST(promise_lost_after_freeze_is_no_epoch),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
