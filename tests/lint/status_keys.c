/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-status-keys prints generated parts of the manual as Markdown. It first checks the status
 * key table against the JSON of sample objects.
 *
 * Without an option, it prints the sections VALUES and KEYS of ringfence-json(7). With
 * --fault-list, it prints the faults for ringfence-troubleshooting(7). With --faults, it prints
 * the cause and the alert of each fault, for tests/lint/faults.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/names.h"
#include "daemon/lib/status/status_keys.h"
#include "tools/cli/lib/status/status_json.h"
#include "tools/cli/output.h"
#include "tools/cli/names.h"

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

static struct key {
	enum rf_status_object object;
	enum rf_status_type type;
	const char *key, *unit, *null, *meaning;
	const char *condition; /* The C expression of a key that the daemon sends, or NULL. */
	bool was_null, had_value;
} keys[] = {
#define KEY_ROW(of, key, type, unit, null, meaning, test) \
	{RF_STATUS_##of, RF_STATUS_TYPE_##type, key, unit, null, meaning, .condition = test},
#define KEY(of, key, type, value, condition, ...) \
	KEY_ROW(of, key, type, __VA_ARGS__, #condition)
#define TOOL_KEY(of, key, type, value, condition, ...) KEY_ROW(of, key, type, __VA_ARGS__, NULL)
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
#define FAULT(id, cause, level, check, flag, alert, message, manual, summary) \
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

/* Return true if `key` is the KEY_str or KEY_hex form of another key in the object. */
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

static void check_object(const char *object, struct json_object *o);

static void check_key(const char *object, const char *key, struct json_object *value)
{
	char below[64];
	size_t i;

	for (i = 0; i < COUNT(keys); i++)
		if (!strcmp(rf_status_object_name(keys[i].object), object) &&
		    !strcmp(keys[i].key, key))
			break;
	if (i == COUNT(keys)) {
		found(object, key, "is printed but has no row in status_keys.def");
		return;
	}
	keys[i].was_null |= !value;
	keys[i].had_value |= value != NULL;
	snprintf(below, sizeof(below), "%s%s%s", object, object[0] ? "." : "", key);
	if (json_object_is_type(value, json_type_object))
		check_object(below, value);
	for (i = 0;
	     json_object_is_type(value, json_type_array) && i < json_object_array_length(value);
	     i++)
		check_object(below, json_object_array_get_idx(value, i));
}

static void check_object(const char *object, struct json_object *o)
{
	json_object_object_foreach (o, key, value)
		if (!is_twin(o, key))
			check_key(object, key, value);
}

static void check_and_free(const char *object, struct json_object *o)
{
	check_object(object, o);
	json_object_put(o);
}

/* Fill an object with a value for each key of its kind that the daemon sends. */
static void add_sample_values(struct status_object *o, struct rf_status_value *values)
{
	static const uint8_t uuid[RF_UUID_BYTES] = {1};

	o->value = values;
	for (const struct key *k = keys; k < keys + COUNT(keys); k++)
		if (k->object == o->kind && k->condition)
			values[o->values++] =
				(struct rf_status_value){k->key, true, 1, "x", uuid};
}

/* Check the JSON of a status that has one object of each kind, with all values known. */
static void check_status(void)
{
	static struct rf_status_value values[RF_STATUS_STANDBYS][COUNT(keys)];
	struct status_object object[RF_STATUS_STANDBYS] = {0};
	struct standby_report standby[2] = {{"x", "x", 0}, {"x", "x", 1}};
	struct lock_process process[2] = {{"x", "x", "x", "shared", "holds", 1},
					  {.pool = "x", .state = "holds"}};
	struct control_status s = {.object = object,
				   .lock_process = process,
				   .lock_processes = 2,
				   .standbys = 2,
				   .standby = standby};

	for (enum rf_status_object kind = RF_STATUS_DAEMON; kind < RF_STATUS_STANDBYS; kind++) {
		object[s.objects].kind = kind;
		add_sample_values(&object[s.objects++], values[kind]);
	}
	check_and_free("", json_status(&s));
}

static void check_events(void)
{
	struct rf_ctl_event nothing = {.event = RF_CTL_EV_DECISION};
	struct rf_ctl_event all = {.unix_ns = 1,
				   .deadline_ns = 1,
				   .incarnation = 1,
				   .node = 1,
				   .prev_node = 1,
				   .volume = "x",
				   .text = "x"};
	struct json_object *o = out_doc();

	json_event(o, &nothing);
	check_and_free("event", o);
	o = out_doc();
	json_event(o, &all);
	check_and_free("event", o);
}

static void check_key_table(void)
{
	for (size_t i = 0; i < COUNT(keys); i++) {
		const struct key *k = &keys[i];
		const char *object = rf_status_object_name(k->object);
		const bool is_nullable =
			k->condition ? strcmp(k->condition, "true") != 0 : k->was_null;

		if (!k->was_null && !k->had_value)
			found(object, k->key, "is in status_keys.def but is never printed");
		else if (is_nullable && !k->null[0])
			found(object, k->key,
			      "can be null, but status_keys.def does not document when");
		else if (k->null[0] && !(is_nullable && k->had_value))
			found(object, k->key,
			      "is documented as nullable, but does not have both forms");
	}
}

static void check_word(const char *of, const char *word)
{
	if (!strcmp(word, "unknown"))
		return;
	for (size_t i = 0; i < COUNT(words); i++)
		if (!strcmp(words[i].of, of) && !strcmp(words[i].word, word)) {
			words[i].seen = true;
			return;
		}
	found(of, word, "is a value that has no WORD row in status_keys.def");
}

static void check_value_table(void)
{
	static const uint32_t states[] = {0, 1, RF_SLOT_FREE, RF_SLOT_JOINED};
	char buf[FLAG_NAMES_BYTES];
	uint32_t i;

	check_word("health", format_health_flags(buf, 0));
	for (i = 0; i <= RF_ROLE_LAST; i++)
		check_word("role", rf_role_name(i));
	for (i = 0; i <= RF_CAUSE_LAST; i++)
		check_word("cause", rf_cause_name(i));
	for (i = 0; i < RF_EXCLUSION_METHODS; i++)
		check_word("excluded_by", rf_exclusion_method_names[i]);
	for (i = 0; i < COUNT(states); i++)
		check_word("state", slot_state_name(states[i]));
	for (i = 0; i <= RF_CTL_WATCHDOG_FIRING; i++)
		check_word("watchdog", watchdog_state_name(i));
	for (i = 0; i < COUNT(words); i++)
		if (!words[i].seen)
			found(words[i].of, words[i].word,
			      "has a WORD row in status_keys.def but is never printed");
}

#define PAGE_WIDTH 100
#define TEXT_BYTES 1024

/*
 * Return the length of a reference such as "ringfence-pools(7)" at `text`, or 0 if there is
 * none.
 */
static size_t page_reference_length(const char *text)
{
	size_t n = strspn(text, "abcdefghijklmnopqrstuvwxyz-.");

	if (strncmp(text, "ringfence", strlen("ringfence")) != 0 || text[n] != '(' ||
	    !isdigit((unsigned char)text[n + 1]) || text[n + 2] != ')')
		return 0;
	return text[n + 3] == ']' ? 0 : n + 3; /* The reference may already be inside a link. */
}

/* Copy `text` to `out`, and turn each reference to a ringfence page into a Markdown link. */
static void link_page_references(char out[TEXT_BYTES], const char *text)
{
	FILE *f = fmemopen(out, TEXT_BYTES, "w");

	if (!f)
		abort();
	while (*text) {
		int n = (int)page_reference_length(text);

		if (n)
			fprintf(f, "[%.*s](%.*s.%c.md)", n, text, n - 3, text, text[n - 2]);
		else
			fputc(*text, f);
		text += n ? n : 1;
	}
	fclose(f);
}

/* Print one item of a tagged list. `unit` may be empty. */
static void print_item(const char *name, const char *unit, const char *text)
{
	char linked[TEXT_BYTES];
	size_t column = 0;

	printf("\n- `%s`%s%s%s\n", name, unit[0] ? " (" : "", unit, unit[0] ? ")" : "");
	link_page_references(linked, text);
	for (const char *word = strtok(linked, " "); word; word = strtok(NULL, " ")) {
		if (!column || column + 1 + strlen(word) > PAGE_WIDTH) {
			fputs("\n ", stdout);
			column = 1;
		}
		column += (size_t)printf(" %s", word);
	}
	putchar('\n');
}

static void print_health_flags(void)
{
#define HEALTH_FLAG(flag, name, manual) print_item(name, "", manual);
#include "daemon/lib/status/fault_table.def"
	fputs("\nThese [faults](ringfence-troubleshooting.7.md#faults) are health flags too:",
	      stdout);
	for (size_t i = 0, count = 0; i < COUNT(faults); i++)
		if (faults[i].health_flag) {
			printf("%s%s`%s`", count ? "," : "", count % 5 ? " " : "\n",
			       faults[i].cause);
			count++;
		}
	puts(".");
}

static void print_faults(void)
{
	char text[TEXT_BYTES];

	for (const struct fault *f = faults; f < faults + COUNT(faults); f++) {
		snprintf(text, sizeof(text), "%s Alert: `%s`.", f->manual, f->alert);
		print_item(f->cause, "",
			   strcmp(f->alert, "RingfenceTrouble") ? text : f->manual);
	}
}

static const char *get_unit_name(const struct key *k)
{
	switch (k->type) {
	case RF_STATUS_TYPE_BOOL:
		return "bool";
	case RF_STATUS_TYPE_INT:
	case RF_STATUS_TYPE_U64:
	case RF_STATUS_TYPE_INCARNATION:
	case RF_STATUS_TYPE_SCHEMA:
		return k->unit[0] ? k->unit : "number";
	case RF_STATUS_TYPE_OBJECT:
		return "object";
	case RF_STATUS_TYPE_LIST:
		return "list";
	default:
		return "text";
	}
}

static void print_values(void)
{
	const char *group = "";

	puts("\n## VALUES\n\n"
	     "These values appear in the tables and in the JSON keys of the same name.");
	for (size_t i = 0; i < COUNT(words); i++) {
		if (strcmp(group, words[i].of))
			printf("\n### %s\n", group = words[i].of);
		print_item(words[i].word, "", words[i].meaning);
		if (!strcmp(group, "health"))
			print_health_flags();
	}
}

static void print_key(const struct key *k)
{
	/* The page states once that an unknown value is null. */
	const char *null = strcmp(k->null, "unknown") ? k->null : "";
	char text[TEXT_BYTES];

	snprintf(text, sizeof(text), "%s%s%s%s", k->meaning, *null ? " Null if " : "", null,
		 *null ? "." : "");
	print_item(k->key, get_unit_name(k), text);
}

static void print_status_keys(void)
{
	enum rf_status_object object = RF_STATUS_ROOT;

	puts("\n## KEYS");
	for (const struct key *k = keys; k < keys + COUNT(keys); k++) {
		if (k->object != object)
			printf("\n### %s\n", rf_status_object_name(object = k->object));
		print_key(k);
	}
}

int main(int argc, char **argv)
{
	if (argc == 2 && !strcmp(argv[1], "--faults")) {
		for (size_t i = 0; i < COUNT(faults); i++)
			printf("%s %s\n", faults[i].cause, faults[i].alert);
		return 0;
	}
	check_status();
	check_events();
	check_key_table();
	check_value_table();
	if (argc == 2 && !strcmp(argv[1], "--fault-list")) {
		print_faults();
	} else {
		print_values();
		print_status_keys();
	}
	putchar('\n');
	return findings ? 1 : 0;
}
