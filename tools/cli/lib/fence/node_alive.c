/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects running nodes by repeatedly reading their heartbeat records (slots) on the quorum
 * disks. A node is running if the sequence number in its slot changes. A single read is not
 * enough, because a crashed node leaves its slot marked as in use (tests/CASES, case 19).
 */
#include <stdio.h>
#include <string.h>

#include "node_alive.h"
#include "daemon/lib/format/timing.h"
#include "tools/common/tool.h"

#define POLL_MS 50u

struct slot_snapshot {
	bool is_readable[RF_NODES_MAX + 1];
	uint64_t seq[RF_NODES_MAX + 1], incarnation[RF_NODES_MAX + 1];
};

static void sample_slots(struct slot_snapshot *r, struct liveness_report *a,
			 struct merge_reader *g, const struct disk_set *set)
{
	struct rf_slot slot;
	struct merged_record m;
	uint32_t i;

	for (i = 1; i <= a->nodes; i++) {
		r->is_readable[i] = merge_read_slot(g, set, i, &m, &slot);
		if (!r->is_readable[i])
			continue;
		r->seq[i] = slot.seq;
		r->incarnation[i] = slot.incarnation;
		memcpy(a->host[i], slot.host, RF_HOST_BYTES);
		a->liveness[i] = slot.state == RF_SLOT_JOINED ? LIVENESS_SILENT : LIVENESS_FREE;
	}
}

/*
 * Determines which nodes are running by comparing two reads of their slots on the quorum disks.
 * Returns true if any joined node has rewritten its slot between the reads.
 */
static bool update_liveness(struct liveness_report *a, const struct slot_snapshot *before,
			    const struct slot_snapshot *now)
{
	bool moved = false;
	uint32_t i;

	for (i = 1; i <= a->nodes; i++) {
		if (!now->is_readable[i]) {
			a->liveness[i] = LIVENESS_UNREADABLE;
		} else if (before->is_readable[i] &&
			   (before->seq[i] != now->seq[i] ||
			    before->incarnation[i] != now->incarnation[i])) {
			/*
			 * A node that shuts down cleanly also rewrites its slot, to mark it as
			 * free. Do not count that node as running.
			 */
			moved |= a->liveness[i] != LIVENESS_FREE;
			if (a->liveness[i] != LIVENESS_FREE)
				a->liveness[i] = LIVENESS_ALIVE;
		}
	}
	return moved;
}

static void watch_slots(const struct disk_set *set, struct liveness_report *out,
			uint32_t limit_ms, bool until_first)
{
	struct slot_snapshot first = {.is_readable = {0}}, now = {.is_readable = {0}};
	static uint32_t announced_ms;
	struct merge_reader g;
	uint32_t i;

	memset(out, 0, sizeof(*out));
	out->nodes = set->area.super.id.nodes;
	merge_init(&g, set);
	sample_slots(&first, out, &g, set);
	if (limit_ms != announced_ms)
		note("Watching the quorum disks for heartbeats for %u ms to detect running "
		     "nodes.",
		     limit_ms);
	announced_ms = limit_ms;
	do {
		tool_sleep_ms(POLL_MS);
		out->watched_ms += POLL_MS;
		sample_slots(&now, out, &g, set);
	} while (!(update_liveness(out, &first, &now) && until_first) &&
		 out->watched_ms < limit_ms);
	merge_free(&g);
	for (i = 1; i <= out->nodes; i++)
		out->count[out->liveness[i]]++;
}

void node_alive_watch(const struct disk_set *set, struct liveness_report *out)
{
	watch_slots(set, out, 4 * set->area.super.timing.heartbeat_ms, true);
}

void node_alive_watch_all(const struct disk_set *set, struct liveness_report *out)
{
	watch_slots(set, out, 4 * set->area.super.timing.heartbeat_ms, false);
}

/*
 * Before a node is considered stopped, its heartbeat record (slot) must stay unchanged for some
 * time. This function waits as long as a starting daemon does before it reuses a slot that is
 * still marked as in use (rules JOIN_WATCH and JOIN_WAIT).
 */
void node_alive_watch_longer(const struct disk_set *set, struct liveness_report *a)
{
	const struct rf_timing *t = &set->area.super.timing;
	uint32_t ms = (uint32_t)(rf_timing_expiry_ns(t) / RF_MS_NS) + 1;

	ms = ms > t->inflight_ms ? ms : t->inflight_ms;
	if (!a->count[LIVENESS_ALIVE])
		watch_slots(set, a, ms > t->slot_timeout_ms ? ms : t->slot_timeout_ms, true);
}

void node_alive_format_list(const struct liveness_report *a, enum node_liveness liveness,
			    char *text, size_t bytes)
{
	size_t used = 0;
	uint32_t i;

	*text = 0;
	for (i = 1; i <= a->nodes && used < bytes; i++)
		if (a->liveness[i] == liveness)
			used += (size_t)snprintf(text + used, bytes - used,
						 a->host[i][0] ? "%snode %u (%s)" : "%snode %u",
						 used ? ", " : "", i, a->host[i]);
}
