/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Good records with numbers at their end. Whoever counts on from one writes what nobody can
 * read, or does not go on at all: an epoch after the last one cannot be claimed, a slot
 * beyond the last sequence is of nobody.
 *
 * When nobody runs, sequences may begin anew: they only tell the writes of one incarnation in
 * order, and an incarnation takes up what lies there. Orders are to incarnations that are over.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "repair.h"

/* As a node does that cannot read its slot. */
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
		 "its %s is %" PRIu64 ", which no counting reaches, and cannot be counted on",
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
		p->verdict = REPAIR_NOTHING; /* nobody counts these on */
		break;
	default:
		p->verdict = REPAIR_REFUSE;
		p->needs_new_epoch = true;
		memcpy(p->raw, raw, RF_RECORD_BYTES);
		break;
	}
}

/* Which state is the newest stays as it was: the next leader loads that one, and no leader
 * ever loads one that is not older than its own epoch. */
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
