/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists the keys of a service's file, and sets and prints their values. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "definition_line.h"

#define HOUR_MS 3600000u

#define FIELD_BYTES(field) sizeof(((struct rf_service *)0)->field)
#define VALUE(key, kind, field, ...)                   \
	{.name = key,                                  \
	 .type = &service_type_##kind,                 \
	 .offset = offsetof(struct rf_service, field), \
	 .bytes = FIELD_BYTES(field),                  \
	 __VA_ARGS__}
#define LIST(key, kind, field, count)                                                  \
	VALUE(key, kind, field[0], .count_offset = offsetof(struct rf_service, count), \
	      .capacity = FIELD_BYTES(field) / FIELD_BYTES(field[0]))

/* The canonical text has this order. */
const struct service_key service_keys[] = {
	VALUE("volume", name, volume),
	VALUE("vg", lvm_name, vg),
	LIST("mount", mount, mount, mounts),
	VALUE("mount-options", options, mount_options),
	LIST("bind", bind, bind, binds),
	LIST("address", address, address, addresses),
	LIST("interface", interface, interface_name, interface_names),
	LIST("gateway", gateway, gateway, gateways),
	LIST("unit", unit, unit, units),
	LIST("job", job, job, jobs),
	VALUE("profile", name, profile),
	VALUE("check", command, check),
	VALUE("check-port", number, check_port, .min = 1, .max = 65535),
	VALUE("check-interval", duration, check_interval_ms, .min = 100, .max = HOUR_MS),
	VALUE("check-timeout", duration, check_timeout_ms, .min = 100, .max = HOUR_MS),
	VALUE("check-failures", number, check_failures, .min = 1, .max = 1000),
	VALUE("config-test", command, config_test),
	LIST("same-files", pattern, same_file, same_files),
	VALUE("start-timeout", duration, start_timeout_ms, .min = 1000, .max = 24 * HOUR_MS),
	VALUE("stop-timeout", duration, stop_timeout_ms, .min = 1, .max = UINT32_MAX),
	VALUE("restarts", number, restarts, .max = 100),
	VALUE("failover", failover, failover),
	LIST("id", id, id, ids),
	LIST("prefer", name, prefer, prefers),
	VALUE("failback", switch, failback),
	LIST("apart", name, apart, aparts),
	{0},
};

static_assert(sizeof(service_keys) / sizeof(*service_keys) <= SERVICE_KEYS_MAX,
	      "too many keys");
static_assert(RF_SERVICE_ERROR_BYTES == RF_SYNTAX_ERROR_BYTES, "the buffers are shared");

static void set_defaults(struct rf_service *s)
{
	memset(s, 0, sizeof(*s));
	s->check_interval_ms = 2000;
	s->check_timeout_ms = 5000;
	s->check_failures = 3;
	s->start_timeout_ms = 90000;
	s->restarts = 2;
	s->failover = RF_SERVICE_FAILOVER_UNIT | RF_SERVICE_FAILOVER_NETWORK;
}

int rf_service_init(struct rf_service *s, const char *name, char error[RF_SERVICE_ERROR_BYTES])
{
	static const struct service_key key = {.name = "service name", .bytes = RF_NAME_BYTES};

	set_defaults(s);
	return service_type_name.parse(&key, name, s->name, error);
}

const char *rf_service_key_name(unsigned i)
{
	return i < sizeof(service_keys) / sizeof(*service_keys) ? service_keys[i].name : NULL;
}

const struct service_key *service_key_find(const char *name, char *error)
{
	struct rf_suggestion nearest = {NULL, UINT_MAX};

	for (const struct service_key *k = service_keys; k->name; k++) {
		if (!strcasecmp(k->name, name))
			return k;
		rf_suggestion_update(&nearest, name, k->name);
	}
	if (rf_suggestion_get(&nearest, name))
		rf_syntax_error(error, "Unknown key \"%s\". Did you mean \"%s\"?", name,
				nearest.name);
	else
		rf_syntax_error(
			error,
			"Unknown key \"%s\". See ringfence-service.conf(5) for the valid keys.",
			name);
	return NULL;
}

unsigned service_key_count(const struct service_key *k, const struct rf_service *s)
{
	struct rf_service defaults;

	if (k->capacity)
		return *(const unsigned *)((const char *)s + k->count_offset);
	set_defaults(&defaults);
	return memcmp((const char *)s + k->offset, (char *)&defaults + k->offset, k->bytes) !=
	       0;
}

void service_key_format(const struct service_key *k, const struct rf_service *s, unsigned i,
			char text[SERVICE_VALUE_BYTES])
{
	k->type->format((const char *)s + k->offset + i * k->bytes, text);
}

/* A separator ends a path only if nothing follows, or a quote, a slash or "SOURCE:/". */
static size_t measure_path(const char *list)
{
	for (size_t n = 0;;) {
		const char *next;

		n += strcspn(list + n, RF_LIST_SEPARATORS);
		next = list + n + strspn(list + n, RF_LIST_SEPARATORS);
		if (strchr("/!\"'", *next) ||
		    !strncmp(next + strcspn(next, RF_LIST_SEPARATORS ":"), ":/", 2))
			return n;
		n = (size_t)(next - list);
	}
}

bool service_key_next_entry(const struct service_key *k, const char **list,
			    char entry[SERVICE_VALUE_BYTES])
{
	const char *begin = *list + strspn(*list, RF_LIST_SEPARATORS);
	size_t n = k->type->is_path ? measure_path(begin) : strcspn(begin, RF_LIST_SEPARATORS);

	snprintf(entry, SERVICE_VALUE_BYTES, "%.*s", (int)n, begin);
	rf_normalize_unquote(entry);
	*list = begin + n;
	return n;
}

static int add_entry(struct rf_service *s, const struct service_key *k, const char *entry,
		     char *error)
{
	unsigned *count = (unsigned *)((char *)s + k->count_offset);
	char *first = (char *)s + k->offset, *field = first + *count * k->bytes;

	if (*count == k->capacity)
		return rf_syntax_error(error,
				       "The list %s has too many entries. The maximum is %u.",
				       k->name, k->capacity);
	memset(field, 0, k->bytes);
	if (k->type->parse(k, entry, field, error))
		return -EINVAL;
	for (const char *other = first; other < field; other += k->bytes)
		if (!memcmp(other, field, k->bytes))
			return rf_syntax_error(
				error, "%s %s is given twice. Remove one of the entries.",
				k->name, entry);
	++*count;
	return 0;
}

int rf_service_set(struct rf_service *s, const char *key, const char *value,
		   char error[RF_SERVICE_ERROR_BYTES])
{
	const struct service_key *k = service_key_find(key, error);
	char entry[SERVICE_VALUE_BYTES];

	if (!k)
		return -EINVAL;
	if (!value[strspn(value, k->capacity ? RF_LIST_SEPARATORS : " \t")])
		return rf_syntax_error(error, "The value of %s is empty.", k->name);
	if (strlen(value) >= SERVICE_VALUE_BYTES)
		return rf_syntax_error(error, "The value of %s is longer than %u bytes.",
				       k->name, SERVICE_VALUE_BYTES - 1);
	if (!k->capacity)
		return k->type->parse(k, value, (char *)s + k->offset, error);
	while (service_key_next_entry(k, &value, entry))
		if (add_entry(s, k, entry, error))
			return -EINVAL;
	return 0;
}

char *rf_service_format(const struct rf_service *s)
{
	char *text, value[SERVICE_VALUE_BYTES];
	size_t bytes;
	FILE *f = open_memstream(&text, &bytes);

	if (!f)
		abort();
	fprintf(f, "[service %s]\n", s->name);
	for (const struct service_key *k = service_keys; k->name; k++)
		for (unsigned i = 0, n = service_key_count(k, s); i < n; i++) {
			const char *quote;

			service_key_format(k, s, i, value);
			quote = service_value_find_quote(value) ?: "";
			fprintf(f, "%s = %s%s%s\n", k->name, quote, value, quote);
		}
	if (fclose(f))
		abort();
	return text;
}

/* This is FNV-1a. Hosts with different releases compare the result, so it must not change. */
uint64_t rf_service_digest(const struct rf_service *s)
{
	uint64_t digest = 0xcbf29ce484222325;
	char *text = rf_service_format(s);

	for (const char *c = text; *c; c++)
		digest = (digest ^ (unsigned char)*c) * 0x100000001b3;
	free(text);
	return digest ?: 1;
}
