/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ringfence slots: who uses which node id, as the disk says; no daemon needed. */
#include <inttypes.h>
#include <stdio.h>

#include "disk.h"
#include "daemon/lib/format/fence_caps.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"
#include "tools/cli/names.h"

static bool all;

static const struct opt opts[] = {
	{"all", NULL, "also slots that were never used", OPT_FLAG, &all, NULL},
	{0},
};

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

/* Every key, also for a slot that cannot be read. */
static void unreadable_row(struct json_object *o, const char *why)
{
	static const char *const keys[] = {"host",       "incarnation_hex", "written_unix_ms",
					   "gates_open", "leads",           "hears",
					   "fence",      "fences",          "write_us",
					   "read_us",    "worst_us",        "priority"};
	size_t i;

	out_text(o, "state", "unreadable");
	out_text(o, "health", why);
	out_u64_null(o, "generation");
	out_u64_null(o, "incarnation");
	out_u64_null(o, "sequence");
	for (i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
		out_null(o, keys[i]);
}

/* What binds this host, for each volume; and each word once, for people. */
static void add_fences(struct json_object *o, const struct rf_slot *s, uint32_t volumes)
{
	struct json_object *a = out_array(o, "fences");
	char words[WORDS_BYTES] = "";
	size_t n = 0;

	for (uint32_t v = 0; v < volumes; v++) {
		const char *word = rf_fence_kind_name(rf_fenced_get(&s->fenced, v));
		uint32_t before = 0;

		while (before < v &&
		       rf_fenced_get(&s->fenced, before) != rf_fenced_get(&s->fenced, v))
			before++;
		json_object_array_add(a, json_object_new_string(word));
		if (before == v)
			n += (size_t)snprintf(words + n, sizeof(words) - n, "%s%s",
					      n ? "," : "", word);
	}
	out_text(o, "fence", words);
}

static void slot_row(struct json_object *o, const struct rf_slot *s,
		     const struct rf_super *area)
{
	char buf[WORDS_BYTES];

	out_text(o, "host", s->host[0] ? s->host : NULL);
	out_text(o, "state", words_slot_state(s->state));
	out_u64(o, "generation", s->generation);
	out_u64(o, "incarnation", s->incarnation);
	out_format(o, "incarnation_hex", "%016" PRIx64, s->incarnation);
	out_u64(o, "sequence", s->seq);
	out_unix_ms(o, "written_unix_ms", s->unix_ns);
	words_add_bits(o, "gates_open", s->gate_open, area->volumes, 0);
	words_add_bits(o, "leads", s->leads, area->volumes, 0);
	words_add_bits(o, "hears", s->hears, area->id.nodes, 1);
	add_fences(o, s, area->volumes);
	out_int(o, "write_us", s->write_us);
	out_int(o, "read_us", s->read_us);
	out_int(o, "worst_us", s->worst_us);
	out_int(o, "priority", s->priority);
	out_text(o, "health", words_health(buf, s->health));
}

/* slot: NULL = unreadable */
static void order_of(struct json_object *o, struct merge *g, const struct disk_set *set,
		     uint32_t node, const struct rf_slot *slot)
{
	struct rf_mailbox box;

	if (!merge_mailbox(g, set, node, &box))
		out_text(o, "order", "unreadable");
	else
		out_text(o, "order", words_order(slot ? merge_order(&box, slot) : box.order));
}

/* "0:vol0", for people: a number alone is taken for a count. */
static void name_volumes(struct json_object *o, const char *key, const struct disk_set *set,
			 const uint8_t *map)
{
	struct json_object *a = out_array(o, key);
	char name[RF_NAME_BYTES], text[RF_NAME_BYTES + 16];
	struct merge g;

	merge_init(&g, set);
	for (uint32_t v = 0; v < set->super.volumes; v++) {
		if (!rf_bit_get(map, v))
			continue;
		merge_name(&g, set, v, name);
		snprintf(text, sizeof(text), "%u:%s", v, name);
		json_object_array_add(a, json_object_new_string(text));
	}
	merge_free(&g);
}

static unsigned add(struct json_object *a, struct merge *g, const struct disk_set *set,
		    uint32_t node)
{
	struct json_object *o;
	struct rf_slot slot;
	struct merged m;
	bool good = merge_slot(g, set, node, &m, &slot);

	if (good && !all && slot.state == RF_SLOT_FREE && !slot.generation)
		return 0;
	o = out_row(a);
	out_int(o, "node", node);
	out_bool(o, "disks_differ", m.differ);
	if (good)
		slot_row(o, &slot, &set->super);
	else
		unreadable_row(o, merge_words(m.verdict[0], m.error[0]));
	order_of(o, g, set, node, good ? &slot : NULL);
	if (good && !tool.json) {
		name_volumes(o, "gates_open_on", set, slot.gate_open);
		name_volumes(o, "leads_on", set, slot.leads);
	}
	return !good;
}

static int list(const struct disk_set *set)
{
	struct json_object *doc = out_doc(), *a;
	unsigned bad = 0;
	struct merge g;
	uint32_t node;

	out_text(doc, "cluster", set->super.cluster_name);
	out_uuid(doc, "area_uuid", rf_super_origin(&set->super));
	a = out_array(doc, "slots");
	merge_init(&g, set);
	merge_ahead(&g, rf_geo_slot(&set->super, 1), rf_geo_volume(&set->super, 0));
	for (node = 1; node <= set->super.id.nodes; node++)
		bad += add(a, &g, set, node);
	merge_free(&g);
	if (tool.json) {
		out_print(doc);
	} else {
		out_table(a, cols, OUT_N(cols));
		json_object_put(doc);
	}
	return bad ? fail(RF_EXIT_BAD_DATA, "%u slots are unreadable", bad) : 0;
}

static int run(int argc, char **argv)
{
	struct disk_set set;
	int rc = disk_set_open_some(&set, argc, argv);

	if (!rc)
		rc = list(&set);
	disk_set_close(&set);
	return rc;
}

const struct handler cmd_slots = {.opts = opts, .run = run};
