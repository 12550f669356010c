/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-status-keys: holds daemon/lib/status/status_keys.def against what the code prints, then
 * writes the sections of ringfence-status(8) that come from it. Two findings of one kind need
 * two documents: one where nothing is known, one where all is.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/names.h"
#include "tools/cli/status/status_json.h"
#include "tools/cli/output.h"
#include "tools/cli/service/report.h"
#include "tools/cli/names.h"

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

static struct key {
	const char *object, *key, *unit, *null, *meaning;
	bool was_null, had_value;
} keys[] = {
#define KEY(object, key, unit, null, meaning) {object, key, unit, null, meaning, false, false},
#define WORD(of, word, meaning)
#include "daemon/lib/status/status_keys.def"
#undef KEY
#undef WORD
};

static struct word {
	const char *of, *word, *meaning;
	bool seen;
} words[] = {
#define KEY(object, key, unit, null, meaning)
#define WORD(of, word, meaning) {of, word, meaning, false},
#include "daemon/lib/status/status_keys.def"
#undef KEY
#undef WORD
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

static bool fits(const char *unit, enum json_type type)
{
	return !strcmp(unit, "text")     ? type == json_type_string
	       : !strcmp(unit, "bool")   ? type == json_type_boolean
	       : !strcmp(unit, "object") ? type == json_type_object
	       : !strcmp(unit, "list")   ? type == json_type_array
					 : type == json_type_int;
}

static void look(const char *object, struct json_object *o);

static void look_at(const char *object, const char *key, struct json_object *value)
{
	char below[64];
	size_t i;

	for (i = 0; i < COUNT(keys); i++)
		if (!strcmp(keys[i].object, object) && !strcmp(keys[i].key, key))
			break;
	if (i == COUNT(keys)) {
		found(object, key, "is printed and has no line in the table");
		return;
	}
	if (value && !fits(keys[i].unit, json_object_get_type(value)))
		found(object, key, "is of another type than the table says");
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

		if (!k->was_null && !k->had_value)
			found(k->object, k->key, "is in the table and never printed");
		else if (k->was_null && !k->null[0])
			found(k->object, k->key, "can be null: say when");
		else if (k->null[0] && !(k->was_null && k->had_value))
			found(k->object, k->key,
			      "the table says when it is null, and it is not");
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
	char buf[WORDS_BYTES];
	uint32_t i;

	look_at_word("health", words_health(buf, 0));
	for (i = 0; i < 32; i++)
		look_at_word("health", words_health(buf, 1u << i));
	for (i = 0; i <= RF_ROLE_LAST; i++)
		look_at_word("role", rf_role_word(i));
	for (i = 0; i <= RF_CAUSE_LAST; i++)
		look_at_word("cause", rf_cause_word(i));
	for (i = 0; i < RF_WAYS; i++)
		look_at_word("excluded_by", rf_way_words[i]);
	for (i = 0; i < COUNT(states); i++)
		look_at_word("state", words_slot_state(states[i]));
	for (i = 0; i <= RF_CTL_WATCHDOG_FIRING; i++)
		look_at_word("watchdog", words_watchdog(i));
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

static void print_page(void)
{
	const char *group = "";

	puts(".SH WORDS");
	for (size_t i = 0; i < COUNT(words); i++) {
		if (strcmp(group, words[i].of))
			printf(".SS %s\n", group = words[i].of);
		item(words[i].word, "", words[i].meaning);
		putchar('\n');
	}
	puts(".SH KEYS");
	for (size_t i = 0; i < COUNT(keys); i++) {
		const struct key *k = &keys[i];

		if (strcmp(group, k->object) && k->object[0])
			printf(".SS %s\n", group = k->object);
		item(k->key, k->unit, k->meaning);
		if (k->null[0]) {
			fputs(". Null when ", stdout);
			troff(k->null);
			putchar('.');
		}
		putchar('\n');
	}
}

int main(void)
{
	look_at_status();
	look_at_events();
	judge_keys();
	judge_words();
	print_page();
	return findings ? 1 : 0;
}
