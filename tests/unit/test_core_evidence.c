/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the evidence and the confirmations that the core gives a fence with reservations. */
#include "core_harness.h"

#include <errno.h>

#define RESERVATION (RF_FENCE_CAN_EVICT | RF_FENCE_CAN_CONFIRM | RF_FENCE_AT_RESERVATION)
#define FLAGS (RF_FENCE_QUIET | RF_FENCE_FIRST | RF_FENCE_FOLLOWS | RF_FENCE_DRAINED)

static void declare_fence(struct core_fixture *w, uint32_t can, uint32_t devices)
{
	step(w, &(struct rf_event){.kind = RF_EV_CAPABILITIES,
				   .can = {.can = can,
					   .fence = {.kind = rf_fence_kind_from_can(can),
						     .id = {.device_digest = devices,
							    .device_count = devices}}}});
}

/* Runs until the core makes a request of this kind, and returns it without replying. */
static struct rf_effect take_request(struct core_fixture *w, enum rf_effect_kind kind)
{
	for (int i = 0; i < STEPS_MAX && !w->fences; i++)
		deliver_next_event(w);
	assert_int_equal(w->fences, 1);
	assert_int_equal(w->fence[0].kind, kind);
	return w->fence[--w->fences];
}

static void answer_evict(struct core_fixture *w, const struct rf_effect *request, int error)
{
	step(w, &(struct rf_event){.kind = RF_EV_FENCE,
				   .fence = {.verb = RF_FENCE_EVICT,
					     .epoch = request->fence.epoch,
					     .result = error ? RF_FENCE_FAILED : RF_FENCE_OK,
					     .error = error}});
}

static void answer_revoke(struct core_fixture *w, uint32_t result, bool is_partial)
{
	const struct rf_effect request = take_request(w, RF_DO_REVOKE);

	step(w, &(struct rf_event){.kind = RF_EV_FENCE,
				   .fence = {.verb = RF_FENCE_REVOKE,
					     .epoch = request.fence.epoch,
					     .result = result,
					     .is_partial = is_partial}});
}

static void lead_with(struct core_fixture *w, uint32_t can)
{
	declare_fence(w, can, 1);
	while (w->fences || w->pendings)
		deliver_next_event(w);
	clear_recorded_effects(w);
}

static void resign(struct core_fixture *w)
{
	step(w, &(struct rf_event){.kind = RF_EV_ADMIN, .admin.verb = RF_ADMIN_RESIGN});
}

static void only_a_complete_drain_is_evidence(void **state)
{
	static const struct {
		uint32_t can, result;
		bool is_partial, is_drained;
	} cases[] = {
		{RESERVATION | RF_FENCE_CAN_DRAIN, RF_FENCE_OK, false, true},
		{RESERVATION, RF_FENCE_OK, false, false},
		{RESERVATION | RF_FENCE_CAN_DRAIN, RF_FENCE_STALE, false, false},
		{RESERVATION | RF_FENCE_CAN_DRAIN, RF_FENCE_OK, true, false},
		{(RESERVATION | RF_FENCE_CAN_DRAIN) & ~RF_FENCE_CAN_CONFIRM, RF_FENCE_OK, false,
		 false},
	};
	struct core_fixture *w = *state;

	for (unsigned i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct rf_effect evict;

		lead_with(w, cases[i].can);
		resign(w);
		answer_revoke(w, cases[i].result, cases[i].is_partial);
		evict = take_request(w, RF_DO_EVICT);
		assert_int_equal(evict.fence.evidence & FLAGS,
				 RF_FENCE_FIRST | RF_FENCE_FOLLOWS |
					 (cases[i].is_drained ? RF_FENCE_DRAINED : 0));
		assert_int_equal(RF_FENCE_OPENED_EPOCH(evict.fence.evidence),
				 evict.fence.epoch - 1);
		answer_evict(w, &evict, 0);
		run_until_role(w, RF_ROLE_ACTIVE);
	}
}

static void another_list_of_devices_has_no_evidence(void **state)
{
	struct core_fixture *w = *state;

	lead_with(w, RESERVATION | RF_FENCE_CAN_DRAIN);
	resign(w);
	run_until_role(w, RF_ROLE_FOLLOWER);
	declare_fence(w, RESERVATION | RF_FENCE_CAN_DRAIN, 2);
	assert_int_equal(take_request(w, RF_DO_EVICT).fence.evidence, RF_FENCE_FIRST);
}

/* A change of the area has replaced the leader's ballot with one for the next epoch. */
static void evidence_survives_a_change_of_the_area(void **state)
{
	struct core_fixture *w = *state;

	w->core->super.changes = 1;
	w->core->volume[0].ballot.record =
		(struct rf_ballot){.seq = w->core->volume[0].ballot.record.seq + 1,
				   .instance = 2,
				   .mbal = 1u << RF_BALLOT_NODE_BITS | 1};
	lead_with(w, RESERVATION | RF_FENCE_CAN_DRAIN);
	resign(w);
	answer_revoke(w, RF_FENCE_OK, false);
	assert_int_equal(take_request(w, RF_DO_EVICT).fence.evidence & FLAGS,
			 RF_FENCE_FIRST | RF_FENCE_FOLLOWS | RF_FENCE_DRAINED);
}

static void a_failed_epoch_passes_the_drain_on(void **state)
{
	struct core_fixture *w = *state;
	struct rf_effect evict;

	lead_with(w, RESERVATION | RF_FENCE_CAN_DRAIN);
	resign(w);
	answer_revoke(w, RF_FENCE_OK, false);
	for (int i = 0; i < 2; i++) {
		evict = take_request(w, RF_DO_EVICT);
		answer_evict(w, &evict, EIO);
	}
	answer_revoke(w, RF_FENCE_OK, false);
	assert_int_equal(w->grants, 0);
	evict = take_request(w, RF_DO_EVICT);
	assert_int_equal(evict.fence.evidence & FLAGS, RF_FENCE_FIRST | RF_FENCE_DRAINED);
	assert_int_equal(RF_FENCE_OPENED_EPOCH(evict.fence.evidence), evict.fence.epoch - 2);
}

static void a_waiting_fence_keeps_its_epoch_and_gets_no_grant(void **state)
{
	struct core_fixture *w = *state;
	struct rf_effect first, evict;
	uint64_t until_ns;

	lead_with(w, RESERVATION);
	resign(w);
	answer_revoke(w, RF_FENCE_OK, false);
	evict = first = take_request(w, RF_DO_EVICT);
	until_ns = w->now_ns + 70000 * RF_MS_NS;
	while (w->now_ns < until_ns) {
		answer_evict(w, &evict, EINPROGRESS);
		evict = take_request(w, RF_DO_EVICT);
		assert_int_equal(evict.fence.epoch, first.fence.epoch);
		assert_false(evict.fence.evidence & RF_FENCE_FIRST);
	}
	assert_false(w->logged[RF_DECISION_EVICT_FAILED]);
	/* The claim is read between the proof and the grant. */
	answer_evict(w, &evict, 0);
	assert_int_equal(w->grants, 0);
	run_until_role(w, RF_ROLE_ACTIVE);
}

/* The harness never answers a flush. */
static void a_slow_flush_is_no_silence_of_the_fence(void **state)
{
	struct core_fixture *w = *state;
	uint64_t until_ns;

	lead_with(w, RESERVATION);
	resign(w);
	run_until_role(w, RF_ROLE_FOLLOWER);
	w->core->volume[0].local.has_cache = true;
	run_until_role(w, RF_ROLE_EXCLUDING);
	until_ns = w->now_ns + 40000 * RF_MS_NS;
	while (w->now_ns < until_ns) {
		deliver_next_event(w);
		assert_int_equal(role(w), RF_ROLE_EXCLUDING);
	}
}

/* Multipath holds all paths until a confirmation arrives, so none may depend on a path. */
static void a_leader_without_data_paths_gets_confirmations(void **state)
{
	struct core_fixture *w = *state;
	uint64_t last_ns = 0;

	lead_with(w, RESERVATION);
	step(w, &(struct rf_event){
			.kind = RF_EV_IMPAIRMENT,
			.impairment = {.kind = RF_IMPAIRED_DEVICE, .state.since_ns = 1}});
	for (int confirmations = 0, i = 0; confirmations < 5; i++) {
		assert_true(i < STEPS_MAX);
		deliver_next_event(w);
		for (uint32_t k = 0; k < w->effects.count; k++) {
			const struct rf_effect *e = &w->effects.effect[k];

			if (e->kind != RF_DO_CONFIRM)
				continue;
			assert_in_range(e->fence.read_ns, last_ns + 1, w->now_ns);
			last_ns = e->fence.read_ns;
			confirmations++;
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(only_a_complete_drain_is_evidence),
		TEST(another_list_of_devices_has_no_evidence),
		TEST(evidence_survives_a_change_of_the_area),
		TEST(a_failed_epoch_passes_the_drain_on),
		TEST(a_waiting_fence_keeps_its_epoch_and_gets_no_grant),
		TEST(a_slow_flush_is_no_silence_of_the_fence),
		TEST(a_leader_without_data_paths_gets_confirmations),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
