/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints which host uses each node ID. See report.h. */
#include "report.h"

#include <stdio.h>

#include "tools/cli/lib/disk/disk.h"
#include "daemon/lib/format/fence_caps.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/timing.h"
#include "tools/cli/names.h"
#include "tools/cli/lib/disk/node_slots.h"

static struct slots_options options;

static const struct out_col cols[] = {
	{"NODE", "node", 0, true},
	{"HOST", "host", 0, 0},
	{"STATE", "state", 0, 0},
	{"GENERATION", "generation", 0, true},
	{"INCARNATION", "incarnation_hex", 0, 0},
	{"SEQUENCE", "sequence", 0, true},
	{"WRITTEN", "written_unix_ms", OUT_TIME, 0},
	{"GATES-OPEN", "gates_open_on", OUT_LIST, 0},
	{"LEADS", "leads_on", OUT_LIST, 0},
	{"HEARS", "hears", OUT_LIST, 0},
	{"FENCE", "fence", 0, 0},
	{"WORST-IO", "worst_us", OUT_US, true},
	{"HEALTH", "health", 0, 0},
	{"ORDER", "order", 0, 0},
};

/*
 * Fills in the JSON row of a node whose slot is unreadable. Unknown values are null, so that
 * all rows have the same keys.
 */
static void add_unreadable_slot(struct json_object *o, const char *why)
{
	static const char *const keys[] = {
		"host",     "incarnation_hex", "written_unix_ms", "gates_open", "leads",
		"hears",    "fence",           "fences",          "write_us",   "read_us",
		"worst_us", "priority",        "silent"};
	size_t i;

	out_text(o, "state", "unreadable");
	out_text(o, "health", why);
	out_u64_null(o, "generation");
	out_u64_null(o, "incarnation");
	out_u64_null(o, "sequence");
	for (i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
		out_null(o, keys[i]);
}

/*
 * Adds a node's fence types to its JSON row. The key "fences" has one entry per volume. The key
 * "fence" names each type once and is shown in the text table.
 */
static void add_slot_fences(struct json_object *o, const struct rf_slot *s, uint32_t volumes)
{
	struct json_object *a = out_array(o, "fences");
	char names[FLAG_NAMES_BYTES] = "";
	size_t n = 0;

	for (uint32_t v = 0; v < volumes; v++) {
		const char *keyword = rf_fence_kind_name(rf_fence_kinds_get(&s->fenced, v));
		uint32_t before = 0;

		while (before < v && rf_fence_kinds_get(&s->fenced, before) !=
					     rf_fence_kinds_get(&s->fenced, v))
			before++;
		json_object_array_add(a, json_object_new_string(keyword));
		if (before == v)
			n += (size_t)snprintf(names + n, sizeof(names) - n, "%s%s",
					      n ? "," : "", keyword);
	}
	out_text(o, "fence", names);
}

static void add_slot_fields(struct json_object *o, const struct rf_slot *s,
			    const struct rf_super *area)
{
	char buf[FLAG_NAMES_BYTES];

	out_text(o, "host", s->host[0] ? s->host : NULL);
	out_text(o, "state", slot_state_name(s->state));
	out_u64(o, "generation", s->generation);
	out_incarnation(o, "incarnation", s->incarnation);
	out_u64(o, "sequence", s->seq);
	out_unix_ms(o, "written_unix_ms", s->unix_ns);
	out_bitmap(o, "gates_open", s->gate_open, area->volumes, 0);
	out_bitmap(o, "leads", s->leads, area->volumes, 0);
	out_bitmap(o, "hears", s->hears, area->id.nodes, 1);
	add_slot_fences(o, s, area->volumes);
	out_int_if(o, "write_us", s->incarnation, s->write_us);
	out_int_if(o, "read_us", s->incarnation, s->read_us);
	out_int_if(o, "worst_us", s->incarnation, s->worst_us);
	out_int_if(o, "priority", s->incarnation, s->priority);
	out_text(o, "health", s->incarnation ? format_health_flags(buf, s->health) : NULL);
}

/*
 * Adds to a node's output row whether the node has been asked to stop. Such requests are stored
 * in the node's mailbox record on the quorum disks. `slot` is NULL if the node's slot is
 * unreadable.
 */
static void add_stop_request_state(struct json_object *o, struct merge_reader *g,
				   const struct disk_set *set, uint32_t node,
				   const struct rf_slot *slot)
{
	struct rf_mailbox box;

	if (!merge_read_mailbox(g, set, node, &box))
		out_text(o, "order", "unreadable");
	else
		out_text(o, "order",
			 mailbox_order_name(slot ? merge_effective_order(&box, slot)
						 : box.order));
}

/*
 * Adds a list of volumes to the JSON object in the form "NUMBER:NAME", such as "0:vol0". A user
 * could mistake a bare volume number for a count of volumes.
 */
static void add_volume_names(struct json_object *o, const char *key, const struct disk_set *set,
			     const uint8_t *map)
{
	struct json_object *a = out_array(o, key);
	char name[RF_NAME_BYTES], text[RF_NAME_BYTES + 16];
	struct merge_reader g;

	merge_init(&g, set);
	for (uint32_t v = 0; v < set->area.super.volumes; v++) {
		if (!rf_bit_get(map, v))
			continue;
		merge_read_volume_name(&g, set, v, name);
		snprintf(text, sizeof(text), "%u:%s", v, name);
		json_object_array_add(a, json_object_new_string(text));
	}
	merge_free(&g);
}

/* Adds the values that only the table shows. A silent node is neither healthy nor a leader. */
static void add_slot_table_values(struct json_object *o, const struct disk_set *set,
				  const struct rf_slot *slot, bool is_silent)
{
	char flags[FLAG_NAMES_BYTES];

	add_volume_names(o, "gates_open_on", set, slot->gate_open);
	if (!is_silent) {
		add_volume_names(o, "leads_on", set, slot->leads);
		return;
	}
	out_null(o, "hears");
	out_format(o, "health", "silent%s%s", slot->health ? "," : "",
		   slot->health ? format_health_flags(flags, slot->health) : "");
}

static unsigned add_slot_row(struct json_object *a, struct merge_reader *g,
			     const struct disk_set *set, uint32_t node, uint64_t until_ns)
{
	struct json_object *o;
	struct rf_slot slot;
	struct merged_record m;
	bool good = merge_read_slot(g, set, node, &m, &slot);

	if (good && !options.show_all && slot.state == RF_SLOT_FREE && !slot.generation)
		return 0;
	o = out_row(a);
	out_int(o, "node", node);
	out_bool(o, "disks_differ", m.copies_differ);
	if (good)
		add_slot_fields(o, &slot, &set->area.super);
	else
		add_unreadable_slot(o,
				    merge_verdict_label(m.verdict[m.shown], m.error[m.shown]));
	add_stop_request_state(o, g, set, node, good ? &slot : NULL);
	if (good) {
		bool is_silent = slot_is_silent(set, node, &slot, until_ns);

		out_bool(o, "silent", is_silent);
		if (!tool.json)
			add_slot_table_values(o, set, &slot, is_silent);
	}
	return !good;
}

/* Prints the slot of the node `only`, or all slots if `only` is 0. */
static int list_slots(const struct disk_set *set, uint32_t only)
{
	struct json_object *doc = out_doc(), *a;
	uint64_t until_ns = rf_boot_ns() + 2 * RF_MS_NS * set->area.super.timing.heartbeat_ms;
	unsigned bad = 0;
	struct merge_reader g;
	uint32_t node;

	out_text(doc, "cluster", set->area.super.cluster_name);
	out_uuid(doc, "area_uuid", rf_super_origin(&set->area.super));
	a = out_array(doc, "slots");
	merge_init(&g, set);
	merge_set_readahead(&g, rf_geo_slot(&set->area.super, 1),
			    rf_geo_volume(&set->area.super, 0));
	for (node = 1; node <= set->area.super.id.nodes; node++)
		if (!only || node == only)
			bad += add_slot_row(a, &g, set, node, until_ns);
	merge_free(&g);
	if (tool.json) {
		out_print(doc);
	} else {
		out_table(a, cols, OUT_COLUMN_COUNT(cols));
		json_object_put(doc);
	}
	return bad ? fail(RF_EXIT_BAD_DATA,
			  "%u node heartbeat records (slots) are corrupt or unreadable. Run "
			  "`ringfence verify` for repair instructions.",
			  bad)
		   : 0;
}

int report_slots(const struct slots_options *wanted, int count, char **disks)
{
	struct disk_set set;
	uint32_t only = 0;
	int rc = disk_set_open_available(&set, count, disks);

	options = *wanted;
	if (!rc && options.node)
		rc = slot_resolve_node(&set, options.node, &only);
	if (!rc)
		rc = list_slots(&set, only);
	disk_set_close(&set);
	return rc;
}
