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
#include "tools/cli/lib/service/report.h"

/*
 * status_keys.def computes each JSON value from a variable named `row`. These macros give the C
 * type of that variable for each kind of JSON object.
 */
#define ROW_ROOT struct control_status
#define ROW_DAEMON struct rf_ctl_daemon
#define ROW_REJECTED struct rf_ctl_daemon
#define ROW_AREAS struct rf_ctl_area
#define ROW_VOLUMES struct rf_ctl_volume
#define ROW_FENCES struct rf_ctl_fence
#define ROW_NODES struct rf_ctl_node
#define ROW_DAMAGE struct rf_ctl_damage
#define ROW_KEYS struct rf_ctl_key
#define ROW_REFUSED struct rf_ctl_key
#define ROW_SERVICES struct service_report
#define ROW_STANDBYS struct standby_report
#define ROW_EVENT struct rf_ctl_event

/*
 * Selects the part of the daemon's status reply, such as one volume or one node, that is
 * converted into one object of the JSON output.
 */
struct object_source {
	enum rf_status_object object;
	/*
	 * Points to the status data to convert to JSON, such as one volume. Its C type depends
	 * on `object` and is defined by the ROW_* macros.
	 */
	const void *row;
	/* The daemon's complete reply, or NULL for an event. */
	const struct control_status *status;
	bool omits_lists;
};

bool is_node_silent(const struct control_status *s, const struct rf_ctl_node *n)
{
	int64_t age = (int64_t)((s->daemon.now_ns - s->daemon.started_ns) / RF_MS_NS);

	if (n->net_age_ms >= 0 && n->net_age_ms < age)
		age = n->net_age_ms;
	if (n->disk_age_ms >= 0 && n->disk_age_ms < age)
		age = n->disk_age_ms;
	return n->state == RF_SLOT_JOINED && n->area < s->areas &&
	       age >= s->area[n->area].suspect_ms;
}

/* Return false while the daemon waits for its quorum disks, before most of its setup. */
static bool has_read_areas(const struct control_status *s)
{
	return s->areas && s->area[0].nodes;
}

/* Return the host name of the node whose datagrams are rejected, or "" if it is unknown. */
static const char *find_sender_host(const struct control_status *s, const struct rf_ctl_key *k)
{
	for (unsigned i = 0; i < s->nodes; i++)
		if (s->node[i].area == k->area && s->node[i].node == k->node)
			return s->node[i].host;
	return "";
}

int64_t own_heartbeat_age_ms(const struct control_status *s, const struct rf_ctl_area *a)
{
	for (unsigned i = 0; i < s->nodes; i++)
		if (s->node[i].area == a - s->area && s->node[i].node == a->node)
			return a->joined ? s->node[i].disk_age_ms : -1;
	return -1;
}

static bool is_value_of(const struct rf_ctl_value *value, const struct object_source *source)
{
	const struct rf_ctl_area *area = source->row;
	const struct rf_ctl_volume *volume = source->row;
	const struct rf_ctl_node *node = source->row;

	if (value->row_kind != rf_status_row_kind(source->object))
		return false;
	switch (source->object) {
	case RF_STATUS_AREAS:
		return value->area == area - source->status->area;
	case RF_STATUS_VOLUMES:
		return value->area == volume->area && value->index == volume->volume;
	case RF_STATUS_NODES:
		return value->area == node->area && value->index == node->node;
	default:
		return false;
	}
}

const struct rf_ctl_value *status_get_value(const struct control_status *s,
					    const struct rf_ctl_volume *v, const char *key)
{
	const struct object_source source = {.object = RF_STATUS_VOLUMES, .row = v};
	static const struct rf_ctl_value unknown;

	for (unsigned i = 0; i < s->values; i++)
		if (is_value_of(&s->value[i], &source) && !strcmp(s->value[i].key, key))
			return &s->value[i];
	return &unknown;
}

/*
 * The daemon can send a status value as a key-value pair in addition to its fixed-size rows. If
 * it sent such a pair for this JSON key and object, overwrite `value` with it.
 */
static void apply_named_value(struct rf_status_value *value, const struct object_source *source)
{
	for (unsigned i = 0; source->status && i < source->status->values; i++) {
		const struct rf_ctl_value *sent = &source->status->value[i];

		if (is_value_of(sent, source) && !strcmp(sent->key, value->key)) {
			value->is_known = sent->is_known;
			value->number = sent->number;
			value->text = sent->text;
			return;
		}
	}
}

static void add_table_keys(struct json_object *o, const struct object_source *source);

/*
 * Return the data for element `i` of a JSON list, such as the volumes or the nodes, from the
 * daemon's status reply. Returns NULL after the last element.
 */
static const void *get_list_row(const struct control_status *s, enum rf_status_object list,
				unsigned i)
{
	switch (list) {
	case RF_STATUS_AREAS:
		return i < s->areas ? &s->area[i] : NULL;
	case RF_STATUS_VOLUMES:
		return i < s->volumes ? &s->volume[i] : NULL;
	case RF_STATUS_FENCES:
		return i < s->fences ? &s->fence[i] : NULL;
	case RF_STATUS_NODES:
		return i < s->nodes ? &s->node[i] : NULL;
	case RF_STATUS_DAMAGE:
		return i < s->damages ? &s->damage[i] : NULL;
	case RF_STATUS_KEYS:
	case RF_STATUS_REFUSED:
		return i < s->keys ? &s->key[i] : NULL;
	case RF_STATUS_SERVICES:
		return i < s->services ? &s->service[i] : NULL;
	case RF_STATUS_STANDBYS:
		return i < s->standbys ? &s->standby[i] : NULL;
	default:
		return NULL;
	}
}

/*
 * Return true if an entry of the daemon's status reply belongs in the JSON list that is being
 * built. For example, the reply has one array for the fences of all volumes, but each volume
 * lists only its own fences.
 */
static bool is_in_list(const struct object_source *element, const struct object_source *parent)
{
	const struct rf_ctl_key *key = element->row;
	const struct rf_ctl_fence *fence = element->row;
	const struct rf_ctl_volume *volume = parent->row;

	switch (element->object) {
	case RF_STATUS_KEYS:
		return !key->node;
	case RF_STATUS_REFUSED:
		return key->node;
	case RF_STATUS_FENCES:
		return fence->area == volume->area && fence->volume == volume->volume;
	default:
		return true;
	}
}

static void add_list_elements(struct json_object *array, enum rf_status_object list,
			      const struct object_source *parent)
{
	struct object_source element = {.object = list, .status = parent->status};

	for (unsigned i = 0; (element.row = get_list_row(parent->status, list, i)); i++)
		if (is_in_list(&element, parent))
			add_table_keys(out_row(array), &element);
}

/* Add one key from status_keys.def, with its value, to the JSON object `o`. */
static void add_table_key(struct json_object *o, const struct object_source *source,
			  enum rf_status_type type, struct rf_status_value v)
{
	if (rf_status_type_is_sendable(type))
		apply_named_value(&v, source);
	if (!v.is_known && type != RF_STATUS_TYPE_U64 && type != RF_STATUS_TYPE_INCARNATION) {
		out_null(o, v.key);
		return;
	}
	switch (type) {
	case RF_STATUS_TYPE_INT:
		out_int(o, v.key, (int64_t)v.number);
		break;
	case RF_STATUS_TYPE_U64:
		out_u64_if(o, v.key, v.is_known, v.number);
		break;
	case RF_STATUS_TYPE_INCARNATION:
		out_incarnation(o, v.key, v.is_known ? v.number : 0);
		break;
	case RF_STATUS_TYPE_BOOL:
		out_bool(o, v.key, v.number);
		break;
	case RF_STATUS_TYPE_TEXT:
		out_text(o, v.key, v.text);
		break;
	case RF_STATUS_TYPE_UUID:
		out_uuid(o, v.key, v.uuid);
		break;
	/*
	 * Volumes, nodes and similar items always appear in JSON arrays. An object that is
	 * directly the value of a key describes the daemon, so it is filled from
	 * status->daemon.
	 */
	case RF_STATUS_TYPE_OBJECT:
		add_table_keys(
			out_object(o, v.key),
			&(struct object_source){.object = (enum rf_status_object)v.number,
						.row = &source->status->daemon,
						.status = source->status});
		break;
	case RF_STATUS_TYPE_LIST:
		if (!source->omits_lists)
			add_list_elements(out_array(o, v.key), (enum rf_status_object)v.number,
					  source);
		break;
	case RF_STATUS_TYPE_SCHEMA:
		break;
	}
}

/*
 * Add to the JSON object `o` all keys that status_keys.def defines for its kind, in the order
 * of that file.
 */
static void add_table_keys(struct json_object *o, const struct object_source *source)
{
	const struct control_status *status = source->status;
	char buffer[FLAG_NAMES_BYTES];

#define KEY(of, key, type, value, condition, unit, null, meaning)            \
	if (source->object == RF_STATUS_##of) {                              \
		const ROW_##of *row __attribute__((unused)) = source->row;   \
                                                                             \
		add_table_key(o, source, RF_STATUS_TYPE_##type,              \
			      RF_STATUS_VALUE(key, type, value, condition)); \
	}
#include "daemon/lib/status/status_keys.def"
}

struct json_object *json_status(const struct control_status *s)
{
	struct json_object *doc = out_doc();

	add_table_keys(doc, &(struct object_source){RF_STATUS_ROOT, s, s, false});
	return doc;
}

void json_volume(struct json_object *o, const struct control_status *s,
		 const struct rf_ctl_volume *v)
{
	add_table_keys(o,
		       &(struct object_source){RF_STATUS_VOLUMES, v, s, .omits_lists = true});
}

void json_node(struct json_object *o, const struct control_status *s,
	       const struct rf_ctl_node *n)
{
	add_table_keys(o, &(struct object_source){RF_STATUS_NODES, n, s, false});
}

void json_event(struct json_object *o, const struct rf_ctl_event *e)
{
	add_table_keys(o, &(struct object_source){RF_STATUS_EVENT, e, NULL, false});
}

struct rf_timing timing_from_area_row(const struct rf_ctl_area *a)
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

void format_key_sender(char text[KEY_SENDER_BYTES], const struct control_status *s,
		       const struct rf_ctl_key *k)
{
	const char *host = find_sender_host(s, k);

	snprintf(text, KEY_SENDER_BYTES, "node %u%s%s%s at %s", k->node, host[0] ? " (" : "",
		 host, host[0] ? ")" : "", k->from);
}

void print_key_notes(const struct control_status *s)
{
	for (unsigned i = 0; i < s->keys; i++) {
		const struct rf_ctl_key *k = &s->key[i];
		char sender[KEY_SENDER_BYTES];

		if (k->node) {
			format_key_sender(sender, s, k);
			printf("%s: datagrams refused because of a key mismatch: %s\n", sender,
			       k->text);
		} else {
			printf("key %u: fingerprint %s\n", k->id, k->print);
		}
	}
}
