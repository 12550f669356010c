/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-status-keys: print the sections WORDS and KEYS of ringfence-status(8) from the status key
 * table and the fault table. It first checks the documentation columns against the JSON of two
 * sets of sample rows, one in which every value is unknown and one in which every value is
 * known.
 *
 * rf-status-keys --faults: print the cause and the alert of each fault, for tests/lint/faults.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/names.h"
#include "daemon/lib/status/status_keys.h"
#include "tools/cli/status/status_json.h"
#include "tools/cli/output.h"
#include "tools/cli/service/report.h"
#include "tools/cli/names.h"

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

static const char *const object_paths[RF_STATUS_OBJECT_COUNT] = {
	[RF_STATUS_ROOT] = "",
	[RF_STATUS_DAEMON] = "daemon",
	[RF_STATUS_REJECTED] = "daemon.rejected_by_reason",
	[RF_STATUS_AREAS] = "areas",
	[RF_STATUS_VOLUMES] = "volumes",
	[RF_STATUS_FENCES] = "volumes.fences",
	[RF_STATUS_NODES] = "nodes",
	[RF_STATUS_DAMAGE] = "damage",
	[RF_STATUS_KEYS] = "keys",
	[RF_STATUS_REFUSED] = "refused",
	[RF_STATUS_SERVICES] = "services",
	[RF_STATUS_EVENT] = "event",
};

static struct key {
	enum rf_status_object object;
	enum rf_status_type type;
	const char *key, *unit, *null, *meaning;
	bool is_from_core;
	bool was_null, had_value;
} keys[] = {
#define KEY_ROW(of, key, type, unit, null, meaning, core) \
	{RF_STATUS_##of, RF_STATUS_TYPE_##type, key, unit, null, meaning, .is_from_core = core},
#define KEY(of, key, type, value, condition, ...) KEY_ROW(of, key, type, __VA_ARGS__, false)
#define CORE_KEY(of, key, type, value, condition, ...) KEY_ROW(of, key, type, __VA_ARGS__, true)
#include "daemon/lib/status/status_keys.def"
};

static struct word {
	const char *of, *word, *meaning;
	bool seen;
} words[] = {
#define WORD(of, word, meaning) {of, word, meaning, false},
#include "daemon/lib/status/status_keys.def"
};

static const struct fault {
	const char *cause, *alert, *manual;
	uint32_t health_flag;
} faults[] = {
#define FAULT(id, cause, level, check, flag, alert, message, manual) \
	{cause, alert, manual, flag},
#define FAULT_VARIANT(id, cause, alert, manual) {cause, alert, manual, 0},
#include "daemon/lib/status/fault_table.def"
};

static int findings;

static void found(const char *object, const char *key, const char *what)
{
	fprintf(stderr, "%s%s%s: %s\n", object, object[0] ? "." : "", key, what);
	findings++;
}

/* ---- what the code prints ---- */

/* KEY_str and KEY_hex say what KEY says. */
static bool is_twin(struct json_object *o, const char *key)
{
	size_t n = strlen(key);
	char base[64];

	if (n < 5 || n >= sizeof(base) ||
	    (strcmp(key + n - 4, "_str") && strcmp(key + n - 4, "_hex")))
		return false;
	snprintf(base, sizeof(base), "%.*s", (int)(n - 4), key);
	return json_object_object_get_ex(o, base, NULL);
}

static void look(const char *object, struct json_object *o);

static void look_at(const char *object, const char *key, struct json_object *value)
{
	char below[64];
	size_t i;

	for (i = 0; i < COUNT(keys); i++)
		if (!strcmp(object_paths[keys[i].object], object) && !strcmp(keys[i].key, key))
			break;
	if (i == COUNT(keys)) {
		found(object, key, "is printed and has no line in the table");
		return;
	}
	keys[i].was_null |= !value;
	keys[i].had_value |= value != NULL;
	snprintf(below, sizeof(below), "%s%s%s", object, object[0] ? "." : "", key);
	if (json_object_is_type(value, json_type_object))
		look(below, value);
	for (i = 0;
	     json_object_is_type(value, json_type_array) && i < json_object_array_length(value);
	     i++)
		look(below, json_object_array_get_idx(value, i));
}

static void look(const char *object, struct json_object *o)
{
	json_object_object_foreach (o, key, value)
		if (!is_twin(o, key))
			look_at(object, key, value);
}

static void look_and_free(const char *object, struct json_object *o)
{
	look(object, o);
	json_object_put(o);
}

/* Add the VALUE rows that a daemon sends for the sample rows in which every value is known. */
static void add_core_values(struct control_status *s)
{
	static struct rf_ctl_value values[COUNT(keys)];

	s->value = values;
	for (const struct key *k = keys; k < keys + COUNT(keys); k++) {
		struct rf_ctl_value *v = &values[s->values];

		if (!k->is_from_core)
			continue;
		if (!rf_status_row_kind(k->object) || !rf_status_type_is_sendable(k->type)) {
			found(object_paths[k->object], k->key,
			      "has an object or a type that CORE_KEY does not support");
			continue;
		}
		*v = (struct rf_ctl_value){.row_kind = rf_status_row_kind(k->object),
					   .area = 1,
					   .index = k->object == RF_STATUS_NODES,
					   .is_known = 1};
		snprintf(v->key, sizeof(v->key), "%s", k->key);
		s->values++;
	}
}

/* One row of each kind that knows nothing, and one that knows all. */
static void look_at_status(void)
{
	struct rf_ctl_area area[2] = {{.waiting = "x"},
				      {.joined = 1, .node = 1, .incarnation = 1}};
	struct rf_ctl_volume volume[2] = {{.role = RF_ROLE_FOLLOWER},
					  {.role = RF_ROLE_ACTIVE,
					   .area = 1,
					   .has_leader = 1,
					   .owner = 1,
					   .owner_incarnation = 1,
					   .since_unix_ns = 1,
					   .owner_host = "x",
					   .driver = "x",
					   .weakest = "x",
					   .waiting = "x",
					   .group = "x",
					   .trouble_word = "x",
					   .trouble_device = "x",
					   .trouble = "x"}};
	struct rf_ctl_node node[2] = {
		{.net_age_ms = -1, .disk_age_ms = -1},
		{.area = 1, .node = 1, .host = "x", .incarnation = 1, .rtt_us = 1}};
	struct rf_ctl_damage damage[2] = {{.disk = RF_CTL_UNKNOWN, .offset_bytes = UINT64_MAX},
					  {.device = "x", .record = "x"}};
	struct rf_ctl_fence fence = {.area = 1};
	struct rf_ctl_key key[3] = {{.print = "x"},
				    {.node = 1, .from = "x", .text = "x"},
				    {.node = 1, .area = 1, .from = "x", .text = "x"}};
	struct service_report service[2] = {{.state = "x"},
					    {.state = "x", .unit = "x", .text = "x"}};
	struct control_status s = {.areas = 2,
				   .services = 2,
				   .service = service,
				   .volumes = 2,
				   .nodes = 2,
				   .damages = 2,
				   .fences = 1,
				   .keys = 3,
				   .key = key,
				   .area = area,
				   .volume = volume,
				   .node = node,
				   .damage = damage,
				   .fence = &fence};

	add_core_values(&s);
	look_and_free("", json_status(&s));
	s.daemon = (struct rf_ctl_daemon){
		.paused_unix_ns = 1, .watchdog_text = "x", .watchdog_last = "x"};
	look_and_free("", json_status(&s));
}

static void look_at_events(void)
{
	struct rf_ctl_event nothing = {0}, all = {.unix_ns = 1,
						  .deadline_ns = 1,
						  .incarnation = 1,
						  .node = 1,
						  .prev_node = 1,
						  .volume = "x",
						  .text = "x"};
	struct json_object *o = out_doc();

	json_event(o, &nothing);
	look_and_free("event", o);
	o = out_doc();
	json_event(o, &all);
	look_and_free("event", o);
}

static void judge_keys(void)
{
	for (size_t i = 0; i < COUNT(keys); i++) {
		const struct key *k = &keys[i];
		const char *object = object_paths[k->object];

		if (!k->was_null && !k->had_value)
			found(object, k->key, "is in the table and never printed");
		else if (k->was_null && !k->null[0] && !k->is_from_core)
			found(object, k->key, "can be null: say when");
		else if (k->null[0] && !(k->was_null && k->had_value))
			found(object, k->key, "the table says when it is null, and it is not");
	}
}

/* ---- words ---- */

static void look_at_word(const char *of, const char *word)
{
	if (!strcmp(word, "unknown"))
		return;
	for (size_t i = 0; i < COUNT(words); i++)
		if (!strcmp(words[i].of, of) && !strcmp(words[i].word, word)) {
			words[i].seen = true;
			return;
		}
	found(of, word, "is a word that the table does not explain");
}

static void judge_words(void)
{
	static const uint32_t states[] = {0, 1, RF_SLOT_FREE, RF_SLOT_JOINED};
	char buf[FLAG_NAMES_BYTES];
	uint32_t i;

	look_at_word("health", format_health_flags(buf, 0));
	for (i = 0; i <= RF_ROLE_LAST; i++)
		look_at_word("role", rf_role_name(i));
	for (i = 0; i <= RF_CAUSE_LAST; i++)
		look_at_word("cause", rf_cause_name(i));
	for (i = 0; i < RF_EXCLUSION_METHODS; i++)
		look_at_word("excluded_by", rf_exclusion_method_names[i]);
	for (i = 0; i < COUNT(states); i++)
		look_at_word("state", slot_state_name(states[i]));
	for (i = 0; i <= RF_CTL_WATCHDOG_FIRING; i++)
		look_at_word("watchdog", watchdog_state_name(i));
	for (i = 0; i < COUNT(words); i++)
		if (!words[i].seen)
			found(words[i].of, words[i].word, "is explained and never said");
}

/* ---- the manual page ---- */

static void troff(const char *text)
{
	for (; *text; text++)
		fputs(*text == '-' ? "\\-" : (char[2]){*text, 0}, stdout);
}

static void item(const char *head, const char *unit, const char *text)
{
	fputs(".TP\n.B ", stdout);
	troff(head);
	printf("%s%s%s\n", unit[0] ? "\\fR (" : "", unit, unit[0] ? ")" : "");
	troff(text);
}

static void print_health_flags(void)
{
#define HEALTH_FLAG(flag, name, manual) item(name, "", manual "\n");
#include "daemon/lib/status/fault_table.def"
	for (size_t i = 0; i < COUNT(faults); i++)
		if (faults[i].health_flag)
			item(faults[i].cause, "", "See the same name under trouble_cause.\n");
}

static void print_faults(void)
{
	puts(".SS trouble_cause\n"
	     "These are the faults of a volume, with the most serious first. The same names "
	     "appear in\n"
	     "the log lines degraded and recovered, in the hook of the event degraded, and in "
	     "the\n"
	     "metric trouble. Later releases can add faults.");
	for (size_t i = 0; i < COUNT(faults); i++) {
		item(faults[i].cause, "", faults[i].manual);
		printf("\nAlert: %s.\n", faults[i].alert);
	}
}

static const char *get_unit_name(const struct key *k)
{
	switch (k->type) {
	case RF_STATUS_TYPE_BOOL:
		return "bool";
	case RF_STATUS_TYPE_TEXT:
	case RF_STATUS_TYPE_UUID:
		return "text";
	case RF_STATUS_TYPE_OBJECT:
		return "object";
	case RF_STATUS_TYPE_LIST:
		return "list";
	default:
		return k->unit[0] ? k->unit : "number";
	}
}

static void print_page(void)
{
	const char *group = "";

	puts(".SH WORDS");
	for (size_t i = 0; i < COUNT(words); i++) {
		if (strcmp(group, words[i].of))
			printf(".SS %s\n", group = words[i].of);
		item(words[i].word, "", words[i].meaning);
		putchar('\n');
		if (!strcmp(group, "health")) {
			print_health_flags();
			print_faults();
		}
	}
	puts(".SH KEYS");
	for (size_t i = 0; i < COUNT(keys); i++) {
		const struct key *k = &keys[i];

		if (k->object != RF_STATUS_ROOT && strcmp(group, object_paths[k->object]))
			printf(".SS %s\n", group = object_paths[k->object]);
		item(k->key, get_unit_name(k), k->meaning);
		if (k->null[0]) {
			fputs(". Null when ", stdout);
			troff(k->null);
			putchar('.');
		}
		if (k->is_from_core)
			printf("%s Null if the daemon is older than this key.",
			       k->null[0] ? "" : ".");
		putchar('\n');
	}
}

int main(int argc, char **argv)
{
	if (argc == 2 && !strcmp(argv[1], "--faults")) {
		for (size_t i = 0; i < COUNT(faults); i++)
			printf("%s %s\n", faults[i].cause, faults[i].alert);
		return 0;
	}
	look_at_status();
	look_at_events();
	judge_keys();
	judge_words();
	print_page();
	return findings ? 1 : 0;
}
