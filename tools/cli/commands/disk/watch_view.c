/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Samples the quorum disks for `ringfence watch` and derives the state of nodes and volumes
 * from successive samples.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"
#include "watch.h"
#include "tools/cli/names.h"

static void sample_mailbox(struct watch_node *n, struct merge_reader *g,
			   const struct disk_set *set, uint32_t id)
{
	struct rf_mailbox box;

	n->is_order_readable = merge_read_mailbox(g, set, id, &box);
	n->order = !n->is_order_readable ? 0
		   : n->is_readable      ? merge_effective_order(&box, &n->slot)
					 : box.order;
}

static void sample_node(struct watch_node *n, struct merge_reader *g,
			const struct disk_set *set, uint32_t id, bool first)
{
	struct rf_slot before = n->slot;
	uint64_t now;
	struct merged_record m;
	bool was = n->is_readable;

	n->is_readable = merge_read_slot(g, set, id, &m, &n->slot);
	/*
	 * Take the timestamp after the read, so that a slow read cannot make the node's
	 * heartbeat appear older than it is.
	 */
	now = rf_boot_ns();
	n->error = n->is_readable ? NULL
				  : merge_verdict_label(m.verdict[m.shown], m.error[m.shown]);
	if (n->is_readable && was && !first &&
	    (n->slot.seq != before.seq || n->slot.incarnation != before.incarnation)) {
		n->heartbeat_ns = n->has_advanced ? now - n->seen_ns : 0;
		n->has_advanced = true;
		n->seen_ns = now;
	} else if (!n->seen_ns) {
		n->seen_ns = now;
	}
	sample_mailbox(n, g, set, id);
}

static void sample_ballots(struct watch_volume *v, struct merge_reader *g,
			   const struct disk_set *set, uint32_t volume)
{
	struct rf_ballot b;
	uint32_t i;

	v->highest_instance = 0;
	v->candidate = 0;
	v->voted = false;
	v->unreadable = 0;
	for (i = 1; i <= set->area.super.id.nodes; i++) {
		struct record r = record_locate(&set->area.super, RF_KIND_BALLOT, volume, i, 0);

		if (!merge_decode(g, set, &r, NULL, &b, sizeof(b))) {
			v->unreadable++;
			continue;
		}
		v->fingerprint += b.seq;
		if (b.instance > v->highest_instance) {
			v->highest_instance = b.instance;
			v->candidate = i;
			v->voted = false;
		}
		if (b.instance == v->highest_instance && b.bal) {
			v->voted = true;
			v->candidate = i;
		}
	}
}

static void sample_volume(struct watch_volume *v, struct merge_reader *g,
			  const struct disk_set *set, uint32_t volume, bool first)
{
	struct record r = record_locate(&set->area.super, RF_KIND_EPOCH, volume, 0, 0);
	uint64_t before = v->fingerprint;

	v->is_readable = merge_decode(g, set, &r, NULL, &v->epoch, sizeof(v->epoch));
	v->fingerprint = v->is_readable ? v->epoch.seq + v->epoch.epoch + v->epoch.state : 0;
	sample_ballots(v, g, set, volume);
	if (!first && before != v->fingerprint)
		v->changed_ns = rf_boot_ns();
}

/*
 * Reads every node's heartbeat record and every volume's election records from the quorum disks
 * into `c`. `c` is the reader thread's private copy of the data to display, so the display
 * thread never waits for a disk.
 */
static void sample_area(struct watch *c)
{
	const struct disk_set *set = c->set;
	bool first = !c->readings;
	struct merge_reader g;
	uint32_t i;

	merge_init(&g, set);
	/* A pool has one ballot for each pair of nodes, which are too many to read one by one.
	 */
	if (rf_super_is_pool(&set->area.super))
		merge_set_readahead(&g, rf_geo_region(&set->area.super, 0),
				    rf_geo_history(&set->area.super, 0, 0));
	for (i = 1; i <= set->area.super.id.nodes; i++)
		sample_node(&c->node[i], &g, set, i, first);
	for (i = 0; i < set->area.super.volumes; i++) {
		if (first)
			merge_read_volume_name(&g, set, i, (&c->volume[i])->name);
		sample_volume(&c->volume[i], &g, set, i, first);
	}
	merge_free(&g);
}

void watch_read(struct watch *w)
{
	struct watch *c = check_alloc(malloc(sizeof(*c)));
	uint64_t began = rf_boot_ns(), now;

	pthread_mutex_lock(&w->lock);
	w->busy = 1;
	w->busy_ns = began;
	*c = *w;
	pthread_mutex_unlock(&w->lock);
	sample_area(c);
	now = rf_boot_ns();
	pthread_mutex_lock(&w->lock);
	memcpy(w->node, c->node, sizeof(w->node));
	memcpy(w->volume, c->volume, sizeof(w->volume));
	w->readings++;
	if (!w->start_ns)
		w->start_ns = began;
	w->read_ns = now;
	w->duration_us = (uint32_t)((now - began) / 1000);
	if (w->duration_us > w->worst_us)
		w->worst_us = w->duration_us;
	w->busy = 0;
	pthread_mutex_unlock(&w->lock);
	free(c);
}

static const char *node_liveness_name(const struct watch *w, const struct watch_node *n,
				      uint64_t now)
{
	uint64_t silent_ms = (now - n->seen_ns) / 1000000;

	if (!n->is_readable)
		return "unreadable";
	if (n->slot.state == RF_SLOT_FREE)
		return "free";
	if (silent_ms > w->set->area.super.timing.suspect_ms)
		return "silent";
	return n->has_advanced ? "alive" : "unknown";
}

static void add_watch_node_row(struct json_object *a, const struct watch *w, uint32_t id,
			       uint64_t now)
{
	const struct watch_node *n = &w->node[id];
	const struct rf_super *s = &w->set->area.super;
	struct json_object *o = out_row(a);
	static const struct rf_slot none;
	const struct rf_slot *slot = n->is_readable ? &n->slot : &none;
	bool used = n->is_readable && slot->state != RF_SLOT_FREE;
	char buf[FLAG_NAMES_BYTES];

	out_int(o, "node", id);
	out_text(o, "host", slot->host[0] ? slot->host : NULL);
	out_text(o, "state", node_liveness_name(w, n, now));
	out_int_if(o, "age_ms", used, (int64_t)((now - n->seen_ns) / 1000000));
	/*
	 * If the node has written no heartbeat since `ringfence watch` started, the reported
	 * age is the time since that start. The last heartbeat may be much older.
	 */
	out_bool(o, "age_is_lower_bound", used && !n->has_advanced);
	out_int_if(o, "beat_ms", used && n->heartbeat_ns, (int64_t)(n->heartbeat_ns / 1000000));
	out_u64_if(o, "sequence", n->is_readable, slot->seq);
	out_bitmap(o, "gates_open", slot->gate_open, s->volumes, 0);
	out_bitmap(o, "leads", slot->leads, s->volumes, 0);
	out_bitmap(o, "hears", slot->hears, s->id.nodes, 1);
	out_int_if(o, "write_us", slot->incarnation, slot->write_us);
	out_int_if(o, "read_us", slot->incarnation, slot->read_us);
	out_int_if(o, "worst_us", slot->incarnation, slot->worst_us);
	out_text(o, "health",
		 slot->incarnation ? format_health_flags(buf, slot->health) : NULL);
	if (!n->is_readable) {
		out_text(o, "health", n->error);
		out_null(o, "gates_open");
		out_null(o, "leads");
		out_null(o, "hears");
	}
	out_text(o, "order",
		 n->is_order_readable ? mailbox_order_name(n->order) : "unreadable");
}

static void add_claim_summary(struct json_object *o, const struct watch_volume *v)
{
	uint64_t epoch = v->is_readable ? v->epoch.epoch : 0;

	if (v->unreadable)
		out_format(o, "claim", "%u ballots unreadable", v->unreadable);
	else if (v->highest_instance <= epoch)
		out_text(o, "claim", "settled");
	else
		out_format(o, "claim", "node %u %s %" PRIu64, v->candidate,
			   v->voted ? "votes in" : "tries", v->highest_instance);
}

static void add_watch_volume_row(struct json_object *a, const struct watch *w, uint32_t id,
				 uint64_t now)
{
	const struct watch_volume *v = &w->volume[id];
	uint8_t open[RF_NODES_MAX / 8] = {0};
	struct json_object *o = out_row(a);
	uint32_t i;

	for (i = 1; i <= w->set->area.super.id.nodes; i++)
		if (w->node[i].is_readable && w->node[i].slot.state != RF_SLOT_FREE)
			rf_bit_set(open, i - 1, rf_bit_get(w->node[i].slot.gate_open, id));
	out_text(o, "volume", v->name);
	out_text(o, "state", v->is_readable ? epoch_state_name(v->epoch.state) : "unreadable");
	if (v->is_readable && v->epoch.epoch) {
		out_u64(o, "epoch", v->epoch.epoch);
		out_int(o, "owner", v->epoch.owner);
		out_text(o, "host",
			 w->node[v->epoch.owner].is_readable ? w->node[v->epoch.owner].slot.host
							     : NULL);
		out_unix_ms(o, "written_unix_ms", v->epoch.unix_ns);
	} else {
		out_u64_null(o, "epoch");
		out_null(o, "owner");
		out_null(o, "host");
		out_null(o, "written_unix_ms");
	}
	out_bitmap(o, "gates_open_on", open, w->set->area.super.id.nodes, 1);
	add_claim_summary(o, v);
	out_int_if(o, "changed_ms", v->changed_ns, (int64_t)((now - v->changed_ns) / 1000000));
}

/*
 * The sort parameters are global because qsort() passes no context to the comparison function.
 */
static const struct watch *sort_context;
static enum watch_sort sort_by;

static int compare_watch_nodes(const void *a, const void *b)
{
	uint32_t i = *(const uint32_t *)a, j = *(const uint32_t *)b;
	const struct watch_node *x = &sort_context->node[i], *y = &sort_context->node[j];
	int64_t d = 0;

	if (sort_by == SORT_AGE)
		d = (int64_t)(x->seen_ns -
			      y->seen_ns); /* The node with the oldest heartbeat sorts first. */
	else if (sort_by == SORT_WORST)
		d = (int64_t)y->slot.worst_us - (int64_t)x->slot.worst_us;
	else if (sort_by == SORT_HOST)
		d = strncmp(x->slot.host, y->slot.host, RF_HOST_BYTES);
	if (!d)
		d = (int64_t)i - (int64_t)j;
	return d < 0 ? -1 : d > 0;
}

/* Returns false for a slot that no node has ever used, which is not displayed. */
static bool is_slot_used(const struct watch_node *n)
{
	return !n->is_readable || n->slot.generation || n->slot.state != RF_SLOT_FREE;
}

static void add_watch_nodes(struct json_object *doc, const struct watch *w, bool reverse,
			    uint64_t now)
{
	struct json_object *a = out_array(doc, "nodes");
	uint32_t ids[RF_NODES_MAX] = {0}, count = 0, i;

	for (i = 1; i <= w->set->area.super.id.nodes; i++)
		if (is_slot_used(&w->node[i]))
			ids[count++] = i;
	sort_context = w;
	qsort(ids, count, sizeof(ids[0]), compare_watch_nodes);
	for (i = 0; i < count; i++)
		add_watch_node_row(a, w, ids[reverse ? count - 1 - i : i], now);
}

struct json_object *watch_build_json(const struct watch *w, enum watch_sort sort, bool reverse)
{
	struct json_object *doc = out_doc(), *a;
	uint64_t now = rf_boot_ns();
	uint32_t i;

	sort_by = sort;
	out_text(doc, "cluster", w->set->area.super.cluster_name);
	out_int(doc, "unix_ms", (int64_t)(rf_unix_ns() / 1000000));
	out_u64(doc, "readings", w->readings);
	out_int(doc, "reading_us", w->duration_us);
	out_int(doc, "worst_reading_us", w->worst_us);
	out_int_if(doc, "waiting_ms", w->busy, (int64_t)((now - w->busy_ns) / 1000000));
	a = out_array(doc, "volumes");
	for (i = 0; i < w->set->area.super.volumes; i++)
		if (!rf_super_is_pool(&w->set->area.super) ||
		    is_slot_used(&w->node[rf_host_of_lease(i)]))
			add_watch_volume_row(a, w, i, now);
	add_watch_nodes(doc, w, reverse, now);
	return doc;
}

static const struct out_col volume_cols[] = {
	{"VOLUME", "volume", 0, 0},
	{"EPOCH", "epoch", 0, true},
	{"STATE", "state", 0, 0},
	{"OWNER", "owner", 0, true},
	{"HOST", "host", 0, 0},
	{"SINCE", "written_unix_ms", OUT_TIME, 0},
	{"GATE-OPEN-ON", "gates_open_on", OUT_LIST, 0},
	{"CLAIM", "claim", 0, 0},
	{"CHANGED", "changed_ms", OUT_MS, true},
};

static const struct out_col node_cols[] = {
	{"NODE", "node", 0, true},
	{"HOST", "host", 0, 0},
	{"STATE", "state", 0, 0},
	{"AGE", "age_ms", OUT_MS, true},
	{"BEAT", "beat_ms", OUT_MS, true},
	{"GATES", "gates_open", OUT_LIST, 0},
	{"LEADS", "leads", OUT_LIST, 0},
	{"HEARS", "hears", OUT_LIST, 0},
	{"WRITE", "write_us", OUT_US, true},
	{"READ", "read_us", OUT_US, true},
	{"WORST", "worst_us", OUT_US, true},
	{"HEALTH", "health", 0, 0},
	{"ORDER", "order", 0, 0},
};

void watch_print(struct json_object *doc)
{
	out_table(json_object_object_get(doc, "volumes"), volume_cols,
		  OUT_COLUMN_COUNT(volume_cols));
	putchar('\n');
	out_table(json_object_object_get(doc, "nodes"), node_cols, OUT_COLUMN_COUNT(node_cols));
}
