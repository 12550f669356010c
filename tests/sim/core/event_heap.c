/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the simulator's event queue. Events are ordered by time, and then by the order in
 * which they were scheduled.
 */
#include <stdlib.h>

#include "sim.h"

static bool is_earlier(const struct sim_event *a, const struct sim_event *b)
{
	return a->at < b->at || (a->at == b->at && a->order < b->order);
}

static void grow_heap(struct heap *h)
{
	h->capacity = h->capacity ? 2 * h->capacity : 1024;
	h->item = realloc(h->item, h->capacity * sizeof(*h->item));
	if (!h->item)
		abort();
}

/* Moves an event up from index i to its place in the heap. */
static void sift_up(struct heap *h, uint32_t i, struct sim_event moving)
{
	while (i && is_earlier(&moving, &h->item[(i - 1) / 4])) {
		h->item[i] = h->item[(i - 1) / 4];
		i = (i - 1) / 4;
	}
	h->item[i] = moving;
}

void heap_push(struct heap *h, const struct sim_event *e)
{
	struct sim_event moving = *e;

	if (h->count == h->capacity)
		grow_heap(h);
	moving.order = ++h->order;
	sift_up(h, h->count++, moving);
}

/* One pass is enough, because a parent precedes its children in the array. */
void heap_reschedule(struct heap *h, uint32_t host, uint64_t then, uint64_t now)
{
	for (uint32_t i = 0; i < h->count; i++) {
		struct sim_event e = h->item[i];

		if (e.host != host || e.at != then || e.kind == EV_RESUME)
			continue;
		e.at = now;
		sift_up(h, i, e);
	}
}

static uint32_t least_child(const struct heap *h, uint32_t i)
{
	uint32_t first = 4 * i + 1, least = first;

	for (uint32_t c = first + 1; c < first + 4 && c < h->count; c++)
		if (is_earlier(&h->item[c], &h->item[least]))
			least = c;
	return least;
}

bool heap_pop(struct heap *h, struct sim_event *out)
{
	struct sim_event *last;
	uint32_t i = 0, child;

	if (!h->count)
		return false;
	*out = h->item[0];
	last = &h->item[--h->count];
	while (4 * i + 1 < h->count) {
		child = least_child(h, i);
		if (!is_earlier(&h->item[child], last))
			break;
		h->item[i] = h->item[child];
		i = child;
	}
	h->item[i] = *last;
	return true;
}
