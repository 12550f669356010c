/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the costs of placement, and the plan of `ringfence rebalance`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tools/cli/commands/leader/balance.h"

#define ITEMS_MAX 12u
#define COUNT(array) (sizeof(array) / sizeof(*(array)))

static struct balance_item item[ITEMS_MAX];
static uint32_t leader[ITEMS_MAX];

/* Describes ready hosts a, b, ... Each digit of `leaders` is the leader of one volume. */
static struct balance describe(uint32_t nodes, const char *leaders,
			       const struct rf_placed_service *service, unsigned services)
{
	struct balance b = {
		.placement = {service, services, leader, {NULL, "a", "b.example.org", "c"}},
		.item = item,
		.items = (unsigned)strlen(leaders),
		.leader = leader};

	for (unsigned i = 0; i < b.items; i++) {
		leader[i] = (uint32_t)(leaders[i] - '0');
		item[i].volumes = leader[i] != 0;
		for (uint32_t n = 0; n <= RF_NODES_MAX; n++)
			item[i].priority[n] = n && n <= nodes ? 100 : -1;
	}
	return b;
}

static void expect_plan(struct balance *b, const char *expected)
{
	char planned[ITEMS_MAX + 1] = "";

	/* The second plan must keep the first. */
	for (unsigned round = 0; round < 2; round++) {
		balance_plan(b);
		for (unsigned i = 0; i < b->items; i++)
			planned[i] = (char)('0' + leader[i]);
		assert_string_equal(planned, expected);
	}
}

static void costs_follow_the_list_and_the_conflicts(void **state)
{
	static const struct rf_placed_service services[] = {{"db", "B unknown a", "", 0},
							    {"nfs", "", "db2 db", 1},
							    {"web", "", "dbx", 2},
							    {"cron", "", "db", 0}};
	struct balance b = describe(3, "131", services, COUNT(services));
	uint8_t cost[RF_NODES_MAX + 1];

	(void)state;
	rf_placement_get_costs(&b.placement, 0, cost);
	assert_memory_equal(cost + 1, ((uint8_t[]){2, 0, 3 + RF_PLACEMENT_CONFLICT}), 3);
	rf_placement_get_costs(&b.placement, 1, cost);
	assert_memory_equal(cost + 1, ((uint8_t[]){RF_PLACEMENT_CONFLICT, 0, 0}), 3);
	rf_placement_get_costs(&b.placement, 2, cost);
	assert_memory_equal(cost + 1, ((uint8_t[]){0, 0, 0}), 3);
}

static void volumes_spread_with_few_moves(void **state)
{
	struct balance b = describe(2, "22", NULL, 0);

	(void)state;
	expect_plan(&b, "12");
	b = describe(2, "221", NULL, 0);
	expect_plan(&b, "221");
	b = describe(3, "1111110", NULL, 0);
	expect_plan(&b, "2323110");
}

static void a_group_counts_with_all_its_volumes(void **state)
{
	struct balance b = describe(2, "111", NULL, 0);

	(void)state;
	item[0].volumes = 3;
	expect_plan(&b, "211");
}

static void only_ready_hosts_with_the_best_priority_gain(void **state)
{
	struct balance b = describe(3, "112", NULL, 0);

	(void)state;
	for (unsigned i = 0; i < b.items; i++) {
		item[i].priority[2] = 50;
		item[i].priority[3] = -1;
	}
	expect_plan(&b, "111");
}

static void preferred_hosts_precede_the_load(void **state)
{
	static const struct rf_placed_service services[] = {{"db", "a", "", 0},
							    {"nfs", "c a", "", 1}};
	struct balance b = describe(2, "22", services, COUNT(services));

	(void)state;
	expect_plan(&b, "11");
}

static void services_that_keep_apart_change_places(void **state)
{
	static const struct rf_placed_service services[] = {{"db", "a", "nfs", 0},
							    {"nfs", "", "", 1}};
	static const struct rf_placed_service rivals[] = {{"db", "a", "nfs", 0},
							  {"nfs", "a", "", 1}};
	struct balance b = describe(2, "21", services, COUNT(services));

	(void)state;
	expect_plan(&b, "12");
	b = describe(2, "11", services, COUNT(services));
	expect_plan(&b, "12");
	b = describe(2, "21", rivals, COUNT(rivals));
	expect_plan(&b, "21");
	b = describe(1, "11", services, COUNT(services));
	expect_plan(&b, "11");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(costs_follow_the_list_and_the_conflicts),
		cmocka_unit_test(volumes_spread_with_few_moves),
		cmocka_unit_test(a_group_counts_with_all_its_volumes),
		cmocka_unit_test(only_ready_hosts_with_the_best_priority_gain),
		cmocka_unit_test(preferred_hosts_precede_the_load),
		cmocka_unit_test(services_that_keep_apart_change_places),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
