/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Frees the slots of retired nodes in the new quorum area. The old area keeps these slots, so a
 * new leader still waits for the nodes' leases (rule OLD_LEASES).
 */
#include "change.h"
#include "tools/cli/node_arg.h"

static bool read_old_node_record(struct change *c, uint16_t kind, uint32_t node,
				 union rf_decoded_record *t)
{
	struct rf_store *s = &c->redirect.old_area.store;

	return rf_store_is_majority(
		s, rf_store_get(s, (struct rf_record_id){kind, 0, node, 0}, t));
}

/* A node that has acknowledged the stop request was not off, so its confirmation is void. */
static bool has_power_off_confirmation(struct change *c, uint32_t node,
				       const struct rf_slot *slot)
{
	union rf_decoded_record t;

	return slot->state == RF_SLOT_JOINED &&
	       read_old_node_record(c, RF_KIND_MAILBOX, node, &t) &&
	       t.mailbox.order == RF_ORDER_STOP && t.mailbox.confirmed_off &&
	       t.mailbox.incarnation == slot->incarnation && slot->order_seq < t.mailbox.seq;
}

static int resolve_retiring_node(struct change *c, struct retirement *r)
{
	const uint32_t nodes = change_old_super(c)->id.nodes;
	struct rf_host_match match = {.wanted = r->name};
	union rf_decoded_record t;

	if (r->config && strcmp(r->config->cluster, change_old_super(c)->cluster_name))
		return fail(RF_EXIT_CONFIG,
			    "The quorum area belongs to cluster '%s', but the configuration "
			    "names cluster '%s'. Specify the matching file with --config.",
			    change_old_super(c)->cluster_name, r->config->cluster);
	for (uint32_t n = 1; n <= nodes; n++) {
		if (read_old_node_record(c, RF_KIND_SLOT, n, &t))
			rf_host_match_add(&match, n, t.slot.host);
		if (r->config && n <= r->config->hosts)
			rf_host_match_add(&match, n, r->config->host[n - 1]);
	}
	return r->node ? 0 : node_arg_resolve(&match, nodes, &r->node);
}

static int plan_requested_retirement(struct change *c, struct retirement *r)
{
	struct rf_super *s = &c->plan.super;
	union rf_decoded_record t;
	int rc = resolve_retiring_node(c, r);

	r->is_in_pool = rf_super_is_pool(s);
	r->is_unused = r->is_replaced;
	if (!rc && r->is_replaced && r->node > s->id.nodes)
		return fail(RF_EXIT_UNSAFE,
			    "The pool has no spare node ID, because [cluster] hosts already "
			    "lists all %u. Add IDs with `ringfence change --nodes`, or free "
			    "one with `ringfence retire HOST`.",
			    s->id.nodes);
	if (rc || r->node > s->id.nodes)
		return rc;
	if (r->node > change_old_super(c)->id.nodes) {
		rf_bit_set(s->voters, r->node - 1, true);
		return 0;
	}
	if (r->config && r->config->node == r->node)
		return fail(RF_EXIT_UNSAFE,
			    "Node %u is this host. Run the command on a host that stays in the "
			    "cluster.",
			    r->node);
	if (!read_old_node_record(c, RF_KIND_SLOT, r->node, &t))
		return fail(RF_EXIT_BAD_DATA,
			    "The heartbeat record (slot) of node %u is unreadable. Run "
			    "`ringfence verify` for details.",
			    r->node);
	if (t.slot.state != RF_SLOT_FREE && !c->is_off[r->node] && !r->assumes_off)
		return fail(RF_EXIT_UNSAFE,
			    "Node %u (%s) has not left the cluster and may still be writing. "
			    "Stop ringfenced on that host. If the host is dead, make sure that "
			    "it is powered off, and add --force.",
			    r->node, t.slot.host);
	r->is_unused &= !t.slot.incarnation;
	c->is_off[r->node] = true;
	c->retired_seq[r->node] = t.slot.incarnation || *t.slot.host ? t.slot.seq : 0;
	rf_bit_set(s->voters, r->node - 1, r->is_replaced);
	if (!rf_bitmap_count(s->voters, s->id.nodes))
		return fail(RF_EXIT_UNSAFE,
			    "Node %u is the only voter. Choose other voters with `ringfence "
			    "change --voters` first.",
			    r->node);
	return 0;
}

int retired_nodes_plan(struct change *c)
{
	const struct rf_super *s = &c->plan.super;
	union rf_decoded_record t;

	for (uint32_t n = 1; n <= change_old_super(c)->id.nodes; n++) {
		c->is_off[n] = read_old_node_record(c, RF_KIND_SLOT, n, &t) &&
			       has_power_off_confirmation(c, n, &t.slot);
		if (c->is_off[n] && !rf_bit_get(s->voters, n - 1))
			c->retired_seq[n] = t.slot.seq;
	}
	return c->request->retire ? plan_requested_retirement(c, c->request->retire) : 0;
}

int retired_nodes_free_slots(struct change *c, struct rf_area_copy *copy)
{
	union rf_decoded_record t;

	for (uint32_t n = 1; n <= change_old_super(c)->id.nodes; n++) {
		if (!c->retired_seq[n])
			continue;
		if (!read_old_node_record(c, RF_KIND_SLOT, n, &t) ||
		    t.slot.seq != c->retired_seq[n])
			return fail(RF_EXIT_UNSAFE,
				    "Node %u cannot be retired, because it has written a "
				    "heartbeat or its slot has become unreadable. Check that "
				    "the host is powered off.",
				    n);
		/*
		 * The counters must not decrease, because that would look like a disk rollback.
		 */
		if (copy)
			copy->slot[n] = (struct rf_slot){.seq = t.slot.seq,
							 .generation = t.slot.generation,
							 .fenced = t.slot.fenced,
							 .state = RF_SLOT_FREE,
							 .change = RF_CHANGE_COPIED};
	}
	return 0;
}
