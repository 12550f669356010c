/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The devices of a volume, and what must hold among the volumes of a configuration. */
#include <string.h>

#include "daemon/lib/device_label.h"
#include "parse.h"

const char *rf_config_device(const struct rf_config *c, const struct rf_config_volume *v,
			     uint32_t i)
{
	return i ? c->further[v->further[i - 1]] : v->device;
}

const char *rf_config_gate(const struct rf_config_volume *v, uint32_t i, char *name,
			   size_t bytes)
{
	return rf_name_of_device(name, bytes, v->gate, i + 1);
}

const char *rf_config_setting(const struct rf_config_volume *v, const char *setting)
{
	for (uint32_t i = 0; i < v->settings; i++)
		if (!strcmp(v->setting[i].key, setting))
			return v->setting[i].value;
	return "";
}

static bool is_quorum_disk(const struct rf_config *c, const char *path)
{
	for (uint32_t a = 0; a < c->areas; a++)
		for (uint32_t i = 0; i < c->area[a].disks; i++)
			if (!strcmp(c->area[a].disk[i], path))
				return true;
	return false;
}

/* A device behind the first is written from its first byte to its last, by its volume alone. */
static int check_further(struct parse *p, const struct rf_config_volume *v, uint32_t i)
{
	const struct rf_config *c = p->c;
	const char *path = rf_config_device(c, v, i);
	char gate[RF_CONFIG_GATE_BYTES];

	rf_config_gate(v, i, gate, sizeof(gate));
	for (const struct rf_config_volume *w = c->volume; w < c->volume + c->volumes; w++) {
		for (uint32_t k = 0; k < (w == v ? i : w->devices); k++)
			if (!strcmp(rf_config_device(c, w, k), path))
				return bad_at(p, v->where,
					      "volume %s: %s is already device %u of volume %s",
					      v->name, path, k + 1, w->name);
		if (!strcmp(w->gate, gate))
			return bad_at(p, v->where,
				      "volume %s: the gate of %s and that of volume %s are "
				      "both called %s: set gate = NAME for one of them",
				      v->name, path, w->name, gate);
	}
	if (is_quorum_disk(c, path))
		return bad_at(p, v->where,
			      "volume %s: %s is a quorum disk: only the first device of a "
			      "volume may carry an area",
			      v->name, path);
	return 0;
}

/* In one area all have the same voters and timings, and the same order on every host. */
static int check_group(struct parse *p, const struct rf_config_volume *v)
{
	const struct rf_config *c = p->c;
	bool alone = true;

	for (const struct rf_config_volume *w = c->volume; w < c->volume + c->volumes; w++) {
		if (w == v || strcmp(w->group, v->group))
			continue;
		if (w->area != v->area)
			return bad_at(p, w->where,
				      "group %s: volumes %s and %s are in different areas: "
				      "those of a group are formatted into one",
				      v->group, v->name, w->name);
		alone = false;
	}
	if (alone)
		rf_parse_warn(p, v->where, "volume %s: no other volume has group = %s", v->name,
			      v->group);
	return 0;
}

int rf_parse_volumes(struct parse *p)
{
	const struct rf_config *c = p->c;
	int r = 0;

	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes && !r;
	     v++) {
		r = *v->group ? check_group(p, v) : 0;
		for (uint32_t i = 1; i < v->devices && !r; i++)
			r = check_further(p, v, i);
	}
	return r;
}
