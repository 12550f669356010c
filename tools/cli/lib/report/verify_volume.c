/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks that the records of each volume are consistent with each other. With several quorum
 * disks, the checks use the newest valid copy of each record.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/tool.h"
#include "daemon/lib/area/service_log.h"
#include "tools/cli/lib/disk/committed_state.h"
#include "verify.h"

#define BALLOT_NODE(b) ((uint32_t)((b) & ((1u << RF_BALLOT_NODE_BITS) - 1)))

/* Holds the records of one volume that the consistency checks need. */
struct volume_check {
	const struct disk_set *set;
	struct findings *out;
	struct merge_reader merge;
	uint32_t volume;
	bool is_epoch_readable;
	struct rf_epoch epoch;
	bool is_ballot_readable[RF_NODES_MAX + 1];
	struct rf_ballot ballot[RF_NODES_MAX + 1];
	bool is_slot_readable[RF_NODES_MAX + 1];
	struct rf_slot slot[RF_NODES_MAX + 1];
	/* The highest epoch in the epoch sector or in any ballot of the volume. */
	uint64_t highest_epoch;
};

/*
 * Decodes the newest valid copy of a record into the structure for its kind (codec.h). Returns
 * false if no copy is valid.
 */
static bool read_merged_record(struct volume_check *w, const struct record *r, void *decoded,
			       size_t bytes)
{
	return merge_decode(&w->merge, w->set, r, NULL, decoded, bytes);
}

static struct record volume_record(const struct volume_check *w, enum rf_kind kind,
				   uint32_t index)
{
	return record_locate(&w->set->area.super, kind, w->volume, index, 0);
}

static void load_claim_region(struct volume_check *w)
{
	struct record r = volume_record(w, RF_KIND_EPOCH, 0);

	w->is_epoch_readable = read_merged_record(w, &r, &w->epoch, sizeof(w->epoch));
	w->highest_epoch = w->is_epoch_readable ? w->epoch.epoch : 0;
	for (uint32_t i = 1; i <= w->set->area.super.id.nodes; i++) {
		r = volume_record(w, RF_KIND_BALLOT, i);
		w->is_ballot_readable[i] =
			read_merged_record(w, &r, &w->ballot[i], sizeof(w->ballot[i]));
		if (w->is_ballot_readable[i] && w->ballot[i].instance > w->highest_epoch)
			w->highest_epoch = w->ballot[i].instance;
	}
}

static void load_node_slots(struct volume_check *w)
{
	for (uint32_t i = 1; i <= w->set->area.super.id.nodes; i++)
		w->is_slot_readable[i] =
			merge_read_slot(&w->merge, w->set, i, NULL, &w->slot[i]);
}

/*
 * Checks that a node has used only its own Paxos ballot numbers. Each number encodes a node ID,
 * so that two nodes never use the same number (rule BALLOT_UNIQUE).
 */
static void verify_ballot_numbers(struct volume_check *w, uint32_t node)
{
	const struct rf_ballot *b = &w->ballot[node];
	struct record r = volume_record(w, RF_KIND_BALLOT, node);

	if (!w->is_ballot_readable[node] || !b->instance)
		return;
	if (BALLOT_NODE(b->mbal) == node && (!b->bal || BALLOT_NODE(b->bal) == node))
		return;
	finding_add(
		w->out, w->set, SEV_DAMAGE, 0, &r,
		"Two hosts used the same node ID, or a program other than ringfenced wrote "
		"this record. Check node-id in the configuration of every host.",
		"This node's election record (ballot) contains the proposal numbers %" PRIu64
		" and %" PRIu64
		", but at least one of these numbers is reserved for another node.",
		b->mbal, b->bal);
}

/*
 * Checks that the epoch sector and the Paxos ballot records name the same owner for the current
 * epoch. Only the vote with the highest ballot number is compared, because it must name the
 * elected owner (rule ADOPT).
 */
static void verify_epoch_decision(struct volume_check *w)
{
	const struct rf_ballot *top = NULL;
	struct record r;
	uint32_t i, at = 0;

	for (i = 1; i <= w->set->area.super.id.nodes; i++) {
		const struct rf_ballot *b = &w->ballot[i];

		if (w->is_ballot_readable[i] && b->bal && b->instance == w->epoch.epoch &&
		    (!top || b->bal > top->bal)) {
			top = b;
			at = i;
		}
	}
	if (!top || !w->is_epoch_readable || !w->epoch.epoch)
		return;
	if (top->value_node == w->epoch.owner && top->value_incarnation == w->epoch.incarnation)
		return;
	r = volume_record(w, RF_KIND_BALLOT, at);
	finding_add(w->out, w->set, SEV_DAMAGE, 0, &r,
		    "An epoch with two owners can cause a split brain. Stop ringfenced on all "
		    "nodes, save the area with `ringfence image`, and report this as a bug.",
		    "The election record (ballot) assigns epoch %" PRIu64
		    " to node %u (daemon run ID %016" PRIx64
		    "), but the current-epoch record assigns it to node %u (daemon run ID "
		    "%016" PRIx64 ").",
		    w->epoch.epoch, top->value_node, top->value_incarnation, w->epoch.owner,
		    w->epoch.incarnation);
}

/*
 * Checks that the epoch sector is not ahead of all Paxos ballot records. A node always votes
 * for an epoch before it writes that epoch to the sector. The check is skipped if any ballot is
 * unreadable.
 */
static void verify_epoch_has_ballot(struct volume_check *w)
{
	struct record r = volume_record(w, RF_KIND_EPOCH, 0);
	uint64_t highest = 0;
	uint32_t i;

	for (i = 1; i <= w->set->area.super.id.nodes; i++) {
		if (!w->is_ballot_readable[i])
			return;
		if (w->ballot[i].instance > highest)
			highest = w->ballot[i].instance;
	}
	if (!w->is_epoch_readable || w->epoch.epoch <= highest)
		return;
	finding_add(w->out, w->set, SEV_DAMAGE, 0, &r,
		    "The election records (ballots) were probably restored from an older copy, "
		    "so the nodes' earlier votes are lost. Stop ringfenced on all nodes, then "
		    "run `ringfence repair --all-stopped`.",
		    "The current-epoch record contains epoch %" PRIu64
		    ", but the highest epoch in the election records (ballots) is %" PRIu64 ".",
		    w->epoch.epoch, highest);
}

/*
 * Adds an informational finding if the epoch sector has an older epoch than the Paxos ballot
 * records prove. A delayed write of an earlier leader can cause this. The current leader
 * rewrites the sector automatically (rule REWRITE).
 */
static void verify_epoch_not_stale(struct volume_check *w)
{
	struct record r = volume_record(w, RF_KIND_EPOCH, 0);

	if (!w->is_epoch_readable || w->highest_epoch <= w->epoch.epoch + 1)
		return;
	finding_add(
		w->out, w->set, SEV_NOTE, 0, &r,
		"No action is needed. The current or next leader updates the current-epoch "
		"record.",
		"The current-epoch record is out of date. It contains epoch %" PRIu64
		", but the election records (ballots) show that a leader was elected for epoch "
		"%" PRIu64 ".",
		w->epoch.epoch, w->highest_epoch - 1);
}

/*
 * Checks that a leader that has given up its epoch can no longer write to the volume. The
 * leader must close its gate device and record that in its slot before it marks the epoch as
 * released (rule RELEASE).
 */
static void verify_released_gate(struct volume_check *w)
{
	uint32_t owner = w->epoch.owner;
	struct record r = volume_record(w, RF_KIND_EPOCH, 0);

	if (!w->is_epoch_readable || w->epoch.state != RF_EPOCH_RELEASED ||
	    !w->is_slot_readable[owner])
		return;
	if (w->slot[owner].incarnation != w->epoch.incarnation ||
	    !rf_bit_get(w->slot[owner].gate_open, w->volume))
		return;
	finding_add(
		w->out, w->set, SEV_DAMAGE, 0, &r,
		"The next leader will not wait for the previous leader's writes to complete. "
		"Stop ringfenced on the previous leader before another node takes over, and "
		"report this as a bug.",
		"Node %u has given up the leadership, but its heartbeat record shows that its "
		"writes are not blocked, so the node may still be able to write to the volume.",
		owner);
}

static void verify_unique_incarnations(struct volume_check *w)
{
	uint32_t i, j, n = w->set->area.super.id.nodes;

	for (i = 1; i <= n; i++)
		for (j = 1; j < i; j++) {
			struct record r =
				record_locate(&w->set->area.super, RF_KIND_SLOT, 0, i, 0);

			if (!w->is_slot_readable[i] || !w->is_slot_readable[j] ||
			    !w->slot[i].incarnation ||
			    w->slot[i].incarnation != w->slot[j].incarnation)
				continue;
			finding_add(
				w->out, w->set, SEV_DAMAGE, 0, &r,
				"One daemon wrote heartbeats under two node IDs, or a running "
				"virtual machine was cloned. Restart ringfenced on the two "
				"nodes that have these IDs.",
				"This node's heartbeat record has the same daemon run ID "
				"(incarnation) as the record of node %u, but each run ID must "
				"be unique.",
				j);
		}
}

static void verify_history_entry(struct volume_check *w, const struct record *r,
				 const struct rf_history *h)
{
	if (!h->epoch)
		return;
	if (h->epoch % w->set->area.super.history != r->index) {
		finding_add(w->out, w->set, SEV_DAMAGE, 0, r,
			    "The misplaced entry affects only the list of past leaders that "
			    "`ringfence history` shows. Report this as a bug.",
			    "The entry for epoch %" PRIu64
			    " is stored at the wrong position in the leader history.",
			    h->epoch);
	} else if (w->is_epoch_readable && h->epoch > w->highest_epoch) {
		finding_add(w->out, w->set, SEV_DAMAGE, 0, r,
			    "The election records are older than the leader history and may "
			    "have been restored from a snapshot. New leaders would reuse old "
			    "epochs. Stop ringfenced on all nodes, then run `ringfence repair "
			    "--all-stopped`.",
			    "The leader history contains epoch %" PRIu64
			    ", but the highest epoch in the election records is %" PRIu64 ".",
			    h->epoch, w->highest_epoch);
	} else if (w->is_epoch_readable && h->epoch == w->epoch.epoch &&
		   (h->owner != w->epoch.owner || h->incarnation != w->epoch.incarnation)) {
		finding_add(w->out, w->set, SEV_DAMAGE, 0, r,
			    "An epoch with two owners can cause a split brain. Stop ringfenced "
			    "on all nodes, save the area with `ringfence image`, and report "
			    "this as a bug.",
			    "The history entry shows that node %u led epoch %" PRIu64
			    ", but the current-epoch record assigns that epoch to node %u.",
			    h->owner, h->epoch, w->epoch.owner);
	}
}

static void verify_history(struct volume_check *w)
{
	const struct rf_super *s = &w->set->area.super;
	struct rf_history h;
	uint32_t i;

	merge_set_readahead(&w->merge, rf_geo_history(s, w->volume, 0),
			    rf_geo_history(s, w->volume, s->history - 1) + s->id.stride_bytes);
	for (i = 0; i < s->history; i++) {
		struct record r = volume_record(w, RF_KIND_HISTORY, i);

		if (read_merged_record(w, &r, &h, sizeof(h)))
			verify_history_entry(w, &r, &h);
	}
}

static void verify_state_epoch(struct volume_check *w, uint32_t node, uint32_t half)
{
	struct record r =
		record_locate(&w->set->area.super, RF_KIND_STATE, w->volume, node, half);
	struct rf_state st;

	if (!read_merged_record(w, &r, &st, sizeof(st)) || !w->is_epoch_readable ||
	    st.epoch <= w->highest_epoch)
		return;
	finding_add(w->out, w->set, SEV_DAMAGE, 0, &r,
		    "The election records are older than the saved application state and may "
		    "have been restored from a snapshot. New leaders would reuse old epochs. "
		    "Stop ringfenced on all nodes, then run `ringfence repair --all-stopped`.",
		    "The application state was saved in epoch %" PRIu64
		    ", but the highest epoch in the election records is %" PRIu64 ".",
		    st.epoch, w->highest_epoch);
}

static void verify_service_records(struct volume_check *w)
{
	const struct rf_super *s = &w->set->area.super;
	struct rf_newest_state newest;
	struct record r;

	if (committed_state_scan(&newest, w->set, w->volume, NULL))
		rf_newest_annex_check_loss(&newest.annex, s->id.nodes, newest.epoch,
					   w->highest_epoch);
	r = record_locate(s, RF_KIND_STATE, w->volume, newest.node ?: 1, 0);
	if (rf_service_log_check(
		    &(struct rf_service_log){newest.annex.data, newest.annex.bytes, 0}))
		finding_add(
			w->out, w->set, SEV_DAMAGE, 0, &r,
			"A new leader starts no service of the volume. If `ringfence status` "
			"reports this, run `ringfence start VOLUME` to start all of them.",
			"The list of stopped services is corrupt, or was written by a newer "
			"version of ringfence.");
	free(newest.payload);
}

static void verify_data_range(struct volume_check *w, const struct record *r,
			      const struct rf_volume_desc *d)
{
	const struct disk *disk = &w->set->disk[0];
	uint64_t from = disk->super.area_offset_bytes;
	uint64_t to = from + disk->super.area_strides * disk->super.id.stride_bytes;
	uint64_t end = d->data_bytes ? d->data_offset_bytes + d->data_bytes : UINT64_MAX;

	if (w->volume || disk->super.place == RF_PLACE_WHOLE)
		return;
	if (end < d->data_offset_bytes || (d->data_offset_bytes < to && end > from)) {
		finding_add(w->out, w->set, SEV_DAMAGE, 0, r,
			    "Do not use this volume, because its writes would corrupt the "
			    "quorum area. Reformat the area.",
			    "The volume data from byte %" PRIu64 " to %" PRIu64
			    " overlaps the quorum area.",
			    d->data_offset_bytes, end);
	}
}

static void verify_volume_descriptor(struct volume_check *w, char (*names)[RF_NAME_BYTES])
{
	struct record r = volume_record(w, RF_KIND_VOLUME, 0);
	struct rf_volume_desc d;
	uint32_t v;

	names[w->volume][0] = 0;
	if (!read_merged_record(w, &r, &d, sizeof(d)))
		return;
	memcpy(names[w->volume], d.name, RF_NAME_BYTES);
	verify_data_range(w, &r, &d);
	for (v = 0; v < w->volume; v++)
		if (!strcmp(names[v], d.name)) {
			finding_add(w->out, w->set, SEV_DAMAGE, 0, &r,
				    "Volume names must be unique. Rename one with `ringfence "
				    "change --volume-rename`.",
				    "The volume has the same name as volume %u, '%s'.", v,
				    d.name);
		}
}

static void verify_volume(struct volume_check *w)
{
	uint32_t i;

	load_claim_region(w);
	for (i = 1; i <= w->set->area.super.id.nodes; i++)
		verify_ballot_numbers(w, i);
	verify_epoch_has_ballot(w);
	verify_epoch_decision(w);
	verify_epoch_not_stale(w);
	verify_released_gate(w);
	verify_history(w);
	for (i = 1; i <= w->set->area.super.id.nodes; i++) {
		verify_state_epoch(w, i, 0);
		verify_state_epoch(w, i, 1);
	}
	if (w->highest_epoch && !rf_super_is_pool(&w->set->area.super))
		verify_service_records(w);
}

void verify_volumes(const struct disk_set *set, struct findings *out)
{
	struct volume_check *w = check_alloc(calloc(1, sizeof(*w)));
	char (*names)[RF_NAME_BYTES] = check_alloc(calloc(RF_VOLUMES_MAX, RF_NAME_BYTES));

	w->set = set;
	w->out = out;
	merge_init(&w->merge, set);
	load_node_slots(w);
	verify_unique_incarnations(w);
	for (w->volume = 0; w->volume < set->area.super.volumes; w->volume++) {
		verify_volume_descriptor(w, names);
		verify_volume(w);
	}
	merge_free(&w->merge);
	free(names);
	free(w);
}
