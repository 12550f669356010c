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
	w->cfg.old_leases = (struct rf_old_leases){
		.open = {1u << 1}, .expiry_ms = OLD_LEASE_MS, .quiesce_ms = OLD_LEASE_MS};
	start_again(w);
	run_until_logged(w, RF_DECISION_NODE_EXCLUDED);
	assert_int_equal(ms_since_start(w), OLD_LEASE_MS);
	free(life);
}

#define OLD_INFLIGHT_MS 30000u
#define PEER_INCARNATION 7u
#define SWITCHED (RF_CHANGE_ABLE | RF_CHANGE_RUNNING)

static struct rf_old_leases make_old_leases(const struct core_fixture *w)
{
	return (struct rf_old_leases){.open = {1u << 1},
				      .expiry_ms = OLD_LEASE_MS,
				      .quiesce_ms = OLD_INFLIGHT_MS,
				      .timing = w->cfg.super.timing,
				      .incarnation = {0, w->cfg.incarnation, PEER_INCARNATION}};
}

/*
 * Restarts the node in a new area, in which the slot of node 2 has the flags `peer_flags`.
 * Checks that the node's own slot gets `flag` within a heartbeat after `ms`.
 */
static void expect_flag_after(struct core_fixture *w, const struct rf_old_leases *old,
			      uint8_t peer_flags, uint8_t flag, uint32_t ms)
{
	const struct rf_super *s = &w->cfg.super;
	const struct rf_slot peer = {.seq = 5,
				     .incarnation = PEER_INCARNATION,
				     .generation = 1,
				     .state = RF_SLOT_JOINED,
				     .change = peer_flags};
	struct rf_core_checkpoint *life = life_of(w);

	rf_slot_encode(w->disk + rf_geo_slot(s, 2), &s->id, 2, &peer);
	w->cfg.super.changes = 1;
	w->cfg.old_leases = *old;
	start_again(w);
	while (!(w->core->slot.record.change & flag) && ms_since_start(w) < 2 * OLD_INFLIGHT_MS)
		deliver_next_event(w);
	assert_in_range(ms_since_start(w), ms, ms + s->timing.heartbeat_ms);
	free(life);
}

/* Rule ALL_SWITCHED. */
static void settles_when_all_have_switched(void **state)
{
	const struct rf_old_leases old = make_old_leases(*state);

	expect_flag_after(*state, &old, SWITCHED, RF_CHANGE_COVERED, 0);
}

static void settles_without_node_that_had_left(void **state)
{
	struct rf_old_leases old = make_old_leases(*state);

	old.incarnation[2] = 0;
	expect_flag_after(*state, &old, RF_CHANGE_COPIED, RF_CHANGE_COVERED, 0);
}

/* The slot may be on a minority of the disks, or its daemon is of release 0.4.0. */
static void slot_without_running_flag_is_no_proof(void **state)
{
	const struct rf_old_leases old = make_old_leases(*state);

	expect_flag_after(*state, &old, RF_CHANGE_ABLE, RF_CHANGE_COVERED, OLD_INFLIGHT_MS);
}

static void other_incarnation_of_peer_is_no_proof(void **state)
{
	struct rf_old_leases old = make_old_leases(*state);

	old.incarnation[2]++;
	expect_flag_after(*state, &old, SWITCHED, RF_CHANGE_COVERED, OLD_INFLIGHT_MS);
}

static void other_incarnation_of_own_node_is_no_proof(void **state)
{
	struct rf_old_leases old = make_old_leases(*state);

	old.incarnation[1]++;
	expect_flag_after(*state, &old, SWITCHED, RF_CHANGE_COVERED, OLD_INFLIGHT_MS);
}

static void removed_node_is_awaited(void **state)
{
	struct rf_old_leases old = make_old_leases(*state);

	old.incarnation[RF_NODES_MAX] = 9;
	expect_flag_after(*state, &old, SWITCHED, RF_CHANGE_COVERED, OLD_INFLIGHT_MS);
}

static void unreadable_old_area_is_no_proof(void **state)
{
	const struct rf_old_leases old = {.expiry_ms = OLD_LEASE_MS,
					  .quiesce_ms = OLD_INFLIGHT_MS};

	expect_flag_after(*state, &old, SWITCHED, RF_CHANGE_COVERED, OLD_INFLIGHT_MS);
}

/* Rule SHORTER_LEASE. */
static void shorter_lease_awaits_old_lease(void **state)
{
	struct rf_old_leases old = make_old_leases(*state);

	old.timing.lease_ms++;
	expect_flag_after(*state, &old, SWITCHED, RF_CHANGE_COVERED, OLD_LEASE_MS);
}

static void shorter_grace_awaits_old_lease(void **state)
{
	struct rf_old_leases old = make_old_leases(*state);

	old.timing.grace_ms++;
	expect_flag_after(*state, &old, SWITCHED, RF_CHANGE_COVERED, OLD_LEASE_MS);
}

/* Rule OLD_SPACE. */
static void old_space_stays_busy_after_settling(void **state)
{
	const struct rf_old_leases old = make_old_leases(*state);

	expect_flag_after(*state, &old, SWITCHED, RF_CHANGE_SETTLED, OLD_INFLIGHT_MS);
}

static void old_space_stays_busy_after_restart(void **state)
{
	struct core_fixture *w = *state;

	w->cfg.old_writes_ms = OLD_INFLIGHT_MS;
	expect_flag_after(w, &(struct rf_old_leases){0}, SWITCHED, RF_CHANGE_SETTLED,
			  OLD_INFLIGHT_MS);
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

#define PAIR_TEST(f) cmocka_unit_test_setup_teardown(f, core_setup_two_nodes, core_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		PAIR_TEST(no_exclusion_before_old_lease_ends),
		PAIR_TEST(settles_when_all_have_switched),
		PAIR_TEST(settles_without_node_that_had_left),
		PAIR_TEST(slot_without_running_flag_is_no_proof),
		PAIR_TEST(other_incarnation_of_peer_is_no_proof),
		PAIR_TEST(other_incarnation_of_own_node_is_no_proof),
		PAIR_TEST(removed_node_is_awaited),
		PAIR_TEST(unreadable_old_area_is_no_proof),
		PAIR_TEST(shorter_lease_awaits_old_lease),
		PAIR_TEST(shorter_grace_awaits_old_lease),
		PAIR_TEST(old_space_stays_busy_after_settling),
		PAIR_TEST(old_space_stays_busy_after_restart),
		TEST(unwritten_ballot_survives_restart),
		TEST(promise_lost_after_freeze_is_no_epoch),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
