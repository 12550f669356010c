/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fills a new quorum area with a copy of the old area's records during `ringfence change`. The
 * nodes keep writing to the old area after this copy, so each node transfers its newer data
 * when it switches to the new area. See migrate_read.h.
 */
#include "migrate_read.h"

#include <stdlib.h>
#include <string.h>

struct rf_ballot rf_migrate_make_ballot(uint64_t epoch, uint32_t node, struct rf_ballot old)
{
	return (struct rf_ballot){.seq = old.seq + 1,
				  .fence = old.fence,
				  .instance = epoch ? epoch + 1 : 0,
				  .mbal = epoch ? 1u << RF_BALLOT_NODE_BITS | node : 0};
}

void rf_migrate_convert_slot(struct rf_slot *slot, const struct rf_super *to)
{
	for (uint32_t bit = to->id.nodes; bit < RF_NODES_MAX; bit++)
		rf_bit_set(slot->hears, bit, false);
	memset(slot->grants, 0, sizeof(slot->grants));
	slot->health &= ~(RF_HEALTH_RESTARTING | RF_HEALTH_DAMAGED);
	slot->want_round = slot->restart_ms = 0;
	slot->damaged = 0;
	slot->asked = 0;
	slot->answer = RF_CONSENT_NONE;
	/* A peer that reads only this copy must continue to send its status reports. */
	slot->change = RF_CHANGE_ABLE | (slot->change & RF_CHANGE_REPORTS);
}

static void write_blank_records(struct rf_store *to)
{
	for (uint64_t i = 0; i < record_count(&to->super); i++) {
		struct record r = record_at(&to->super, i);
		union rf_decoded_record t;

		memset(&t, 0, sizeof(t));
		t.seq = 1;
		if (r.kind == RF_KIND_SLOT) {
			t.slot.state = RF_SLOT_FREE;
			t.slot.change = RF_CHANGE_COPIED;
		} else if (r.kind == RF_KIND_MAILBOX) {
			t.mailbox.order = RF_ORDER_NONE;
		} else if (r.kind == RF_KIND_EPOCH) {
			t.epoch.state = RF_EPOCH_NONE;
		}
		if (r.kind != RF_KIND_SUPERBLOCK && r.kind != RF_KIND_VOLUME)
			rf_store_put(to, RF_ALL_DISKS,
				     (struct rf_record_id){(uint16_t)r.kind, r.volume, r.index,
							   r.part},
				     &t);
	}
}

/*
 * Copies a node's slot (its heartbeat record) to the new area. The slot keeps its joined or
 * left state, so that a crashed node does not appear to have left cleanly. Returns NULL or an
 * error message.
 */
static const char *copy_node_slot(struct rf_store *from, struct rf_store *to, uint32_t node)
{
	const struct rf_record_id slot = {RF_KIND_SLOT, 0, node, 0};
	union rf_decoded_record t;

	if (!rf_store_is_majority(from, rf_store_get(from, slot, &t)))
		return "a node's slot (heartbeat record) is unreadable. Run `ringfence verify` "
		       "for details";
	rf_migrate_convert_slot(&t.slot, &to->super);
	t.slot.change |= RF_CHANGE_COPIED;
	rf_store_put(to, RF_ALL_DISKS, slot, &t);
	return NULL;
}

/*
 * Copies a node's mailbox (the on-disk record for stop and maintenance requests). Every mailbox
 * stores the cluster-wide maintenance mode, so a node that `ringfence change` adds gets the
 * mode from the mailbox of node 1. Returns NULL or an error message.
 */
static const char *copy_node_mailbox(struct rf_store *from, struct rf_store *to, uint32_t node)
{
	const bool is_added = node > from->super.id.nodes;
	const struct rf_record_id source = {RF_KIND_MAILBOX, 0, is_added ? 1 : node, 0};
	union rf_decoded_record t;

	if (!rf_store_is_majority(from, rf_store_get(from, source, &t)))
		return "a node's mailbox (the record for stop and maintenance requests) is "
		       "unreadable. Run `ringfence verify` for details";
	if (is_added)
		t.mailbox = (struct rf_mailbox){
			.seq = 1, .order = RF_ORDER_NONE, .maintenance = t.mailbox.maintenance};
	if (t.mailbox.from > to->super.id.nodes)
		t.mailbox.from = 0;
	rf_store_put(to, RF_ALL_DISKS, (struct rf_record_id){RF_KIND_MAILBOX, 0, node, 0}, &t);
	return NULL;
}

/*
 * Copies the list of a volume's past leaders from the old quorum area to the new one. Entries
 * of nodes that are being removed from the cluster are dropped, because a record with an
 * unknown node ID is invalid.
 */
static void copy_history(struct rf_store *from, struct rf_store *to, uint32_t volume)
{
	uint64_t epoch[RF_HISTORY_MAX] = {0};
	union rf_decoded_record t;

	for (uint32_t i = 0; i < from->super.history; i++) {
		struct rf_record_id at = {RF_KIND_HISTORY, volume, i, 0};

		rf_store_get(from, at, &t);
		at.index = (uint32_t)(t.history.epoch % to->super.history);
		if (t.history.epoch <= epoch[at.index] || t.history.owner > to->super.id.nodes)
			continue;
		if (t.history.prev_owner > to->super.id.nodes)
			t.history.prev_owner = 0;
		epoch[at.index] = t.history.epoch;
		rf_store_put(to, RF_ALL_DISKS, at, &t);
	}
}

static const char *copy_claims(struct rf_store *from, struct rf_store *to, uint32_t volume,
			       const struct rf_migrated_state *l)
{
	const struct rf_record_id sector = {RF_KIND_EPOCH, volume, 0, 0};
	const bool is_pool = rf_super_is_pool(&to->super);
	const struct rf_record_id at = {RF_KIND_BALLOT, volume,
					is_pool ? rf_host_of_lease(volume) : 1, 0};
	struct rf_ballot ballot =
		rf_migrate_make_ballot(l->epoch, at.index, (struct rf_ballot){0});
	uint32_t holder = l->state.node - 1 < to->super.id.nodes ? l->state.node : 1;
	union rf_decoded_record t;

	if (rf_store_get(from, sector, &t) && t.epoch.owner <= to->super.id.nodes)
		rf_store_put(to, RF_ALL_DISKS, sector, &t);
	/* The eviction of a host that has not switched needs its LUNs (rule EVICT_KNOWN_LUNS).
	 */
	if (is_pool && rf_store_is_majority(from, rf_store_get(from, at, &t)))
		ballot.fence = t.ballot.fence;
	rf_store_put(to, RF_ALL_DISKS, at, &ballot);
	if (!rf_store_put_state(to, RF_ALL_DISKS,
				(struct rf_record_id){RF_KIND_STATE, volume, holder, 0},
				&l->state))
		return "the application state stored for a volume is larger than "
		       "--state-bytes. Choose a larger value";
	return NULL;
}

const char *rf_migrate_copy_area(struct rf_store *from, struct rf_store *to)
{
	const char *why = NULL;
	struct rf_migrated_state l;

	write_blank_records(to);
	for (uint32_t n = 1; n <= from->super.id.nodes && n <= to->super.id.nodes && !why; n++)
		why = copy_node_slot(from, to, n);
	for (uint32_t n = 1; n <= to->super.id.nodes && !why; n++)
		why = copy_node_mailbox(from, to, n);
	for (uint32_t v = 0; v < from->super.volumes && !why; v++) {
		copy_history(from, to, v);
		why = rf_migrate_read_volume(from, RF_ALL_DISKS, to->super.id.area, v, &l)
			      ? copy_claims(from, to, v, &l)
			      : "a volume's election records or application state records are "
				"unreadable. Run `ringfence verify` for details";
		free(l.state.payload);
	}
	return why;
}
