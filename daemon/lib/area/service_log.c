/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Encodes and decodes the service records of a volume. See service_log.h. */
#include "service_log.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/lib/format/codec_bytes.h"
#include "daemon/lib/format/utf8.h"

#define HEADER_BYTES ((uint32_t)sizeof(struct rf_disk_annex))
#define EVENT_MAX_BYTES (sizeof(struct rf_disk_event) + sizeof(struct rf_service_event))

const char *rf_action_name(enum rf_service_action action)
{
	static const char *const names[RF_ACTION_LAST + 1] = {
		[RF_ACTION_START] = "start",     [RF_ACTION_STOP] = "stop",
		[RF_ACTION_UNMOUNT] = "unmount", [RF_ACTION_RESTART] = "restart",
		[RF_ACTION_MOVE] = "move",       [RF_ACTION_FAILOVER_TEST] = "failover-test"};

	return names[action];
}

static uint32_t count_stops(const struct rf_service_log *l)
{
	return l->bytes ? ((const struct rf_disk_annex *)l->data)->stops : 0;
}

/* Returns the size of the entry at offset `at`, or 0 if it is incomplete. */
static uint32_t measure_stop(const struct rf_service_log *l, uint32_t at)
{
	const struct rf_disk_stop *s = (const void *)(l->data + at);
	const uint32_t left = l->bytes - at;

	return left < sizeof(*s) || left - sizeof(*s) < s->service_bytes
		       ? 0
		       : (uint32_t)sizeof(*s) + s->service_bytes;
}

static uint32_t measure_event(const struct rf_service_log *l, uint32_t at)
{
	const struct rf_disk_event *e = (const void *)(l->data + at);
	uint32_t bytes = sizeof(*e);

	if (l->bytes - at < bytes)
		return 0;
	bytes += e->service_bytes + e->state_bytes + e->user_bytes + e->text_bytes;
	return l->bytes - at < bytes ? 0 : bytes;
}

static uint32_t locate_stop(const struct rf_service_log *l, uint32_t index)
{
	uint32_t at = MIN(HEADER_BYTES, l->bytes);

	while (index--)
		at += measure_stop(l, at);
	return at;
}

/* The requests of the stops are followed by the events, whose first index is the stop count. */
static uint32_t locate_event(const struct rf_service_log *l, uint32_t index)
{
	uint32_t at = locate_stop(l, count_stops(l));

	for (; index && measure_event(l, at); index--)
		at += measure_event(l, at);
	return at;
}

int rf_service_log_check(const struct rf_service_log *l)
{
	uint32_t at = HEADER_BYTES;

	if (!l->bytes)
		return 0;
	if (l->data[0] != RF_ANNEX_VERSION)
		return l->data[0] == RF_ANNEX_LOST ? -ENODATA : -EPROTONOSUPPORT;
	if (l->bytes < at)
		return -EBADMSG;
	for (uint32_t i = 0; i < count_stops(l); i++, at += measure_stop(l, at)) {
		const struct rf_disk_stop *s = (const void *)(l->data + at);

		if (!measure_stop(l, at) || !rf_action_is_stop(s->action) ||
		    !s->service_bytes || s->service_bytes >= RF_NAME_BYTES)
			return -EBADMSG;
	}
	return at > RF_ANNEX_HEAD_BYTES ? -EBADMSG : 0;
}

static const uint8_t *decode_string(char *to, size_t capacity, const uint8_t *from,
				    size_t bytes)
{
	memcpy(to, from, MIN(bytes, capacity - 1));
	to[MIN(bytes, capacity - 1)] = 0;
	rf_utf8_make_printable(to);
	return from + bytes;
}

/* Returns false if the event is incomplete, or is a request that this release does not know. */
static bool decode_event(const struct rf_service_log *l, uint32_t at,
			 struct rf_service_event *e)
{
	const struct rf_disk_event *d = (const void *)(l->data + at);
	const uint8_t *p;

	*e = (struct rf_service_event){0};
	if (!measure_event(l, at) || d->action > RF_ACTION_LAST)
		return false;
	e->unix_ns = rf_get64(d->unix_ns);
	e->epoch = rf_get64(d->epoch);
	e->node = d->node <= RF_NODES_MAX ? d->node : 0;
	e->action = d->action;
	p = decode_string(e->service, sizeof(e->service), (const void *)(d + 1),
			  d->service_bytes);
	p = decode_string(e->state, sizeof(e->state), p, d->state_bytes);
	p = decode_string(e->user, sizeof(e->user), p, d->user_bytes);
	decode_string(e->text, sizeof(e->text), p, d->text_bytes);
	return true;
}

bool rf_service_log_get_stop(const struct rf_service_log *l, uint32_t index,
			     struct rf_service_event *stop)
{
	const struct rf_disk_stop *s;

	if (index >= count_stops(l))
		return false;
	s = (const void *)(l->data + locate_stop(l, index));
	decode_event(l, locate_event(l, index), stop);
	decode_string(stop->service, sizeof(stop->service), (const void *)(s + 1),
		      s->service_bytes);
	stop->action = s->action;
	return true;
}

/* Returns the index of a service's stop, or the number of stops. */
static uint32_t find_stop_index(const struct rf_service_log *l, const char *service)
{
	uint32_t i = 0;

	for (uint32_t at = HEADER_BYTES; i < count_stops(l); i++, at += measure_stop(l, at)) {
		const struct rf_disk_stop *s = (const void *)(l->data + at);

		if (s->service_bytes == strlen(service) &&
		    !memcmp(s + 1, service, s->service_bytes))
			break;
	}
	return i;
}

bool rf_service_log_find_stop(const struct rf_service_log *l, const char *service,
			      struct rf_service_event *stop)
{
	return rf_service_log_get_stop(l, find_stop_index(l, service), stop);
}

bool rf_service_log_next(const struct rf_service_log *l, uint32_t *cursor,
			 struct rf_service_event *e)
{
	if (!*cursor)
		*cursor = locate_event(l, count_stops(l));
	for (uint32_t at = *cursor; measure_event(l, at); at = *cursor) {
		*cursor += measure_event(l, at);
		if (decode_event(l, at, e))
			return true;
	}
	return false;
}

static void remove_bytes(struct rf_service_log *l, uint32_t at, uint32_t bytes)
{
	l->bytes -= bytes;
	memmove(l->data + at, l->data + at + bytes, l->bytes - at);
}

/* Whatever exceeds the capacity is cut off, as it would be on the disk. */
static void insert_bytes(struct rf_service_log *l, uint32_t at, const void *data,
			 uint32_t bytes)
{
	bytes = MIN(bytes, l->capacity - at);
	l->bytes = MIN(l->bytes + bytes, l->capacity);
	memmove(l->data + at + bytes, l->data + at, l->bytes - at - bytes);
	memcpy(l->data + at, data, bytes);
}

static uint8_t append_string(uint8_t **end, const char *text)
{
	*end = mempcpy(*end, text, strlen(text));
	return (uint8_t)strlen(text);
}

static void insert_event(struct rf_service_log *l, uint32_t index,
			 const struct rf_service_event *e)
{
	uint8_t buffer[EVENT_MAX_BYTES], *end = buffer + sizeof(struct rf_disk_event);
	struct rf_disk_event *d = (void *)buffer;

	*d = (struct rf_disk_event){.unix_ns = put64(e->unix_ns),
				    .epoch = put64(e->epoch),
				    .node = (uint8_t)e->node,
				    .action = (uint8_t)e->action};
	d->service_bytes = append_string(&end, e->service);
	d->state_bytes = append_string(&end, e->state);
	d->user_bytes = append_string(&end, e->user);
	d->text_bytes = append_string(&end, e->text);
	insert_bytes(l, locate_event(l, index), buffer, (uint32_t)(end - buffer));
}

/* Gives each stop whose request was cut off an empty one, so that no event takes its place. */
static void complete_requests(struct rf_service_log *l)
{
	for (uint32_t i = 0; i < count_stops(l); i++) {
		const uint32_t at = locate_event(l, i);

		if (measure_event(l, at))
			continue;
		l->bytes = at;
		insert_event(l, i, &(struct rf_service_event){0});
	}
}

static void remove_stop(struct rf_service_log *l, uint32_t index)
{
	uint32_t at = locate_event(l, index);

	if (index >= count_stops(l))
		return;
	remove_bytes(l, at, measure_event(l, at));
	at = locate_stop(l, index);
	remove_bytes(l, at, measure_stop(l, at));
	((struct rf_disk_annex *)l->data)->stops--;
}

static void insert_stop(struct rf_service_log *l, const struct rf_service_event *e)
{
	uint8_t buffer[sizeof(struct rf_disk_stop) + RF_NAME_BYTES];
	struct rf_disk_stop *s = (void *)buffer;
	uint8_t *end = (void *)(s + 1);

	s->action = (uint8_t)e->action;
	s->service_bytes = append_string(&end, e->service);
	insert_bytes(l, HEADER_BYTES, buffer, (uint32_t)(end - buffer));
	((struct rf_disk_annex *)l->data)->stops++;
	insert_event(l, 0, e);
}

static bool has_room_for_stop(const struct rf_service_log *l, const char *service)
{
	const size_t used = MAX(locate_stop(l, count_stops(l)), HEADER_BYTES);

	return find_stop_index(l, service) < count_stops(l) ||
	       used + sizeof(struct rf_disk_stop) + strlen(service) <= RF_ANNEX_HEAD_BYTES;
}

int rf_service_log_add(struct rf_service_log *l, const struct rf_service_event *e)
{
	const bool is_stop = rf_action_is_stop(e->action) && *e->service;

	if (is_stop && !has_room_for_stop(l, e->service))
		return -ENOSPC;
	if (!l->bytes)
		insert_bytes(l, 0, &(struct rf_disk_annex){RF_ANNEX_VERSION, 0}, HEADER_BYTES);
	complete_requests(l);
	if (is_stop || e->action == RF_ACTION_START)
		remove_stop(l, find_stop_index(l, e->service));
	while (e->action == RF_ACTION_START && !*e->service && count_stops(l))
		remove_stop(l, 0);
	if (is_stop)
		insert_stop(l, e);
	complete_requests(l);
	insert_event(l, count_stops(l), e);
	return 0;
}
