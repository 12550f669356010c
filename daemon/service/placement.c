/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements placement.h. */
#include <stdio.h>
#include <sys/param.h>

#include "daemon/lib/config/host_match.h"
#include "placement.h"

/* Copies the first name of a list, and returns the rest. Returns NULL if the list is empty. */
static const char *take_name(const char *list, char name[RF_HOST_BYTES])
{
	const char *first = list + strspn(list, " ");
	const size_t length = strcspn(first, " ");

	snprintf(name, RF_HOST_BYTES, "%.*s", (int)length, first);
	return length ? first + length : NULL;
}

static bool lists_name(const char *list, const char *wanted)
{
	char name[RF_HOST_BYTES];

	if (!*list)
		return false;
	while ((list = take_name(list, name)))
		if (!strcmp(name, wanted))
			return true;
	return false;
}

static uint32_t find_preferred_node(const struct rf_placement *p, const char *name)
{
	struct rf_host_match m = {.wanted = name};

	for (uint32_t n = 1; n <= RF_NODES_MAX; n++)
		if (p->host[n])
			rf_host_match_add(&m, n, p->host[n]);
	return m.is_ambiguous ? 0 : m.node;
}

static void add_positions(const struct rf_placement *p, const char *prefer,
			  unsigned position[RF_NODES_MAX + 1])
{
	bool is_listed[RF_NODES_MAX + 1] = {0};
	char name[RF_HOST_BYTES];

	while ((prefer = take_name(prefer, name))) {
		is_listed[find_preferred_node(p, name)] = true;
		for (uint32_t n = 1; n <= RF_NODES_MAX; n++)
			position[n] += !is_listed[n];
	}
}

/* It suffices that one of the two services names the other. */
static void add_conflicts(const struct rf_placement *p, const struct rf_placed_service *s,
			  unsigned conflicts[RF_NODES_MAX + 1])
{
	for (const struct rf_placed_service *t = p->service; t < p->service + p->services; t++)
		if (t->volume != s->volume && p->leader[t->volume] <= RF_NODES_MAX &&
		    (lists_name(s->apart, t->name) || lists_name(t->apart, s->name)))
			conflicts[p->leader[t->volume]]++;
}

void rf_placement_get_costs(const struct rf_placement *p, uint32_t volume,
			    uint8_t cost[RF_NODES_MAX + 1])
{
	unsigned position[RF_NODES_MAX + 1] = {0}, conflicts[RF_NODES_MAX + 1] = {0};

	for (const struct rf_placed_service *s = p->service; s < p->service + p->services; s++)
		if (s->volume == volume) {
			add_positions(p, s->prefer, position);
			add_conflicts(p, s, conflicts);
		}
	cost[0] = 0;
	for (uint32_t n = 1; n <= RF_NODES_MAX; n++)
		cost[n] = (uint8_t)(MIN(conflicts[n], UINT8_MAX / RF_PLACEMENT_CONFLICT) *
					    RF_PLACEMENT_CONFLICT +
				    MIN(position[n], RF_PLACEMENT_CONFLICT - 1));
}
