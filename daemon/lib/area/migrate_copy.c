/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Generates the records of a new quorum area. See migrate_copy.h. */
#include "migrate_copy.h"

#include <stdlib.h>
#include <string.h>

struct rf_ballot rf_migrate_make_ballot(uint64_t epoch, uint32_t node, struct rf_ballot old)
{
	return (struct rf_ballot){.seq = old.seq + 1,
				  .fence = old.fence,
				  .numbers = old.numbers,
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
	slot->damaged = slot->heard_age = 0;
	slot->asked = 0;
	slot->answer = RF_CONSENT_NONE;
	/* A peer that reads only this copy must continue to send its status reports. */
	slot->change = RF_CHANGE_ABLE | (slot->change & RF_CHANGE_REPORTS);
}

/*
 * Copies a node's slot (its heartbeat record) to the new area. The slot keeps its joined or
 * left state, so that a crashed node does not appear to have left cleanly. Returns NULL or an
 * error message.
 */
static const char *copy_node_slot(struct rf_area_copy *copy, uint32_t node)
{
	const struct rf_record_id slot = {RF_KIND_SLOT, 0, node, 0};
	union rf_decoded_record t = {.slot = {.seq = 1, .state = RF_SLOT_FREE}};

	if (node <= copy->from->super.id.nodes) {
		if (!rf_store_is_majority(copy->from, rf_store_get(copy->from, slot, &t)))
			return "a node's slot (heartbeat record) is unreadable. Run `ringfence "
			       "verify` for details";
		rf_migrate_convert_slot(&t.slot, copy->to);
	}
	t.slot.change |= RF_CHANGE_COPIED;
	copy->slot[node] = t.slot;
	return NULL;
}

/*
 * Copies a node's mailbox (the on-disk record for stop and maintenance requests). Every mailbox
 * stores the cluster-wide maintenance mode, so a node that `ringfence change` adds gets the
 * mode from the mailbox of node 1. Returns NULL or an error message.
 */
static const char *copy_node_mailbox(struct rf_area_copy *copy, uint32_t node)
{
	const bool is_added = node > copy->from->super.id.nodes;
	const struct rf_record_id source = {RF_KIND_MAILBOX, 0, is_added ? 1 : node, 0};
	union rf_decoded_record t;

	if (!rf_store_is_majority(copy->from, rf_store_get(copy->from, source, &t)))
		return "a node's mailbox (the record for stop and maintenance requests) is "
		       "unreadable. Run `ringfence verify` for details";
	if (is_added)
		t.mailbox = (struct rf_mailbox){
			.seq = 1, .order = RF_ORDER_NONE, .maintenance = t.mailbox.maintenance};
	if (t.mailbox.from > copy->to->id.nodes)
		t.mailbox.from = 0;
	copy->mailbox[node] = t.mailbox;
	return NULL;
}

/*
 * Copies the list of a volume's past leaders from the old quorum area. Entries of nodes that
 * are being removed from the cluster are dropped, because a record with an unknown node ID is
 * invalid.
 */
static void copy_history(struct rf_area_copy *copy, uint32_t volume)
{
	const struct rf_super *from = &copy->from->super, *to = copy->to;
	const uint32_t entries = volume < from->volumes ? from->history : 0;
	struct rf_store_scan scan;
	union rf_decoded_record t;

	rf_store_scan_begin(&scan, copy->from,
			    entries ? rf_geo_history(from, volume, entries - 1) +
					      from->id.stride_bytes
				    : 0);
	copy->history_of = volume + 1;
	for (uint32_t i = 0; i < to->history; i++)
		copy->history[i] = (struct rf_history){.seq = 1};
	for (uint32_t i = 0; i < entries; i++) {
		struct rf_history *entry;

		rf_store_get(&scan.store, (struct rf_record_id){RF_KIND_HISTORY, volume, i, 0},
			     &t);
		entry = &copy->history[t.history.epoch % to->history];
		if (t.history.epoch <= entry->epoch || t.history.owner > to->id.nodes)
			continue;
		if (t.history.prev_owner > to->id.nodes)
			t.history.prev_owner = 0;
		*entry = t.history;
	}
	rf_store_scan_end(&scan);
}

/* Releases the unused part of a state's buffer, because the copy holds one for each volume. */
static void shrink_state(struct rf_newest_state *state)
{
	memmove(state->payload + state->bytes, state->annex.data, state->annex.bytes);
	state->payload = realloc(state->payload, state->bytes + state->annex.bytes + 1)
				 ?: state->payload;
	state->annex.data = state->payload + state->bytes;
}

static const char *copy_volume(struct rf_area_copy *copy, uint32_t volume)
{
	struct rf_store *from = copy->from;
	const struct rf_super *to = copy->to;
	const struct rf_record_id sector = {RF_KIND_EPOCH, volume, 0, 0};
	const bool is_pool = rf_super_is_pool(to);
	const struct rf_record_id ballot = {RF_KIND_BALLOT, volume,
					    is_pool ? rf_host_of_lease(volume) : 1, 0};
	struct rf_volume_copy *v = &copy->volume[volume];
	struct rf_migrated_state old;
	const bool is_read =
		rf_migrate_read_volume(from, RF_ALL_DISKS, to->id.area, volume, &old);
	union rf_decoded_record t;

	v->state = old.state;
	if (!is_read)
		return "a volume's election records or application state records are "
		       "unreadable. Run `ringfence verify` for details";
	if (v->state.bytes > rf_geo_payload_bytes(to))
		return "the application state stored for a volume is larger than "
		       "--state-bytes. Choose a larger value";
	shrink_state(&v->state);
	v->state_node = v->state.node - 1 < to->id.nodes ? v->state.node : 1;
	if (rf_store_get(from, sector, &t) && t.epoch.owner <= to->id.nodes)
		v->sector = t.epoch;
	v->ballot_node = ballot.index;
	v->ballot = rf_migrate_make_ballot(old.epoch, ballot.index, (struct rf_ballot){0});
	/* The eviction of a host that has not switched needs its LUNs (rule EVICT_KNOWN_LUNS).
	 */
	if (is_pool && rf_store_is_majority(from, rf_store_get(from, ballot, &t)))
		v->ballot.fence = t.ballot.fence;
	return NULL;
}

const char *rf_area_copy_read(struct rf_area_copy *copy, struct rf_store *from,
			      const struct rf_super *to)
{
	const char *why = NULL;

	memset(copy, 0, sizeof(*copy));
	copy->from = from;
	copy->to = to;
	for (uint32_t v = 0; v < to->volumes; v++)
		copy->volume[v].sector = (struct rf_epoch){.seq = 1, .state = RF_EPOCH_NONE};
	for (uint32_t n = 1; n <= to->id.nodes && !why; n++)
		why = copy_node_slot(copy, n);
	for (uint32_t n = 1; n <= to->id.nodes && !why; n++)
		why = copy_node_mailbox(copy, n);
	for (uint32_t v = 0; v < from->super.volumes && !why; v++)
		why = copy_volume(copy, v);
	return why;
}

void rf_area_copy_encode(struct rf_area_copy *copy, const struct record *r, void *raw)
{
	static const struct rf_ballot blank_ballot = {.seq = 1};
	static const struct rf_state blank_state = {.seq = 1};
	const struct rf_area_id *id = &copy->to->id;
	const struct rf_volume_copy *v =
		&copy->volume[r->kind == RF_KIND_LOCKS ? 0 : r->volume];

	switch (r->kind) {
	case RF_KIND_SLOT:
		rf_slot_encode(raw, id, r->index, &copy->slot[r->index]);
		break;
	case RF_KIND_MAILBOX:
		rf_mailbox_encode(raw, id, r->index, &copy->mailbox[r->index]);
		break;
	case RF_KIND_EPOCH:
		rf_epoch_encode(raw, id, r->volume, &v->sector);
		break;
	case RF_KIND_BALLOT:
		rf_ballot_encode(raw, id, r->volume, r->index,
				 r->index == v->ballot_node ? &v->ballot : &blank_ballot);
		break;
	case RF_KIND_HISTORY:
		if (copy->history_of != r->volume + 1)
			copy_history(copy, r->volume);
		rf_history_encode(raw, id, r->volume, r->index, &copy->history[r->index]);
		break;
	case RF_KIND_STATE:
		if (r->index == v->state_node && !r->part)
			rf_migrate_encode_state(raw, id, r, &v->state);
		else
			rf_state_encode(raw, id, r->volume, r->index, r->part, &blank_state);
		break;
	case RF_KIND_LOCKS:
		rf_lock_record_init(raw, id, r->volume, r->index, 0);
		break;
	}
}

void rf_area_copy_free(struct rf_area_copy *copy)
{
	for (uint32_t v = 0; v < RF_VOLUMES_MAX; v++)
		free(copy->volume[v].state.payload);
}
