/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Validates [pool] sections, which are parsed like [volume] sections but have fewer keys. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/lock_record.h"
#include "parse.h"

/* The name of a host lease, POOL.NODE, must fit into a volume record. */
#define POOL_NAME_MAX ((int)(RF_NAME_BYTES - sizeof(".128")))

const struct rf_config_volume *rf_config_find_pool(const struct rf_config *c, uint32_t area)
{
	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++)
		if (v->is_pool && v->area == area)
			return v;
	return NULL;
}

const char *rf_config_record_name(const struct rf_config *c, const struct rf_config_volume *v,
				  char name[RF_NAME_BYTES])
{
	if (!v->is_pool)
		return v->name;
	snprintf(name, RF_NAME_BYTES, "%.*s.%u", POOL_NAME_MAX, v->name, (uint8_t)c->node);
	return name;
}

bool rf_is_pool_key(const struct config_key *k)
{
	return k->section == SECTION_VOLUME &&
	       (!strcmp(k->name, "area") || !strcmp(k->name, "device") ||
		!strcmp(k->name, "fence") || !strcmp(k->name, "reservation-drain") ||
		!strcmp(k->name, "accept-untested-array") ||
		!strcmp(k->name, "accept-key-loss"));
}

int rf_parse_check_pool_keys(struct config_parser *p, const struct rf_config_volume *v)
{
	if (strlen(v->name) > POOL_NAME_MAX)
		return parse_error_at(
			p, v->location,
			"pool %s: The name is too long. The maximum is %d characters.", v->name,
			POOL_NAME_MAX);
	for (size_t i = 0; i < rf_config_keys_count; i++) {
		const struct config_key *k = &rf_config_keys[i];
		struct rf_config_location at = *rf_parse_key_location(p, v, i);

		if (k->section == SECTION_VOLUME && at.line && !rf_is_pool_key(k))
			return parse_error_at(p, at,
					      "pool %s: The key \"%s\" applies only to "
					      "volumes. Remove this line.",
					      v->name, k->name);
	}
	if (!p->area_disk_count[v - p->config->volume])
		return parse_error_at(p, v->location,
				      "pool %s: No quorum disk is configured. Set area to the "
				      "disks that were given to `ringfence format --pool`.",
				      v->name);
	return 0;
}

int rf_parse_check_pool_area(struct config_parser *p, const struct rf_config_volume *v)
{
	const struct rf_config *c = p->config;

	for (const struct rf_config_volume *w = c->volume; w < c->volume + c->volumes; w++)
		if (w != v && w->area == v->area)
			return parse_error_at(p, v->location,
					      "pool %s: Its quorum area is also used by %s %s. "
					      "Give the pool a quorum area of its own.",
					      v->name, rf_config_section(w), w->name);
	return 0;
}

int rf_config_check_area_type(const struct rf_config *c, uint32_t area,
			      const struct rf_super *s, char *err, size_t err_bytes)
{
	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++) {
		if (v->area != area || v->is_pool == rf_super_is_pool(s))
			continue;
		snprintf(err, err_bytes,
			 "%s:%u: %s %s: The quorum disk %s was formatted for %s. Use a [%s "
			 "NAME] section for this disk, or correct the key \"area\".",
			 c->file[v->location.file], v->location.line, rf_config_section(v),
			 v->name, c->area[area].disk[0],
			 v->is_pool ? "volumes, not for a pool" : "a pool, not for volumes",
			 v->is_pool ? "volume" : "pool");
		return -EINVAL;
	}
	return 0;
}
