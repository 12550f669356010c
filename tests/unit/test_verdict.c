/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the protection verdict and the encoding of the status reports that feed it. */
#include "daemon/faults/readiness.h"
#include "daemon/faults/verdict.h"
#include "daemon/lib/status/fault_table.h"
#include "support.h"

static struct rf_verdict_input in;
static struct rf_verdict v;
static struct rf_condition *const a = &in.node[1].condition, *const b = &in.node[2].condition,
				  *const c = &in.node[3].condition;

/* Host a leads, and b is its standby. Host c exists only if a test sets in.nodes to 3. */
static int reset_cluster(void **state)
{
	(void)state;
	in = (struct rf_verdict_input){
		.nodes = 2, .leader = 1, .volume = "vol0", .luns = {1, 1}};
	for (unsigned n = 1; n <= 3; n++)
		in.node[n] = (struct rf_verdict_node){
			.host = {(char)('a' + n - 1)},
			.is_known = true,
			.is_voter = true,
			.condition = {.fence = RF_FENCED_RESERVATION_GATE,
				      .is_active = n == 1,
				      .paths = {{2, 2, false}, {2, 2, false}}},
		};
	return 0;
}

/* Assert the verdict on a and on b. Each host gets the other's condition through a report. */
static void assert_verdict(enum rf_protection level, const char *cause, const char *text)
{
	for (in.self = 1; in.self <= 2; in.self++) {
		struct rf_verdict_input view = in;
		struct rf_wire_condition wire;
		struct rf_wire_services services;

		rf_condition_encode(&wire, &services, &in.node[3 - in.self].condition);
		rf_condition_decode(&view.node[3 - in.self].condition, &wire, &services);
		rf_verdict_decide(&v, &view);
		assert_string_equal(v.cause, cause);
		assert_int_equal(v.level, level);
		assert_int_equal(v.standby != 0, level <= RF_PROTECTION_DEGRADED);
		if (!strstr(v.text, text) || v.text[strlen(v.text) - 1] != '.')
			fail_msg("unexpected text: %s", v.text);
	}
}

static void leader_must_serve_the_volume(void **state)
{
	(void)state;
	a->obstacle = RF_OBSTACLE_PAUSED;
	assert_verdict(RF_PROTECTION_FULL, "", "b can take over. 2 of 2 paths on both.");
	assert_int_equal(v.state, RF_STATE_UP);
	assert_string_equal(v.runs_on, "a");
	a->is_service_down = true;
	assert_verdict(RF_PROTECTION_DOWN, "service-down", "a service on a does not run");
	assert_int_equal(v.state, RF_STATE_DOWN);
	assert_string_equal(v.runs_on, "");
	a->is_starting = true;
	assert_verdict(RF_PROTECTION_DOWN, "service-down", "starting on a");
	assert_int_equal(v.state, RF_STATE_MOVING);
	a->is_active = false;
	assert_verdict(RF_PROTECTION_DOWN, "leader-change", "a is still");
	assert_int_equal(v.state, RF_STATE_MOVING);
	strcpy(a->fault, "service-fails");
	assert_verdict(RF_PROTECTION_DOWN, "service-fails", "a has a failed service");
	a->obstacle = RF_OBSTACLE_NO_DEVICE;
	assert_verdict(RF_PROTECTION_DOWN, "no-device", "a cannot reach");
	in.leader = 0;
	assert_verdict(RF_PROTECTION_DOWN, "no-leader", "no leader");
}

static void every_obstacle_disqualifies_the_standby(void **state)
{
	(void)state;
	memset(in.node[2].host, 'b', sizeof(in.node[2].host) - 1);
	/* A joining host does not know the leader, so its own verdict has another level. */
	for (b->obstacle = RF_OBSTACLE_UNKNOWN; b->obstacle < RF_OBSTACLE_COUNT; b->obstacle++)
		if (b->obstacle != RF_OBSTACLE_JOINING)
			assert_verdict(RF_PROTECTION_NONE, rf_obstacles[b->obstacle].cause,
				       in.node[2].host);
}

static void every_fault_on_any_host_counts(void **state)
{
	for (unsigned node = 1; node <= 3; node++)
		for (unsigned i = 0; i <= RF_FAULT_COUNT; i++) {
			const char *name = i < RF_FAULT_COUNT ? rf_fault_types[i].cause
							      : "of-a-later-version";

			if (node == 1 && i == RF_FAULT_SERVICE_CHECK)
				continue;
			reset_cluster(state);
			in.nodes = node == 3 ? 3 : 2;
			strcpy(in.node[node].condition.fault, name);
			if (i == RF_FAULT_REHEARSAL || i == RF_FAULT_SERVICE_AT_RISK ||
			    i == RF_FAULT_BROKEN_HOOK) {
				assert_verdict(RF_PROTECTION_FULL, "",
					       rf_fault_types[i].summary);
				continue;
			}
			assert_verdict(RF_PROTECTION_DEGRADED, name, "`ringfence ");
			in.node[node].condition.is_fault_severe = true;
			assert_verdict(node == 3 ? RF_PROTECTION_DEGRADED : RF_PROTECTION_NONE,
				       name, "`ringfence ");
		}
}

static void other_services_are_an_obstacle(void **state)
{
	const struct rf_service_set expected = {.count = 2, .names = 7};

	(void)state;
	b->services = expected;
	assert_int_equal(rf_readiness_find_obstacle(b, &expected), RF_OBSTACLE_NONE);
	b->services.names = 0; /* An earlier release reports only the number. */
	assert_int_equal(rf_readiness_find_obstacle(b, &expected), RF_OBSTACLE_NONE);
	b->services.names = 8;
	assert_int_equal(rf_readiness_find_obstacle(b, &expected), RF_OBSTACLE_OTHER_SERVICE);
	b->services.count = 1;
	assert_int_equal(rf_readiness_find_obstacle(b, &expected), RF_OBSTACLE_NO_SERVICE);
	b->obstacle = RF_OBSTACLE_NO_STORAGE;
	assert_int_equal(rf_readiness_find_obstacle(b, &expected), RF_OBSTACLE_NO_STORAGE);
}

static void leader_without_the_service_does_not_run_it(void **state)
{
	(void)state;
	b->services.count = 1;
	assert_verdict(RF_PROTECTION_DOWN, "no-service", "a lacks a service");
	assert_int_equal(v.state, RF_STATE_DOWN);
	assert_string_equal(v.runs_on, "");
}

static void standby_is_the_winner_of_the_next_election(void **state)
{
	(void)state;
	in.nodes = 3;
	assert_verdict(RF_PROTECTION_FULL, "", "b can take over");
	in.number = 1;
	assert_verdict(RF_PROTECTION_FULL, "", "c can take over");
	in.node[2].priority = 1;
	assert_verdict(RF_PROTECTION_FULL, "", "b can take over");
	b->obstacle = RF_OBSTACLE_OTHER_SERVICE;
	assert_verdict(RF_PROTECTION_DEGRADED, "other-service", "b defines");
	assert_int_equal(v.standby, 3);
}

static void physical_causes_are_named(void **state)
{
	(void)state;
	b->failed_node = 2;
	b->failed_obstacle = b->obstacle = RF_OBSTACLE_SERVICE_LINK;
	strcpy(b->interface, "eth0");
	in.self = 1;
	rf_verdict_decide(&v, &in);
	assert_non_null(strstr(v.text, "eth0 of b has no link."));
	assert_string_equal(v.failover, "b lost its network link");
	a->obstacle = b->obstacle = RF_OBSTACLE_NO_STORAGE;
	assert_verdict(RF_PROTECTION_DOWN, "no-storage", "neither host reaches the array");
	assert_int_equal(v.state, RF_STATE_DOWN);
	strcpy(a->fault, "area-overwritten");
	strcpy(b->fault, "area-overwritten");
	a->is_active = false;
	assert_verdict(RF_PROTECTION_DOWN, "area-overwritten", "quorum disk was overwritten");
	assert_int_equal(v.state, RF_STATE_DOWN);
}

static void standby_needs_a_fence(void **state)
{
	(void)state;
	a->fence = RF_FENCED_TARGET;
	assert_verdict(RF_PROTECTION_NONE, "unenforced", "cannot block the writes of a");
	a->fence = b->fence = RF_FENCED_EXPIRY;
	assert_verdict(RF_PROTECTION_NONE, "unenforced", "no fence rejects");
}

static void survivors_need_a_quorum(void **state)
{
	(void)state;
	in.needs_majority = true;
	assert_verdict(RF_PROTECTION_NONE, "no-quorum", "--quorum survivors");
	in.nodes = 3;
	*c = (struct rf_condition){.obstacle = RF_OBSTACLE_PRIORITY,
				   .paths[RF_LUN_QUORUM] = {1, 1, false}};
	assert_verdict(RF_PROTECTION_FULL, "", "b can take over");
	c->obstacle = RF_OBSTACLE_SILENT;
	assert_verdict(RF_PROTECTION_NONE, "no-quorum", "1 of 2 required votes");
	in.needs_majority = false;
	assert_verdict(RF_PROTECTION_DEGRADED, "node-silent", "c is not responding");
	c->obstacle = RF_OBSTACLE_ABSENT;
	assert_verdict(RF_PROTECTION_FULL, "", "b can take over");
	in.node[2].is_voter = in.node[3].is_voter = false;
	assert_verdict(RF_PROTECTION_NONE, "no-quorum", "--voters");
}

static void lost_and_missing_paths_count(void **state)
{
	(void)state;
	b->paths[RF_LUN_DATA] = (struct rf_path_count){3, 3, false, 0};
	assert_verdict(RF_PROTECTION_FULL, "", "b can take over. It has 3 paths, and a has 2.");
	in.luns[RF_LUN_DATA] = 2;
	assert_verdict(RF_PROTECTION_DEGRADED, "path-missing", "a has 2 of 3 paths");
	in.luns[RF_LUN_DATA] = 1;
	b->paths[RF_LUN_QUORUM] = (struct rf_path_count){1, 1, true, 0};
	assert_verdict(RF_PROTECTION_DEGRADED, "path-missing",
		       "b has 1 of 2 paths to the quorum disk");
	a->paths[RF_LUN_QUORUM] = b->paths[RF_LUN_QUORUM];
	assert_verdict(RF_PROTECTION_DEGRADED, "path-missing", "only one path");
	a->paths[RF_LUN_DATA].working = 1;
	strcpy(a->fault, "path-lost");
	assert_verdict(RF_PROTECTION_DEGRADED, "path-lost",
		       "a has 1 of 2 paths to the data device");
}

static void released_volume_is_moving(void **state)
{
	(void)state;
	in.leader = 0;
	in.previous_leader = 1;
	assert_verdict(RF_PROTECTION_DOWN, "no-leader", "being elected");
	assert_int_equal(v.state, RF_STATE_MOVING);
	b->obstacle = RF_OBSTACLE_PAUSED;
	assert_verdict(RF_PROTECTION_DOWN, "no-leader", "no leader");
	assert_int_equal(v.state, RF_STATE_DOWN);
}

static void stalled_array_is_not_blamed_on_the_leader(void **state)
{
	(void)state;
	a->obstacle = RF_OBSTACLE_FENCE;
	assert_verdict(RF_PROTECTION_DOWN, "fence", "a cannot use its fence");
	in.self = 2;
	in.is_storage_late = true;
	rf_verdict_decide(&v, &in);
	assert_non_null(strstr(v.text, "neither host reaches the array"));
	a->obstacle = RF_OBSTACLE_NONE;
	assert_verdict(RF_PROTECTION_FULL, "", "b can take over");
}

static void unknown_condition_is_not_protected(void **state)
{
	(void)state;
	in.node[2].lacks_report = true;
	assert_verdict(RF_PROTECTION_DEGRADED, "no-report", "b has not reported");
}

static void malformed_reports_are_harmless(void **state)
{
	struct rf_wire_report r = {.kind = RF_WIRE_REPORT, .count = 2};

	(void)state;
	for (size_t len = 0; len <= sizeof(r); len++)
		assert_int_equal(rf_report_is_valid(&r, len, 2), len >= 116);
	assert_false(rf_report_is_valid(&r, sizeof(r), 1));
	memset(&r, 0xff, sizeof(r));
	r.count = 1;
	assert_false(rf_report_is_valid(&r, sizeof(r), RF_VOLUMES_MAX));
	rf_condition_decode(
		b, &r.volume[0],
		&(struct rf_wire_services){.failed_node = 255, .failed_obstacle = 255});
	assert_int_equal(b->failed_obstacle, RF_OBSTACLE_UNKNOWN);
	assert_int_equal(b->obstacle, RF_OBSTACLE_UNKNOWN);
	assert_int_equal(b->fence, RF_FENCED_UNKNOWN);
	assert_string_equal(b->fault, "-----------------------");
}

static void every_host_of_a_pool_counts(void **state)
{
	(void)state;
	in.is_pool = b->is_active = true;
	in.nodes = 3;
	c->obstacle = RF_OBSTACLE_ABSENT;
	assert_verdict(RF_PROTECTION_FULL, "", "fenced at the array");
	c->obstacle = RF_OBSTACLE_NO_LEASE;
	assert_verdict(RF_PROTECTION_DEGRADED, "no-lease", "c is not active");
	c->obstacle = RF_OBSTACLE_PAUSED;
	assert_verdict(RF_PROTECTION_DEGRADED, "paused", "c is paused");
	c->is_active = c->is_fault_severe = true;
	strcpy(c->fault, "unsafe-fence");
	assert_verdict(RF_PROTECTION_NONE, "unsafe-fence", "c ");
	a->obstacle = RF_OBSTACLE_NO_LEASE;
	assert_verdict(RF_PROTECTION_DOWN, "no-lease", "a is not active");
}

/* The last report of a leader can be older than a service that it has just installed. */
static void failover_is_explained_only_by_a_possible_cause(void **state)
{
	(void)state;
	assert_false(rf_readiness_explains_failover(RF_OBSTACLE_NO_SERVICE, false));
	assert_false(rf_readiness_explains_failover(RF_OBSTACLE_PAUSED, false));
	assert_false(rf_readiness_explains_failover(RF_OBSTACLE_NONE, true));
	assert_true(rf_readiness_explains_failover(RF_OBSTACLE_SERVICE_FAILED, false));
	assert_false(rf_readiness_explains_failover(RF_OBSTACLE_SERVICE_FAILED, true));
	assert_true(rf_readiness_explains_failover(RF_OBSTACLE_NO_STORAGE, true));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(leader_must_serve_the_volume, reset_cluster),
		cmocka_unit_test_setup(every_obstacle_disqualifies_the_standby, reset_cluster),
		cmocka_unit_test_setup(every_fault_on_any_host_counts, reset_cluster),
		cmocka_unit_test_setup(other_services_are_an_obstacle, reset_cluster),
		cmocka_unit_test_setup(leader_without_the_service_does_not_run_it,
				       reset_cluster),
		cmocka_unit_test_setup(standby_is_the_winner_of_the_next_election,
				       reset_cluster),
		cmocka_unit_test_setup(physical_causes_are_named, reset_cluster),
		cmocka_unit_test_setup(standby_needs_a_fence, reset_cluster),
		cmocka_unit_test_setup(survivors_need_a_quorum, reset_cluster),
		cmocka_unit_test_setup(every_host_of_a_pool_counts, reset_cluster),
		cmocka_unit_test_setup(lost_and_missing_paths_count, reset_cluster),
		cmocka_unit_test_setup(unknown_condition_is_not_protected, reset_cluster),
		cmocka_unit_test_setup(released_volume_is_moving, reset_cluster),
		cmocka_unit_test_setup(stalled_array_is_not_blamed_on_the_leader,
				       reset_cluster),
		cmocka_unit_test_setup(malformed_reports_are_harmless, reset_cluster),
		cmocka_unit_test(failover_is_explained_only_by_a_possible_cause),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
