/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ends that a device may have had, see former_end.h. */
#include <stddef.h>

#include "former_end.h"

#define GIB (1ull << 30)

/* LVM gives "all that is free" without an extent of metadata (4 MiB), partitions begin at
 * 1 MiB and leave as much for the second table. */
static const uint64_t less_bytes[] = {0, 1ull << 20, 2ull << 20, 4ull << 20};

/* Odd multiples of a unit, which no larger one has; then those of half of it. */
static bool next_round(struct rf_former_end *e)
{
	if (!e->unit_bytes) {
		for (e->unit_bytes = RF_FORMER_END_ALIGN; e->unit_bytes <= e->size_bytes / 2;)
			e->unit_bytes *= 2;
		e->round_bytes = e->unit_bytes;
	} else {
		e->round_bytes += 2 * e->unit_bytes;
	}
	while (e->round_bytes >= e->size_bytes) {
		if (e->unit_bytes == RF_FORMER_END_ALIGN)
			return false;
		e->unit_bytes /= 2;
		e->round_bytes = e->unit_bytes;
	}
	return true;
}

bool rf_former_end_next(struct rf_former_end *e)
{
	const unsigned variants =
		e->unit_bytes >= GIB ? sizeof(less_bytes) / sizeof(less_bytes[0]) : 1;

	if (e->size_bytes > INT64_MAX || e->size_bytes <= RF_FORMER_END_ALIGN)
		return false;
	if (e->round_bytes && e->less + 1 < variants) {
		e->less++;
	} else {
		e->less = 0;
		if (!next_round(e))
			return false;
	}
	e->at_bytes = e->round_bytes - less_bytes[e->less];
	return true;
}
