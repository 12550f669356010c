/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds the command line for a volume's fencer process. */
#include "fencer_args.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/lib/sys/linear_map.h"
#include "daemon/lib/sys/text.h"

bool rf_fencer_is_needed(const struct rf_config_volume *v)
{
	return rf_driver_facts(v->fence_name[0])->can;
}

static void add_driver_args(struct rf_fence_args *a, const struct daemon *d, uint32_t i,
			    const struct rf_driver_facts *f)
{
	const struct volume_state *m = &d->volume_state[i];

	if (f->can)
		rf_fence_args_add_driver(a, &d->config, rf_volume_config(d, i), f,
					 &m->area_state->area.super, m->number);
}

void rf_fencer_list_settings(struct rf_fence_args *a, const struct daemon *d, uint32_t i)
{
	const struct rf_config_volume *v = rf_volume_config(d, i);

	a->count = 0;
	if (v->fences > 1)
		rf_fence_args_add(a, "chain");
	for (uint32_t n = 0; n < v->fences; n++) {
		const struct rf_driver_facts *f = rf_driver_facts(v->fence_name[n]);

		rf_fence_args_add(a, v->fences > 1 ? "driver=%s" : "%s", f->name);
		add_driver_args(a, d, i, f);
	}
}

bool rf_fencer_has_maps(const struct rf_config_volume *v)
{
	return !v->is_pool && rf_fencer_has_cache(v) &&
	       !rf_config_find_fence(v, RF_CAP_MAPS_DEVICE);
}

static void add_expiring_map_args(struct rf_fence_args *a, const struct daemon *d, uint32_t i)
{
	const struct volume_state *m = &d->volume_state[i];
	const struct rf_super *area = &m->area_state->area.super;
	const char *name = rf_volume_config(d, i)->name;

	rf_fence_args_add(a, "map=%s", name);
	rf_fence_args_add(a, "area=%s", rf_uuid_hex(rf_super_origin(area)));
	rf_fence_args_add(a, "volume=%u", m->number);
	rf_fence_args_add(a, "node=%u", d->config.node);
	rf_fence_args_add(a, "deadline-file=" RF_MAP_DEADLINE_FORMAT, d->socket, name);
	rf_fence_args_add(a, "lease-ms=%u", area->timing.lease_ms);
}

void rf_fencer_build_args(struct rf_fence_args *a, const struct daemon *d, uint32_t i,
			  bool first)
{
	const struct rf_config_volume *v = rf_volume_config(d, i);
	const struct rf_driver_facts *f = rf_driver_facts(v->fence_name[0]);

	a->count = 0;
	rf_fence_args_add(a, "%s", rf_helper_path("ringfence-fencer"));
	rf_fence_args_add(a, "%s", f->name);
	add_driver_args(a, d, i, f);
	if (first && f->takes & RF_TAKES_FIRST)
		rf_fence_args_add(a, "first=1");
	if (f->takes & RF_RESERVES_DEVICE && !v->is_pool)
		rf_fence_args_add_gate(a, &d->config, v);
	else if (rf_fencer_has_maps(v))
		add_expiring_map_args(a, d, i);
}

/*
 * With `fence = target`, the data is sent to the NBD server and is cached only there, so this
 * host has no page cache to flush.
 */
bool rf_fencer_has_cache(const struct rf_config_volume *v)
{
	return v->device[0] && !rf_config_find_fence(v, RF_CAP_USES_SERVER);
}

void rf_fencer_add_cache_args(struct rf_fence_args *a, const struct daemon *d, uint32_t volume)
{
	const struct rf_config_volume *v = rf_volume_config(d, volume);

	for (uint32_t i = 0; rf_fencer_has_cache(v) && i < v->devices; i++)
		rf_fence_args_add(a, "cache=%s", rf_config_device(&d->config, v, i));
}
