/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the arbiter of each pool in the event loop, and follows sessions and host leases. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/faults/path_monitor.h"
#include "daemon/lib/log/log.h"
#include "service.h"

static const void *get_core_record(void *locks, uint32_t bucket)
{
	return rf_core_lock_record(rf_node_core(((struct rf_locks *)locks)->area->node),
				   bucket);
}

static void submit_to_core(void *locks, const struct rf_core_lock_request *request)
{
	struct rf_event e = {.kind = RF_EV_LOCK, .lock = *request};

	rf_area_dispatch(((struct rf_locks *)locks)->area, &e);
}

static void send_probe(void *locks, uint32_t client, int error)
{
	struct rf_ctl_result row = {.h.kind = RF_CTL_ROW_RESULT, .error = (uint32_t)error};

	rf_control_send_row(((struct rf_locks *)locks)->area->daemon->control, client, &row,
			    sizeof(row));
}

static bool has_unread_rows(void *locks, uint32_t client)
{
	return rf_control_has_unread_rows(((struct rf_locks *)locks)->area->daemon->control,
					  client);
}

static bool has_stalled_lun(void *locks)
{
	const struct rf_locks *l = locks;

	return rf_path_monitor_get(&l->area->daemon->volume_state[l->lease], RF_LUN_DATA)
		->stalled_lun;
}

/* A request that has ended must not receive the reply to its work. */
static void report_outcome(void *locks, uint32_t client, const struct rf_ctl_lock_arg *lock,
			   const struct rf_lock_outcome *outcome)
{
	struct rf_locks *l = locks;

	if (!outcome->is_interim && l->arbiter.waiter[client].sync_ns)
		rf_guards_drop_client(l, client);
	rf_locks_report_outcome(l, client, lock, outcome);
}

static void on_lock_timer(struct rf_timer *timer, uint64_t now_ns)
{
	struct rf_locks *l = timer->owner;
	uint64_t next_ns, old_epoch = l->arbiter.owners->epoch;
	uint32_t lost = rf_arbiter_set_epoch(&l->arbiter, rf_locks_get_epoch(l));

	l->counters.lost += lost;
	if (lost)
		rf_log(RF_LOG_WARNING,
		       "locks-revoked pool=%s epoch=%" PRIu64
		       " locks=%u msg=\"This host's lease "
		       "has ended, so its programs have lost their locks and must stop using "
		       "the "
		       "locked resources.\"",
		       l->name, old_epoch, lost);
	next_ns = rf_arbiter_advance(&l->arbiter, now_ns);
	if (next_ns != UINT64_MAX && !timer->at_ns)
		rf_loop_set_timer(l->area->daemon->loop, timer, next_ns);
}

size_t rf_locks_saved_bytes(const struct rf_super *s)
{
	return rf_super_is_pool(s) ? sizeof(struct rf_lock_owners) + rf_core_lock_table_bytes(s)
				   : 0;
}

int rf_locks_open(struct area_state *p, void *saved, struct rf_core_config *cfg)
{
	static const struct rf_arbiter_ops ops = {.get_record = get_core_record,
						  .submit = submit_to_core,
						  .reply = report_outcome,
						  .probe = send_probe,
						  .has_unread_rows = has_unread_rows,
						  .sync = rf_guards_sync,
						  .has_stalled_lun = has_stalled_lun};
	struct rf_locks *l;

	if (!rf_super_is_pool(&p->area.super))
		return 0;
	l = p->locks = calloc(1, sizeof(*l));
	if (!l || !saved)
		return -ENOMEM;
	l->area = p;
	l->lease = p->config_index[rf_host_lease_of(cfg->node)];
	l->name = p->daemon->config.volume[l->lease].name;
	l->timer = (struct rf_timer){.fire = on_lock_timer, .owner = l};
	l->arbiter.ops = &ops;
	l->arbiter.ctx = l;
	l->arbiter.super = &p->area.super;
	l->arbiter.owners = saved;
	rf_arbiter_init(&l->arbiter);
	rf_guards_init(l);
	cfg->lock_table = l->arbiter.owners + 1;
	l->listing = rf_listing_create(l);
	return l->listing ? 0 : -ENOMEM;
}

static void report_evictions(struct rf_locks *l)
{
	l->may_await_eviction = false;
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++) {
		struct rf_awaited_eviction *e = &l->eviction[i];

		if (e->node && rf_locks_get_lease(l, e->node).fenced_below > e->epoch) {
			e->node = 0;
			rf_control_finish_request(l->area->daemon->control, i, RF_EXIT_YES,
						  "%s", "");
		}
		l->may_await_eviction |= e->node != 0;
	}
}

void rf_locks_after_step(struct area_state *p)
{
	struct rf_locks *l = p->locks;

	if (!l)
		return;
	if (!l->has_checked_sessions)
		rf_sessions_restore(l);
	if (l->may_await_eviction)
		report_evictions(l);
	if (rf_locks_get_epoch(l) != l->arbiter.owners->epoch)
		rf_locks_wake(l);
}

void rf_locks_on_core_reply(void *area, const struct rf_core_lock_reply *reply)
{
	struct rf_locks *l = ((struct area_state *)area)->locks;

	rf_arbiter_on_reply(&l->arbiter, reply);
	rf_locks_wake(l);
}

/* ---- The control requests that concern a pool ---- */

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

void rf_locks_serve_request(void *daemon, uint32_t client, const struct rf_ctl_request *q,
			    const struct rf_ctl_lock_arg *lock)
{
	const struct daemon *d = daemon;
	struct rf_locks *l = NULL;

	for (uint32_t i = 0; !l && i < d->areas; i++) {
		struct rf_locks *pool = d->area_state[i]->locks;

		if (pool && q->verb == RF_CTL_POOLS)
			send_pool_rows(pool, client);
		else if (pool && !strcmp(pool->name, q->volume))
			l = pool;
	}
	if (q->verb == RF_CTL_POOLS) {
		rf_control_finish_request(d->control, client, RF_EXIT_YES, "%s", "");
	} else if (!l) {
		rf_control_finish_request(d->control, client, RF_EXIT_NO_SUCH,
					  "Pool \"%s\" is not configured on this host. Run "
					  "`ringfence status` to list the pools.",
					  q->volume);
	} else if (q->verb == RF_CTL_LOCK) {
		rf_arbiter_enqueue(&l->arbiter, client, q, lock);
		rf_locks_wake(l);
	} else if (q->verb == RF_CTL_JOB) {
		rf_guards_serve_job(l, client, q);
	} else if (q->verb == RF_CTL_HOLDERS && lock->flags & RF_CTL_LOCK_LOCAL) {
		rf_processes_list(l, client, lock);
	} else if (q->verb == RF_CTL_HOLDERS) {
		rf_listing_request(l->listing, client, lock);
	} else {
		serve_admin_request(l, client, q);
	}
}

void rf_locks_drop_client(void *daemon, uint32_t client)
{
	const struct daemon *d = daemon;

	for (uint32_t i = 0; i < d->areas; i++) {
		struct rf_locks *l = d->area_state[i]->locks;

		if (!l)
			continue;
		if (l->arbiter.waiter[client].is_queued)
			rf_locks_wake(l);
		rf_arbiter_drop_client(&l->arbiter, client);
		rf_guards_drop_client(l, client);
		rf_listing_drop_client(l->listing, client);
		l->eviction[client].node = 0;
	}
}

void rf_locks_get_counters(const struct rf_locks *l, struct rf_lock_counters *out)
{
	const struct rf_lock_owners *t = l->arbiter.owners;

	*out = l->counters;
	for (const struct rf_lock_owner *o = t->owner; o < t->owner + t->end; o++) {
		out->shared += o->mode == RF_MODE_SHARED;
		out->exclusive += o->mode == RF_MODE_EXCLUSIVE;
		out->orphans += o->mode != RF_MODE_NONE && o->session == RF_ORPHAN;
	}
}
