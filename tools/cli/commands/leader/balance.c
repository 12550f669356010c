/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements balance.h. */
#include <stdlib.h>
#include <string.h>

#include "balance.h"
#include "tools/common/tool.h"

/* Returns the best node for an item. Among equal nodes, `current` wins. */
static uint32_t choose_node(const struct balance *b, unsigned i, uint32_t current)
{
	const int64_t *priority = b->item[i].priority;
	unsigned load[RF_NODES_MAX + 1] = {0};
	uint8_t cost[RF_NODES_MAX + 1];
	uint32_t best = current;

	rf_placement_get_costs(&b->placement, i, cost);
	for (unsigned k = 0; k < b->items; k++)
		load[b->leader[k]] += k == i ? 0 : b->item[k].volumes;
	for (uint32_t n = 1; n <= RF_NODES_MAX; n++)
		if (priority[n] >= 0 &&
		    (cost[n] != cost[best]           ? cost[n] < cost[best]
		     : priority[n] != priority[best] ? priority[n] > priority[best]
						     : load[n] < load[best]))
			best = n;
	return best;
}

static unsigned sum_costs(const struct balance *b)
{
	uint8_t cost[RF_NODES_MAX + 1];
	unsigned sum = 0;

	for (unsigned i = 0; i < b->items; i++) {
		rf_placement_get_costs(&b->placement, i, cost);
		sum += cost[b->leader[i]];
	}
	return sum;
}

/* Each move lowers the cost or the imbalance. Only a cost at its limit could make it cycle. */
static void improve_by_single_moves(struct balance *b)
{
	bool has_moved = true;

	for (unsigned round = 0; has_moved && round < 2 * b->items; round++) {
		has_moved = false;
		for (unsigned i = 0; i < b->items; i++) {
			const uint32_t old = b->leader[i];

			if (b->item[i].volumes)
				b->leader[i] = choose_node(b, i, old);
			has_moved |= b->leader[i] != old;
		}
	}
}

/*
 * Two services that keep apart may have to change places, which no single move achieves. So
 * force each service that has preferred hosts to the best one, and let the others react.
 */
static void improve_by_displacement(struct balance *b, uint32_t *saved)
{
	const struct rf_placement *p = &b->placement;

	for (const struct rf_placed_service *s = p->service; s < p->service + p->services;
	     s++) {
		const uint32_t i = s->volume, old = b->leader[i];
		uint32_t wanted;
		unsigned before;

		if (!*s->prefer || !b->item[i].volumes)
			continue;
		memcpy(saved, b->leader, b->items * sizeof(*saved));
		memset(b->leader, 0, b->items * sizeof(*saved));
		wanted = choose_node(b, i, old);
		memcpy(b->leader, saved, b->items * sizeof(*saved));
		if (wanted == old)
			continue;
		before = sum_costs(b);
		b->leader[i] = wanted;
		for (unsigned k = 0; k < b->items; k++)
			if (k != i && b->item[k].volumes && b->leader[k] == wanted)
				b->leader[k] = choose_node(b, k, wanted);
		if (sum_costs(b) >= before)
			memcpy(b->leader, saved, b->items * sizeof(*saved));
	}
}

void balance_plan(struct balance *b)
{
	uint32_t *saved = check_alloc(calloc(b->items + 1, sizeof(*saved)));

	b->placement.leader = b->leader;
	improve_by_single_moves(b);
	improve_by_displacement(b, saved);
	improve_by_single_moves(b);
	free(saved);
}
