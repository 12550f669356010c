/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the plan of a change, and the progress of a change that has begun. */
#include "change.h"
#include "daemon/lib/format/lock_record.h"
#include "daemon/lib/format/voters.h"
#include "tools/cli/output.h"
#include "tools/cli/timing_text.h"
#include "tools/cli/names.h"

#include <stdio.h>
#include <string.h>

static void add_disk_paths(struct json_object *o, const char (*path)[RF_NOTICE_PATH_BYTES],
			   unsigned count)
{
	struct json_object *a = out_array(o, "disks");

	for (unsigned i = 0; i < count; i++)
		json_object_array_add(
			a, json_object_new_string(path[i][0] ? path[i] : "(missing)"));
}

static void add_area_properties(struct json_object *o, const struct rf_super *s,
				const struct rf_volume_desc *volume, uint32_t read_us)
{
	struct json_object *names = out_array(o, "volumes"),
			   *whole = out_array(o, "volumes_to_end");

	for (const struct rf_volume_desc *v = volume; v < volume + s->volumes; v++) {
		if (rf_super_is_pool(s))
			break;
		if (is_valid_name(v->name))
			json_object_array_add(names, json_object_new_string(v->name));
		if (is_valid_name(v->name) && !v->data_bytes)
			json_object_array_add(whole, json_object_new_string(v->name));
	}
	out_text(o, "cluster", s->cluster_name);
	out_int(o, "nodes", s->id.nodes);
	out_bitmap(o, "voters", s->voters, s->id.nodes, 1);
	out_text(o, "quorum", quorum_rule_name(s->quorum));
	out_int(o, "history", s->history);
	out_int(o, "state_max_bytes", rf_blob_user_max(rf_geo_payload_bytes(s)));
	out_int(o, "sector_bytes", s->sector_bytes);
	out_int(o, "area_bytes", (int64_t)change_area_bytes(s));
	out_timing(o, &s->timing);
	out_failover_times(o, &s->timing, read_us, RTT_ASSUMED_US);
}

static const struct out_col area_properties[] = {
	{"cluster", "cluster", 0, 0},
	{"nodes", "nodes", 0, 0},
	{"voters", "voters", OUT_LIST, 0},
	{"quorum rule", "quorum", 0, 0},
	{"disks", "disks", OUT_LIST, 0},
	{"volumes", "volumes", OUT_LIST, 0},
	{"volumes that extend to the end of their device", "volumes_to_end", OUT_LIST, 0},
	{"history entries", "history", 0, 0},
	{"application state (bytes)", "state_max_bytes", 0, 0},
	{"sector", "sector_bytes", OUT_BYTES, 0},
	{"area", "area_bytes", OUT_BYTES, 0},
#define X(value, member, option, name, symbol, meaning) {name, #member, OUT_MS, 0},
	TIMING_TIMES(X)
#undef X
		{"drift (ppm)", "epsilon_ppm", 0, 0},
	{"worst failover, expiry of the old lease awaited", "failover_expiry_ms", OUT_MS, 0},
	{"worst failover time with a storage fence", "failover_target_ms", OUT_MS, 0},
};

static struct json_object *build_change_plan_json(const struct change *c)
{
	struct json_object *doc = out_doc(), *before = out_object(doc, "before"),
			   *after = out_object(doc, "after");
	struct json_object *rows = out_array(doc, "differences");
	char text[2048];

	add_area_properties(before, change_old_super(c), c->old_volumes, c->plan.read_us);
	add_disk_paths(before, c->redirect.old_area.location.path,
		       change_old_super(c)->disk_count);
	add_area_properties(after, &c->plan.super, c->new_volumes, c->plan.read_us);
	add_disk_paths(after, c->path, c->plan.disks);
	for (const struct out_col *f = area_properties;
	     f < area_properties + OUT_COLUMN_COUNT(area_properties); f++) {
		struct json_object *a = json_object_object_get(before, f->key),
				   *b = json_object_object_get(after, f->key), *row;

		if (json_object_equal(a, b))
			continue;
		row = out_row(rows);
		out_text(row, "what", f->key);
		out_text(row, "text", f->title);
		out_text(row, "before", out_value(a, f->style, text, sizeof(text)));
		out_text(row, "after", out_value(b, f->style, text, sizeof(text)));
	}
	for (uint32_t n = 1; n <= RF_NODES_MAX; n++)
		if (c->retired_seq[n]) {
			struct json_object *row = out_row(rows);

			out_text(row, "what", "node");
			out_int(row, "node", n);
			out_format(row, "text", "node %u", n);
			out_text(row, "before", "member");
			out_text(row, "after", "retired");
		}
	return doc;
}

/*
 * Returns the number of settings that differ between the current and the requested quorum area.
 * A missing quorum disk adds one difference, even if the disk paths stay the same, because the
 * user may have attached a replacement device under the same path.
 */
unsigned change_count_differences(const struct change *c)
{
	struct json_object *doc = build_change_plan_json(c);
	size_t n = json_object_array_length(json_object_object_get(doc, "differences"));

	json_object_put(doc);
	return (unsigned)n + (__builtin_popcount(c->redirect.old_area.present) !=
			      change_old_super(c)->disk_count);
}

static void print_change_impact(const struct change *c, uint32_t settle_ms)
{
	const char *votes = rf_voters_warning(&c->plan.super);

	putchar('\n');
	if (!c->request->offline)
		printf("%s during the change. Until all nodes have switched to the new area, "
		       "and for "
		       "at most %.1f s:\n  - Nodes cannot join the cluster.\n  - `ringfence "
		       "fence` is rejected.\n  - A failover waits until the previous leader's "
		       "lease has expired.\n",
		       rf_super_is_pool(&c->plan.super) ? "All hosts keep their locks"
							: "Leaders keep writing",
		       settle_ms / 1000.0);
	if (c->plan.super.id.nodes < change_old_super(c)->id.nodes)
		printf("History entries of nodes with an ID above %u will be deleted.\n",
		       c->plan.super.id.nodes);
	if (c->request->disks)
		printf("After the change, `area` must name the new disks on every node and NBD "
		       "server.\n");
	fflush(stdout);
	if (votes)
		note("%s", votes);
}

void change_print_plan(const struct change *c)
{
	static const struct out_col cols[] = {{"SETTING", "text", 0, 0},
					      {"BEFORE", "before", 0, 0},
					      {"AFTER", "after", 0, 0}};
	struct json_object *doc = build_change_plan_json(c);
	struct rf_area from = c->redirect.old_area;
	struct rf_old_leases old;

	rf_migrate_read_leases(&from.store, RF_ALL_DISKS, &old);
	out_bool(doc, "offline", c->request->offline);
	out_int(doc, "settle_ms", old.quiesce_ms);
	if (!tool.json && change_count_differences(c)) {
		out_table(json_object_object_get(doc, "differences"), cols,
			  OUT_COLUMN_COUNT(cols));
		print_change_impact(c, old.quiesce_ms);
	} else if (!tool.json) {
		puts("Nothing to change: the quorum area already has these settings.");
	}
	out_end(doc);
}

static const char *change_stage_name(const struct rf_redirect *r)
{
	if (r->progress != RF_PROGRESS_COPIED)
		return r->progress == RF_PROGRESS_COMPLETE ? "none" : "settling";
	return r->record.stage == RF_STAGE_DECIDED ? "decided" : "proposed";
}

void change_print_state(struct rf_redirect *r)
{
	static const struct out_col pairs[] = {
		{"Cluster", "cluster", 0, 0},
		{"Quorum disks", "disks", OUT_LIST, 0},
		{"Completed changes", "changes", 0, 0},
		{"Change in progress", "under_way", 0, 0},
		{"Host of the last `ringfence change`", "host", 0, 0},
	};
	const struct rf_area *disk_set = rf_redirect_current_area(r, 0);
	struct json_object *doc = out_doc();

	out_text(doc, "cluster", disk_set->store.super.cluster_name);
	add_disk_paths(doc, disk_set->location.path, disk_set->store.super.disk_count);
	out_int(doc, "changes", (int64_t)disk_set->store.super.changes);
	out_text(doc, "under_way", change_stage_name(r));
	out_text(doc, "host", r->record.seq ? r->record.host : NULL);
	if (!tool.json)
		out_pairs(doc, pairs, OUT_COLUMN_COUNT(pairs));
	out_end(doc);
}
