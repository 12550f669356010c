/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds the command line arguments of a fence driver from the configuration. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/format/lock_record.h"
#include "daemon/lib/sys/text.h"
#include "fence_args.h"

void rf_fence_args_add(struct rf_fence_args *a, const char *format, ...)
{
	char *text = a->text[a->count];
	va_list ap;

	va_start(ap, format);
	vsnprintf(text, sizeof(a->text[0]), format, ap);
	va_end(ap);
	a->argv[a->count++] = text;
	a->argv[a->count] = NULL;
}

static void add_settings(struct rf_fence_args *a, const struct rf_config_volume *v,
			 const struct rf_driver_facts *f)
{
	for (uint32_t i = 0; i < v->settings; i++)
		if (!strcmp(v->setting[i].fence, f->word))
			rf_fence_args_add(a, "%s=%s", v->setting[i].key, v->setting[i].value);
}

static void add_disks(struct rf_fence_args *a, const struct rf_config_area *area)
{
	for (uint32_t i = 0; i < area->disks; i++)
		rf_fence_args_add(a, "disk=%s", area->disk[i]);
}

void rf_fence_args_add_gate(struct rf_fence_args *a, const struct rf_config *c,
			    const struct rf_config_volume *v)
{
	const struct rf_driver_facts *gate = rf_config_find_fence(v, RF_CAP_MAPS_DEVICE);

	if (!gate) {
		rf_fence_args_add(a, "map=%s", v->name);
		return;
	}
	rf_fence_args_add(a, "name=%s", v->gate);
	add_settings(a, v, gate);
	add_disks(a, &c->area[v->area]);
}

void rf_fence_args_add_driver(struct rf_fence_args *a, const struct rf_config *c,
			      const struct rf_config_volume *v, const struct rf_driver_facts *f,
			      const struct rf_super *area, uint32_t number)
{
	add_settings(a, v, f);
	if (f->takes & RF_TAKES_GATE)
		rf_fence_args_add(a, "name=%s", v->gate);
	for (uint32_t i = 0; f->takes & RF_TAKES_DEVICE && i < v->devices; i++)
		rf_fence_args_add(a, "device=%s", rf_config_device(c, v, i));
	if (v->missing_devices)
		rf_fence_args_add(a, "missing-devices=%u", v->missing_devices);
	if (f->takes & RF_TAKES_COUNT && v->devices > 1)
		rf_fence_args_add(a, "devices=%u", v->devices);
	if (f->takes & RF_TAKES_DISKS)
		add_disks(a, &c->area[v->area]);
	if (f->takes & RF_TAKES_KEYS)
		rf_fence_args_add(a, "key-file=%s", c->key_file);
	if (f->takes & RF_TAKES_GRACE)
		rf_fence_args_add(a, "grace-ms=%u", area->timing.grace_ms);
	rf_fence_args_add(a, "area=%s", rf_uuid_hex(rf_super_origin(area)));
	rf_fence_args_add(a, "volume=%u", number);
	rf_fence_args_add(a, "node=%u", c->node);
	if (rf_super_is_pool(area))
		rf_fence_args_add(a, "pool=1");
}
