/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds a node and its liveness in the slots of a quorum area. See node_slots.h. */
#include <stdlib.h>
#include <time.h>

#include "daemon/lib/sys/clock.h"
#include "node_slots.h"
#include "tools/cli/node_arg.h"
#include "tools/common/tool.h"

#define POLL_MS 20u

bool slot_is_silent(const struct disk_set *set, uint32_t node, const struct rf_slot *slot,
		    uint64_t until_ns)
{
	long long age_s = (long long)time(NULL) - (long long)(slot->unix_ns / 1000000000);
	struct merge_reader g;
	struct rf_slot again;
	bool has_changed;

	if (slot->state != RF_SLOT_JOINED ||
	    llabs(age_s) <= set->area.super.timing.suspect_ms / 1000 + 1)
		return false;
	merge_init(&g, set);
	for (;;) {
		bool is_last_read = rf_boot_ns() >= until_ns;

		has_changed =
			merge_read_slot(&g, set, node, NULL, &again) && again.seq != slot->seq;
		if (has_changed || is_last_read)
			break;
		tool_sleep_ms(POLL_MS);
	}
	merge_free(&g);
	return !has_changed;
}

int slot_resolve_node(const struct disk_set *set, const char *wanted, uint32_t *node)
{
	struct rf_host_match match = {.wanted = wanted};
	struct merge_reader g;
	struct rf_slot slot;

	merge_init(&g, set);
	for (uint32_t n = 1; n <= set->area.super.id.nodes; n++)
		if (merge_read_slot(&g, set, n, NULL, &slot))
			rf_host_match_add(&match, n, slot.host);
	merge_free(&g);
	return node_arg_resolve(&match, set->area.super.id.nodes, node);
}
