/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decodes the daemon's status for the commands. See status.h. */
#include <stdio.h>
#include <stdlib.h>

#include "daemon/lib/status/entries.h"
#include "status.h"
#include "tool.h"

#define MS_NS 1000000u

/* Adds a zeroed element to an array, whose capacity doubles. Returns the new array. */
static void *grow_array(void *array, unsigned *count, size_t bytes)
{
	if (!(*count & (*count - 1)))
		array = check_alloc(reallocarray(array, *count ? 2 * *count : 1, bytes));
	memset((char *)array + *count * bytes, 0, bytes);
	++*count;
	return array;
}

/* Returns a pointer to a new last element of `array`. */
#define APPEND(array, count) \
	((array) = grow_array(array, &(count), sizeof(*(array))), &(array)[(count) - 1])

static enum rf_status_object find_object_kind(const char *name)
{
	enum rf_status_object kind = RF_STATUS_ROOT;

	while (kind < RF_STATUS_OBJECT_COUNT && strcmp(rf_status_object_name(kind), name))
		kind++;
	return kind;
}

void status_add_values(struct control_status *s, const struct rf_ctl_values *row)
{
	char *entries = memcpy(check_alloc(malloc(row->length + 1)), row->entries, row->length);
	struct rf_status_value entry;
	enum rf_entry_kind kind;
	size_t at = 0;

	*APPEND(s->packet, s->packets) = entries;
	while (!s->is_invalid &&
	       (kind = rf_status_read_entry(entries, row->length, &at, &entry))) {
		if (kind == RF_ENTRY_OBJECT) {
			APPEND(s->object, s->objects)->kind = find_object_kind(entry.key);
		} else if (kind == RF_ENTRY_VALUE && s->objects) {
			struct status_object *o = &s->object[s->objects - 1];

			*APPEND(o->value, o->values) = entry;
		} else {
			s->is_invalid = true;
		}
	}
}

static bool is_key_defined(enum rf_status_object kind, const char *key)
{
	static const struct {
		enum rf_status_object kind;
		const char *key;
	} keys[] = {
#define KEY(of, name, ...) {RF_STATUS_##of, name},
#define HIDDEN_KEY KEY
#include "daemon/lib/status/status_keys.def"
	};

	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++)
		if (keys[i].kind == kind && !strcmp(keys[i].key, key))
			return true;
	return false;
}

const struct rf_status_value *status_find_value(const struct status_object *o, const char *key)
{
	static const struct rf_status_value null = {.text = ""};

	for (unsigned i = 0; i < o->values; i++)
		if (!strcmp(o->value[i].key, key))
			return &o->value[i];
	/* A misspelled name must not pass as a null value. */
	if (!is_key_defined(o->kind, key))
		abort();
	return &null;
}

static uint64_t get_number(const struct status_object *o, const char *key)
{
	return status_find_value(o, key)->number;
}

/* Returns a number, or all ones if it is null. */
static uint64_t get_optional_number(const struct status_object *o, const char *key)
{
	const struct rf_status_value *v = status_find_value(o, key);

	return v->is_known ? v->number : UINT64_MAX;
}

static void copy_uuid(uint8_t to[RF_UUID_BYTES], const struct status_object *o, const char *key)
{
	const uint8_t *uuid = status_find_value(o, key)->uuid;

	if (uuid)
		memcpy(to, uuid, RF_UUID_BYTES);
}

#define COPY_TEXT(to, o, key) snprintf(to, sizeof(to), "%s", status_find_value(o, key)->text)

static void decode_daemon(struct status_daemon *d, const struct status_object *o)
{
	d->pid = (uint32_t)get_number(o, "pid");
	d->uptime_ms = (long long)get_number(o, "uptime_ms");
	d->loop_delay_max_us = (uint32_t)get_number(o, "loop_delay_max_us");
	d->watchdog = (uint32_t)get_number(o, "watchdog");
	d->paused_unix_ns = get_number(o, "paused_unix_ms") * MS_NS;
	d->drained_unix_ns = get_number(o, "drained_unix_ms") * MS_NS;
	d->log_lost = get_number(o, "log_lines_lost");
	d->memory_locked = get_number(o, "memory_locked");
	d->realtime = get_number(o, "realtime");
	d->threads = !strcmp(status_find_value(o, "disk_access")->text, "threads");
	COPY_TEXT(d->release, o, "release");
	COPY_TEXT(d->watchdog_text, o, "watchdog_reason");
	COPY_TEXT(d->watchdog_last, o, "reset_by_watchdog");
}

static void decode_area(struct status_area *a, const struct status_object *o)
{
	COPY_TEXT(a->cluster, o, "cluster");
	COPY_TEXT(a->waiting, o, "waiting");
	copy_uuid(a->cluster_uuid, o, "cluster_uuid");
	copy_uuid(a->area_uuid, o, "area_uuid");
	a->incarnation = get_number(o, "incarnation");
	a->joined = get_number(o, "joined");
	a->node = (uint32_t)get_number(o, "node");
	a->nodes = (uint32_t)get_number(o, "nodes");
	a->volumes = (uint32_t)get_number(o, "volumes");
	a->disks = (uint32_t)get_number(o, "disks");
	a->disks_good = (uint32_t)get_number(o, "disks_good");
	a->heartbeat_ms = (uint32_t)get_number(o, "heartbeat_ms");
	a->suspect_ms = (uint32_t)get_number(o, "suspect_ms");
	a->lease_ms = (uint32_t)get_number(o, "lease_ms");
	a->grace_ms = (uint32_t)get_number(o, "grace_ms");
	a->hold_ms = (uint32_t)get_number(o, "hold_ms");
	a->isolation_ms = (uint32_t)get_number(o, "isolation_ms");
	a->slot_timeout_ms = (uint32_t)get_number(o, "slot_timeout_ms");
	a->inflight_ms = (uint32_t)get_number(o, "inflight_ms");
	a->epsilon_ppm = (uint32_t)get_number(o, "epsilon_ppm");
	a->health = (uint32_t)get_number(o, "health");
	a->write_us = (uint32_t)get_number(o, "write_us");
	a->read_us = (uint32_t)get_number(o, "read_us");
	a->worst_us = (uint32_t)get_number(o, "worst_us");
	a->heartbeat_age_ms = (int64_t)get_optional_number(o, "heartbeat_age_ms");
}

static void decode_volume(struct status_volume *v, const struct status_object *o)
{
	v->object = o;
	COPY_TEXT(v->name, o, "volume");
	COPY_TEXT(v->group, o, "group");
	COPY_TEXT(v->owner_host, o, "owner_host");
	COPY_TEXT(v->driver, o, "fence");
	COPY_TEXT(v->weakest, o, "weakest");
	COPY_TEXT(v->waiting, o, "waiting");
	COPY_TEXT(v->trouble_cause, o, "trouble_cause");
	COPY_TEXT(v->trouble, o, "trouble");
	v->area = (uint32_t)get_number(o, "area");
	v->volume = (uint32_t)get_number(o, "index");
	v->owner = (uint32_t)get_number(o, "owner");
	v->role = (uint32_t)get_number(o, "role");
	v->cause = (uint32_t)get_number(o, "cause");
	v->can = (uint32_t)get_number(o, "fence_capabilities");
	v->epoch = get_number(o, "epoch");
	v->owner_incarnation = get_number(o, "owner_incarnation");
	v->has_leader = get_number(o, "has_leader");
	v->unreadable = get_number(o, "unreadable");
	v->is_pool = get_number(o, "pool");
	v->since_unix_ns = get_number(o, "since_unix_ms") * MS_NS;
	v->lease_left_ms = (int64_t)get_number(o, "lease_left_ms");
}

static void decode_service(struct status_service *s, const struct status_object *o)
{
	s->object = o;
	COPY_TEXT(s->name, o, "service");
	COPY_TEXT(s->volume, o, "on_volume");
	COPY_TEXT(s->host, o, "host");
	COPY_TEXT(s->detail, o, "detail");
	s->state = get_number(o, "run_state") % RF_RUN_STATES;
	s->problem = get_number(o, "run_problem") % RF_PROBLEMS;
	s->wanted = (enum rf_wanted)get_number(o, "run_wanted");
	s->serial = get_number(o, "serial");
	s->failure_epoch = get_number(o, "failure_epoch");
	s->failure_node = (uint32_t)get_number(o, "failure_node");
	COPY_TEXT(s->failure, o, "failure");
}

static void decode_node(struct status_node *n, const struct status_object *o)
{
	n->object = o;
	COPY_TEXT(n->host, o, "host");
	n->area = (uint32_t)get_number(o, "area");
	n->node = (uint32_t)get_number(o, "node");
	n->state = (uint32_t)get_number(o, "state");
	n->health = (uint32_t)get_number(o, "health");
	n->rtt_us = (uint32_t)get_number(o, "rtt_us");
	n->priority = (uint32_t)get_number(o, "priority");
	n->hears = (uint32_t)get_number(o, "hears");
	n->incarnation = get_number(o, "incarnation");
	n->is_silent = get_number(o, "silent");
	n->net_age_ms = (int64_t)get_optional_number(o, "net_age_ms");
	n->disk_age_ms = (int64_t)get_optional_number(o, "disk_age_ms");
}

static void decode_damage(struct rf_damage *d, const struct status_object *o)
{
	d->area = (uint32_t)get_number(o, "area");
	d->disk = (uint32_t)get_optional_number(o, "disk");
	d->offset_bytes = get_optional_number(o, "offset_bytes");
	COPY_TEXT(d->device, o, "device");
	COPY_TEXT(d->record, o, "record");
	COPY_TEXT(d->text, o, "text");
}

static void decode_key(struct status_key *k, const struct status_object *o)
{
	k->id = (uint32_t)get_number(o, "key");
	if (o->kind == RF_STATUS_KEYS) {
		COPY_TEXT(k->print, o, "fingerprint");
		return;
	}
	k->area = (uint32_t)get_number(o, "area");
	k->node = (uint32_t)get_number(o, "node");
	COPY_TEXT(k->host, o, "host");
	COPY_TEXT(k->from, o, "from");
	COPY_TEXT(k->text, o, "text");
}

bool status_decode(struct control_status *s)
{
	for (unsigned i = 0; i < s->objects && !s->is_invalid; i++) {
		const struct status_object *o = &s->object[i];

		if (o->kind == RF_STATUS_DAEMON)
			decode_daemon(&s->daemon, o);
		else if (o->kind == RF_STATUS_AREAS)
			decode_area(APPEND(s->area, s->areas), o);
		else if (o->kind == RF_STATUS_VOLUMES)
			decode_volume(APPEND(s->volume, s->volumes), o);
		else if (o->kind == RF_STATUS_SERVICES)
			decode_service(APPEND(s->service, s->services), o);
		else if (o->kind == RF_STATUS_NODES)
			decode_node(APPEND(s->node, s->nodes), o);
		else if (o->kind == RF_STATUS_DAMAGE)
			decode_damage(APPEND(s->damage, s->damages), o);
		else if (o->kind == RF_STATUS_KEYS || o->kind == RF_STATUS_REFUSED)
			decode_key(APPEND(s->key, s->keys), o);
	}
	return !s->is_invalid;
}

const struct status_service *control_find_service(const struct control_status *s,
						  const char *name)
{
	for (unsigned i = 0; i < s->services; i++)
		if (!strcmp(s->service[i].name, name))
			return &s->service[i];
	return NULL;
}

void control_status_free(struct control_status *s)
{
	for (unsigned i = 0; i < s->objects; i++)
		free(s->object[i].value);
	for (unsigned i = 0; i < s->packets; i++)
		free(s->packet[i]);
	free(s->object);
	free(s->packet);
	free(s->area);
	free(s->volume);
	free(s->node);
	free(s->damage);
	free(s->key);
	free(s->service);
	free(s->standby);
	free(s->lock_process);
	memset(s, 0, sizeof(*s));
}
