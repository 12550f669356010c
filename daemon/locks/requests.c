/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Serves the control requests that concern a pool. */
#include <stdio.h>
#include <string.h>

#include "service.h"

static void send_pool_rows(const struct rf_locks *l, uint32_t client)
{
	const struct daemon *d = l->area->daemon;
	const struct rf_config_volume *v = &d->config.volume[l->lease];
	struct rf_ctl_pool pool = {.h.kind = RF_CTL_ROW_POOL,
				   .epoch = rf_locks_get_epoch(l),
				   .node = d->config.node,
				   .nodes = l->area->area.super.id.nodes};

	snprintf(pool.name, sizeof(pool.name), "%s", l->name);
	snprintf(pool.fence, sizeof(pool.fence), "%.15s", v->fence);
	memcpy(pool.uuid, rf_super_origin(&l->area->area.super), sizeof(pool.uuid));
	rf_control_send_row(d->control, client, &pool, sizeof(pool));
	for (uint32_t i = 0; i < v->devices; i++) {
		struct rf_ctl_device row = {.h.kind = RF_CTL_ROW_DEVICE};

		snprintf(row.path, sizeof(row.path), "%s", rf_config_device(&d->config, v, i));
		rf_control_send_row(d->control, client, &row, sizeof(row));
	}
	for (uint32_t node = 1; node <= pool.nodes; node++) {
		struct rf_ctl_host row = {.h.kind = RF_CTL_ROW_HOST,
					  .node = node,
					  .epoch = rf_locks_get_lease(l, node).epoch};
		struct rf_core_peer peer;

		rf_core_peer(rf_node_core(l->area->node), node, &peer);
		row.is_alive =
			node == d->config.node || (peer.state == RF_SLOT_JOINED && !peer.lost);
		rf_locks_get_host_name(l, node, row.name);
		if (row.is_alive || row.epoch)
			rf_control_send_row(d->control, client, &row, sizeof(row));
	}
}

/* Serve an EVICT or a REWRITE_LOCKS request. */
static void serve_admin_request(struct rf_locks *l, uint32_t client,
				const struct rf_ctl_request *q)
{
	struct rf_event e = {.kind = RF_EV_ADMIN, .admin.node = q->node};
	const struct rf_super *super = &l->area->area.super;
	struct rf_control *c = l->area->daemon->control;

	if (q->node < 1 || q->node > super->id.nodes) {
		rf_control_finish_request(
			c, client, RF_EXIT_BAD_VALUE,
			"%s: Invalid node ID %u. The pool has the node IDs 1 to %u.", l->name,
			q->node, super->id.nodes);
	} else if (q->verb != RF_CTL_EVICT && q->epoch >= super->lock_buckets) {
		rf_control_finish_request(
			c, client, RF_EXIT_BAD_VALUE,
			"%s: Invalid request: the lock bucket does not exist.", l->name);
	} else if (q->verb != RF_CTL_EVICT) {
		e.admin.verb = RF_ADMIN_REWRITE_LOCKS;
		e.admin.len = (uint32_t)q->epoch;
		rf_area_dispatch(l->area, &e);
		rf_control_finish_request(c, client, RF_EXIT_YES, "%s", "");
	} else if (q->node == l->area->daemon->config.node) {
		rf_control_finish_request(
			c, client, RF_EXIT_BAD_VALUE,
			"%s: A host cannot evict itself. Run the command on another host.",
			l->name);
	} else if (!rf_locks_get_epoch(l)) {
		rf_control_finish_request(
			c, client, RF_EXIT_AGAIN,
			"%s: Cannot evict node %u, because this host's own lease is not "
			"active. Run the command on another host.",
			l->name, q->node);
	} else {
		if (q->timeout_ms)
			l->eviction[client] = (struct rf_awaited_eviction){
				rf_locks_get_lease(l, q->node).epoch, q->node};
		else
			rf_control_finish_request(c, client, RF_EXIT_YES, "%s", "");
		l->may_await_eviction |= q->timeout_ms != 0;
		e.admin.verb = RF_ADMIN_EVICT;
		rf_area_dispatch(l->area, &e);
	}
}

static void serve_named_pool(struct rf_locks *l, uint32_t client,
			     const struct rf_ctl_request *q, const struct rf_ctl_lock_arg *lock)
{
	if (q->verb == RF_CTL_LOCK) {
		for (uint32_t i = 0; q->node & RF_CTL_BUFFERED && i < RF_CONTROL_CLIENTS_MAX;
		     i++)
			if (l->arbiter.owners->session[i].id == lock->session)
				l->arbiter.owners->session[i].is_buffered = true;
		rf_arbiter_enqueue(&l->arbiter, client, q, lock);
		rf_locks_wake(l);
	} else if (q->verb == RF_CTL_HOLDERS) {
		rf_listing_request(l->listing, client, lock);
	} else {
		serve_admin_request(l, client, q);
	}
}

void rf_locks_serve_request(void *daemon, uint32_t client, const struct rf_ctl_request *q,
			    const struct rf_ctl_lock_arg *lock)
{
	const struct daemon *d = daemon;

	for (uint32_t i = 0; i < d->areas; i++) {
		struct rf_locks *l = d->area_state[i]->locks;

		if (l && q->verb == RF_CTL_POOLS) {
			send_pool_rows(l, client);
		} else if (l && !strcmp(l->name, q->volume)) {
			serve_named_pool(l, client, q, lock);
			return;
		}
	}
	if (q->verb == RF_CTL_POOLS)
		rf_control_finish_request(d->control, client, RF_EXIT_YES, "%s", "");
	else
		rf_control_finish_request(d->control, client, RF_EXIT_NO_SUCH,
					  "Pool \"%s\" is not configured on this host. Run "
					  "`ringfence status` to list the pools.",
					  q->volume);
}
