/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Repairs records that have a valid checksum but a counter at or near its maximum. Nodes cannot
 * increment such a counter. If it is the epoch, for example, no new leader can be elected.
 *
 * While all nodes are stopped, two kinds of data can be reset safely:
 * - Sequence numbers, because they only order the writes of one daemon run. The next run
 *   continues from the value on disk.
 * - Stop requests, because the daemons that they were sent to have already exited.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "repair.h"

/*
 * Resets counters in a node's heartbeat record (slot) that are so large that they could
 * overflow. The new values are derived from the wall clock. A node uses the same method when it
 * finds its own record unreadable.
 */
static void reset_slot_counters(const struct disk_set *set, const void *raw, struct repair *p)
{
	uint64_t now = rf_unix_ns();
	struct rf_slot s;

	rf_slot_decode(raw, &set->area.super.id, p->record.index, &s);
	s.seq = now / 1000;
	if (s.generation > RF_COUNT_MAX / 2)
		s.generation = now / 1000000000;
	s.order_seq = 0;
	rf_slot_encode(p->raw, &set->area.super.id, p->record.index, &s);
}

void repair_out_of_range(const struct disk_set *set, const void *raw, struct repair *p)
{
	uint64_t value = 0;
	const char *name = record_find_out_of_range(raw, &p->record, &value);

	if (!name)
		return;
	snprintf(p->reason, sizeof(p->reason),
		 "The quorum disk record's %s is out of range (%" PRIu64
		 "). `ringfence repair` must reset it.",
		 name, value);
	p->verdict = REPAIR_WRITE;
	switch (p->record.kind) {
	case RF_KIND_SLOT:
		reset_slot_counters(set, raw, p);
		break;
	case RF_KIND_MAILBOX:
		rf_mailbox_encode(p->raw, &set->area.super.id, p->record.index,
				  &(struct rf_mailbox){.seq = 1, .order = RF_ORDER_NONE});
		break;
	case RF_KIND_SUPERBLOCK:
	case RF_KIND_VOLUME:
		/*
		 * A very large counter is harmless in a superblock or a volume descriptor,
		 * because nodes never increment it.
		 */
		p->verdict = REPAIR_NOTHING;
		break;
	default:
		p->verdict = REPAIR_REFUSE;
		p->needs_new_epoch = true;
		memcpy(p->raw, raw, RF_RECORD_BYTES);
		break;
	}
}

/*
 * Gives a stored application state a valid epoch in place of its out-of-range epoch. The states
 * must keep their order, because the next leader loads the one with the highest epoch. Their
 * epochs must also be below `epoch`, at which `ringfence repair` restarts the volume, because a
 * leader loads only states from earlier epochs.
 */
void repair_renumber_epoch(const struct disk_set *set, struct repair *p, uint64_t epoch,
			   uint64_t rank)
{
	const struct rf_area_id *id = &set->area.super.id;
	const struct record *r = &p->record;
	struct rf_state s;

	p->verdict = REPAIR_WRITE;
	p->needs_new_epoch = false;
	if (r->kind == RF_KIND_HISTORY) {
		rf_history_encode(p->raw, id, r->volume, r->index,
				  &(struct rf_history){.seq = 1});
		return;
	}
	rf_state_decode(p->raw, id, r->volume, r->index, r->part, &s);
	s.seq = 1;
	s.epoch = epoch - 1 - rank;
	rf_state_encode(p->raw, id, r->volume, r->index, r->part, &s);
}
