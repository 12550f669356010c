/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the plan of a change, and the progress of a change that has begun. */
#include "change.h"
#include "daemon/lib/format/voters.h"
#include "tools/cli/output.h"
#include "tools/cli/timing_text.h"
#include "tools/cli/names.h"

#include <stdio.h>
#include <string.h>

static void add_paths(struct json_object *o, const char (*path)[RF_NOTICE_PATH_BYTES],
		      unsigned count)
{
	struct json_object *a = out_array(o, "disks");

	for (unsigned i = 0; i < count; i++)
		json_object_array_add(
			a, json_object_new_string(path[i][0] ? path[i] : "(missing)"));
}

static void describe(struct json_object *o, const struct rf_super *s,
		     const struct rf_volume_desc *volume, uint32_t read_us)
{
	struct json_object *names = out_array(o, "volumes"),
			   *whole = out_array(o, "volumes_to_end");

	for (const struct rf_volume_desc *v = volume; v < volume + s->volumes; v++) {
		if (is_name(v->name))
			json_object_array_add(names, json_object_new_string(v->name));
		if (is_name(v->name) && !v->data_bytes)
			json_object_array_add(whole, json_object_new_string(v->name));
	}
	out_text(o, "cluster", s->cluster_name);
	out_int(o, "nodes", s->id.nodes);
	words_add_bits(o, "voters", s->voters, s->id.nodes, 1);
	out_text(o, "quorum", words_quorum(s->quorum));
	out_int(o, "history", s->history);
	out_int(o, "state_max_bytes", rf_blob_user_max(rf_geo_payload_bytes(s)));
	out_int(o, "sector_bytes", s->sector_bytes);
	out_int(o, "area_bytes", (int64_t)change_bytes(s));
	words_add_timing(o, &s->timing);
	words_add_failover(o, &s->timing, read_us, RTT_ASSUMED_US);
}

static const struct out_col facts[] = {
	{"cluster", "cluster", 0, 0},
	{"nodes", "nodes", 0, 0},
	{"voters", "voters", OUT_LIST, 0},
	{"quorum rule", "quorum", 0, 0},
	{"disks", "disks", OUT_LIST, 0},
	{"volumes", "volumes", OUT_LIST, 0},
	{"data to the device's end", "volumes_to_end", OUT_LIST, 0},
	{"history entries", "history", 0, 0},
	{"state (bytes)", "state_max_bytes", 0, 0},
	{"sector", "sector_bytes", OUT_BYTES, 0},
	{"area", "area_bytes", OUT_BYTES, 0},
#define X(value, member, option, name, symbol, meaning) {name, #member, OUT_MS, 0},
	TIMING_TIMES(X)
#undef X
		{"drift (ppm)", "epsilon_ppm", 0, 0},
	{"worst failover, expiry", "failover_expiry_ms", OUT_MS, 0},
	{"worst failover, target", "failover_target_ms", OUT_MS, 0},
};

static struct json_object *plan_doc(const struct change *c)
{
	struct json_object *doc = out_doc(), *was = out_object(doc, "before"),
			   *is = out_object(doc, "after");
	struct json_object *rows = out_array(doc, "differences");
	char text[2048];

	describe(was, change_old(c), c->was, c->plan.read_us);
	add_paths(was, c->route.from.where.path, change_old(c)->disk_count);
	describe(is, &c->plan.super, c->is, c->plan.read_us);
	add_paths(is, c->path, c->plan.disks);
	for (const struct out_col *f = facts; f < facts + OUT_N(facts); f++) {
		struct json_object *a = json_object_object_get(was, f->key),
				   *b = json_object_object_get(is, f->key), *row;

		if (json_object_equal(a, b))
			continue;
		row = out_row(rows);
		out_text(row, "what", f->title);
		out_text(row, "before", out_value(a, f->style, text, sizeof(text)));
		out_text(row, "after", out_value(b, f->style, text, sizeof(text)));
	}
	return doc;
}

/* A new device under the name of a dead one is a difference, too. */
unsigned show_differences(const struct change *c)
{
	struct json_object *doc = plan_doc(c);
	size_t n = json_object_array_length(json_object_object_get(doc, "differences"));

	json_object_put(doc);
	return (unsigned)n +
	       (__builtin_popcount(c->route.from.present) != change_old(c)->disk_count);
}

static void say_costs(const struct change *c, uint32_t settle_ms)
{
	const char *votes = rf_votes_warning(&c->plan.super);

	putchar('\n');
	if (!c->wish->offline)
		printf("Leaders stay and go on writing. For %.1f s after the move no node "
		       "joins, `fence` is\n"
		       "refused, and a failover waits for the old lease.\n",
		       settle_ms / 1000.0);
	if (c->plan.super.id.nodes < change_old(c)->id.nodes)
		printf("Leaderships of nodes above %u leave the history.\n",
		       c->plan.super.id.nodes);
	if (c->wish->disks)
		printf("Afterwards name the new disks in `area` of every node and NBD "
		       "server.\n");
	fflush(stdout);
	if (votes)
		note("%s", votes);
}

void show_plan(const struct change *c, bool dry_run)
{
	static const struct out_col cols[] = {
		{"WHAT", "what", 0, 0}, {"BEFORE", "before", 0, 0}, {"AFTER", "after", 0, 0}};
	struct json_object *doc = plan_doc(c);
	struct rf_area from = c->route.from;
	struct rf_old_leases old;

	rf_legacy_leases(&from.store, RF_ALL_DISKS, &old);
	out_bool(doc, "dry_run", dry_run);
	out_bool(doc, "offline", c->wish->offline);
	out_int(doc, "settle_ms", old.settle_ms);
	if (!tool.json && show_differences(c)) {
		out_table(json_object_object_get(doc, "differences"), cols, OUT_N(cols));
		say_costs(c, old.settle_ms);
	} else if (!tool.json) {
		puts("nothing to change: the area is so already");
	}
	out_end(doc);
}

static const char *stage_word(const struct rf_route *r)
{
	if (r->progress != RF_PROGRESS_COPY)
		return r->progress == RF_PROGRESS_SETTLED ? "none" : "settling";
	return r->notice.stage == RF_STAGE_DECIDED ? "decided" : "proposed";
}

void show_state(struct rf_route *r)
{
	static const struct out_col pairs[] = {
		{"Cluster", "cluster", 0, 0},      {"Quorum disks", "disks", OUT_LIST, 0},
		{"Changes made", "changes", 0, 0}, {"Under way", "under_way", 0, 0},
		{"Last command on", "host", 0, 0},
	};
	const struct rf_area *site = rf_route_site(r, 0);
	struct json_object *doc = out_doc();

	out_text(doc, "cluster", site->store.super.cluster_name);
	add_paths(doc, site->where.path, site->store.super.disk_count);
	out_int(doc, "changes", (int64_t)site->store.super.changes);
	out_text(doc, "under_way", stage_word(r));
	out_text(doc, "host", r->notice.seq ? r->notice.host : NULL);
	if (!tool.json)
		out_pairs(doc, pairs, OUT_N(pairs));
	out_end(doc);
}
