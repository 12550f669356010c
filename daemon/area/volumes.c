/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The configured volumes in an area that is open, see open.h. */
#include "devices.h"
#include "open.h"
#include "superblock.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool read_volume(const struct rf_area *a, uint32_t d, uint32_t v, uint8_t *buffer,
			struct rf_volume_desc *desc)
{
	off_t at = (off_t)(a->offset[d] + rf_geo_volume(&a->super, v));

	return a->fd[d] >= 0 &&
	       pread(a->fd[d], buffer, RF_STRIDE_MIN, at) == (ssize_t)RF_STRIDE_MIN &&
	       rf_volume_decode(buffer, &a->super.id, v, desc) == RF_RECORD_OK;
}

static bool is_lost(const struct rf_area *a, uint32_t v, uint8_t *buffer)
{
	struct rf_volume_desc desc;

	for (uint32_t d = 0; d < a->super.disk_count; d++)
		if (read_volume(a, d, v, buffer, &desc))
			return false;
	return true;
}

static int no_volume(const struct rf_area *a, const char *disk, const char *name,
		     uint8_t *buffer, struct rf_area_message *m)
{
	for (uint32_t v = 0; v < a->super.volumes; v++)
		if (is_lost(a, v, buffer))
			return rf_area_refuse(
				m, -ESRCH,
				"%s: no readable volume '%s' in this area, and the "
				"descriptor of volume %u is lost: if it is that one, "
				"`ringfence repair --name %u=%s %s`",
				disk, name, v, v, name, disk);
	return rf_area_refuse(
		m, -ESRCH,
		"%s: no volume '%s' in this area; `ringfence dump` lists what is there", disk,
		name);
}

/* On any disk: descriptors are written by `format` only, so copies are equal. */
static bool find_volume(const struct rf_area *a, const char *name, uint8_t *buffer,
			uint32_t *number, struct rf_volume_desc *desc)
{
	for (uint32_t v = 0; v < a->super.volumes; v++)
		for (uint32_t d = 0; d < a->super.disk_count; d++)
			if (read_volume(a, d, v, buffer, desc) &&
			    (!strcmp(desc->name, name) || !strcmp(desc->former_name, name))) {
				*number = v;
				return true;
			}
	return false;
}

/* One that cannot be opened is not judged here: with a fence at the target this host may not
 * have it at all, and else it may come. */
static int check_device(const struct rf_config *c, const struct rf_config_volume *v,
			const struct rf_volume_desc *desc, struct rf_area_message *m)
{
	if (!v->device[0] || (!desc->device_id[0] && v->devices == 1) ||
	    rf_area_volume_devices(c, v, desc, m->text, m->bytes) != -EMEDIUMTYPE)
		return 0;
	return -EMEDIUMTYPE;
}

int rf_area_find_volumes(struct rf_area *a, const struct rf_config *c, uint32_t index,
			 struct rf_area_message *m)
{
	uint8_t *buffer = aligned_alloc(RF_STRIDE_MIN, RF_STRIDE_MIN);
	int rc = buffer ? 0 : rf_area_refuse(m, -ENOMEM, "out of memory");

	for (uint32_t i = 0; i < c->volumes && !rc; i++) {
		a->number[i] = UINT32_MAX;
		if (c->volume[i].area == index &&
		    !find_volume(a, c->volume[i].name, buffer, &a->number[i], &a->desc[i]))
			rc = no_volume(a, a->disks.disk[0], c->volume[i].name, buffer, m);
		else if (c->volume[i].area == index)
			rc = check_device(c, &c->volume[i], &a->desc[i], m);
		for (uint32_t k = 0; k < i && !rc; k++)
			if (a->number[i] != UINT32_MAX && a->number[k] == a->number[i])
				rc = rf_area_refuse(m, -EINVAL,
						    "'%s' and '%s' are one volume, which was "
						    "renamed: keep '%s'",
						    c->volume[k].name, c->volume[i].name,
						    a->desc[i].name);
	}
	free(buffer);
	return rc;
}
