/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Generates the JSON of status and events from daemon/lib/status/status_keys.def. */
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/status/status_keys.h"
#include "ringfence/fence.h"
#include "status_json.h"
#include "tools/cli/names.h"
#include "tools/cli/output.h"

/* The C type of `row` in the TOOL_KEY rows of status_keys.def, for each kind of object. */
#define ROW_ROOT void
#define ROW_DAEMON void
#define ROW_VOLUMES void
#define ROW_STANDBYS struct standby_report
#define ROW_PROCESSES struct lock_process
#define ROW_EVENT struct rf_ctl_event

/* Selects the data, such as one volume or one event, of one object of the JSON output. */
struct object_source {
	enum rf_status_object object;
	const struct status_object
		*sent;   /* The values from the daemon, if the object has any. */
	const void *row; /* The tool's own data, of the type ROW_<object>. */
	const struct control_status *status; /* The complete status, or NULL for an event. */
	bool omits_lists;
};

static void add_table_keys(struct json_object *o, const struct object_source *source);

/* Add the keys of the daemon's only object of a kind. */
static void add_single_object(struct json_object *o, const struct control_status *s,
			      enum rf_status_object kind)
{
	for (unsigned i = 0; i < s->objects; i++)
		if (s->object[i].kind == kind)
			add_table_keys(o, &(struct object_source){.object = kind,
								  .sent = &s->object[i],
								  .status = s});
}

static void add_list_elements(struct json_object *array, enum rf_status_object list,
			      const struct object_source *parent)
{
	const struct control_status *s = parent->status;
	struct object_source element = {.object = list, .status = s};

	for (unsigned i = 0; list == RF_STATUS_STANDBYS && i < s->standbys; i++) {
		element.row = &s->standby[i];
		add_table_keys(out_row(array), &element);
	}
	for (unsigned i = 0; list == RF_STATUS_PROCESSES && i < s->lock_processes; i++) {
		element.row = &s->lock_process[i];
		add_table_keys(out_row(array), &element);
	}
	/* The elements of a nested list follow their parent, up to the next object of its kind.
	 */
	for (unsigned i = parent->sent ? (unsigned)(parent->sent - s->object) + 1 : 0;
	     i < s->objects && s->object[i].kind != parent->object; i++) {
		element.sent = &s->object[i];
		if (element.sent->kind == list)
			add_table_keys(out_row(array), &element);
	}
}

/* Return the text of a value of a type that is printed as a string. */
static const char *get_value_text(char buffer[FLAG_NAMES_BYTES], enum rf_status_type type,
				  const struct rf_status_value *v)
{
	const uint32_t number = (uint32_t)v->number;

	switch (type) {
	case RF_STATUS_TYPE_ROLE:
		return rf_role_name(number);
	case RF_STATUS_TYPE_CAUSE:
		return rf_cause_name(number);
	case RF_STATUS_TYPE_METHODS:
		return format_exclusion_methods(buffer, number);
	case RF_STATUS_TYPE_HEALTH:
		return format_health_flags(buffer, number);
	case RF_STATUS_TYPE_SLOT:
		return slot_state_name(number);
	case RF_STATUS_TYPE_WATCHDOG:
		return watchdog_state_name(number);
	case RF_STATUS_TYPE_QUORUM:
		return quorum_rule_name(number);
	case RF_STATUS_TYPE_FENCE:
		return rf_fence_kind_name(number);
	default:
		return v->text;
	}
}

/* Add one key from status_keys.def, with its value, to the JSON object `o`. */
static void add_table_key(struct json_object *o, const struct object_source *source,
			  const char *key, enum rf_status_type type, struct rf_status_value v)
{
	char buffer[FLAG_NAMES_BYTES];

	if (type == RF_STATUS_TYPE_U64)
		out_u64_if(o, key, v.is_known, v.number);
	else if (type == RF_STATUS_TYPE_INCARNATION)
		out_incarnation(o, key, v.number);
	else if (!v.is_known || (type == RF_STATUS_TYPE_UUID && !v.uuid))
		out_null(o, key);
	else if (type == RF_STATUS_TYPE_INT)
		out_int(o, key, (int64_t)v.number);
	else if (type == RF_STATUS_TYPE_BOOL)
		out_bool(o, key, v.number);
	else if (type == RF_STATUS_TYPE_UUID)
		out_uuid(o, key, v.uuid);
	else if (type < RF_STATUS_TYPE_OBJECT)
		out_text(o, key, get_value_text(buffer, type, &v));
	else if (type == RF_STATUS_TYPE_OBJECT)
		add_single_object(out_object(o, key), source->status,
				  (enum rf_status_object)v.number);
	else if (type == RF_STATUS_TYPE_LIST && !source->omits_lists)
		add_list_elements(out_array(o, key), (enum rf_status_object)v.number, source);
}

/*
 * Add to the JSON object `o` all keys that status_keys.def defines for its kind, in the order
 * of that file.
 */
static void add_table_keys(struct json_object *o, const struct object_source *source)
{
#define KEY(of, key, type, ...)                                      \
	if (source->object == RF_STATUS_##of)                        \
		add_table_key(o, source, key, RF_STATUS_TYPE_##type, \
			      *status_find_value(source->sent, key));
#define TOOL_KEY(of, key, type, value, condition, ...)                       \
	if (source->object == RF_STATUS_##of) {                              \
		const ROW_##of *row __attribute__((unused)) = source->row;   \
                                                                             \
		add_table_key(o, source, key, RF_STATUS_TYPE_##type,         \
			      RF_STATUS_VALUE(key, type, value, condition)); \
	}
#include "daemon/lib/status/status_keys.def"
}

struct json_object *json_status(const struct control_status *s)
{
	struct json_object *doc = out_doc();

	add_table_keys(doc, &(struct object_source){.object = RF_STATUS_ROOT, .status = s});
	return doc;
}

void json_volume(struct json_object *o, const struct control_status *s,
		 const struct status_volume *v)
{
	add_table_keys(o, &(struct object_source){.object = RF_STATUS_VOLUMES,
						  .sent = v->object,
						  .status = s,
						  .omits_lists = true});
}

void json_node(struct json_object *o, const struct control_status *s,
	       const struct status_node *n)
{
	add_table_keys(o, &(struct object_source){
				  .object = RF_STATUS_NODES, .sent = n->object, .status = s});
}

void json_lock_processes(struct json_object *array, const struct control_status *s)
{
	add_list_elements(array, RF_STATUS_PROCESSES, &(struct object_source){.status = s});
}

void json_event(struct json_object *o, const struct rf_ctl_event *e)
{
	add_table_keys(o, &(struct object_source){.object = RF_STATUS_EVENT, .row = e});
}

struct rf_timing timing_from_area_row(const struct status_area *a)
{
	return (struct rf_timing){.heartbeat_ms = a->heartbeat_ms,
				  .suspect_ms = a->suspect_ms,
				  .lease_ms = a->lease_ms,
				  .grace_ms = a->grace_ms,
				  .hold_ms = a->hold_ms,
				  .isolation_ms = a->isolation_ms,
				  .slot_timeout_ms = a->slot_timeout_ms,
				  .inflight_ms = a->inflight_ms,
				  .epsilon_ppm = a->epsilon_ppm};
}

void format_key_sender(char text[KEY_SENDER_BYTES], const struct status_key *k)
{
	const char *host = k->host;

	snprintf(text, KEY_SENDER_BYTES, "node %u%s%s%s at %s", k->node, host[0] ? " (" : "",
		 host, host[0] ? ")" : "", k->from);
}

void print_key_notes(const struct control_status *s)
{
	for (unsigned i = 0; i < s->keys; i++) {
		const struct status_key *k = &s->key[i];
		char sender[KEY_SENDER_BYTES];

		if (k->node) {
			format_key_sender(sender, k);
			printf("%s: datagrams refused because of a key mismatch: %s\n", sender,
			       k->text);
		} else {
			printf("key %u: fingerprint %s\n", k->id, k->print);
		}
	}
}
