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

/* From any disk: they are written by `format` only, so copies are equal. One that is lost has
 * no name. For free(); NULL: no memory. */
static struct rf_volume_desc *read_volumes(const struct rf_area *a)
{
	uint8_t *buffer = aligned_alloc(RF_STRIDE_MIN, RF_STRIDE_MIN);
	struct rf_volume_desc desc,
		*all = buffer ? calloc(a->super.volumes, sizeof(*all)) : NULL;

	for (uint32_t v = 0; all && v < a->super.volumes; v++)
		for (uint32_t d = 0; d < a->super.disk_count && !all[v].name[0]; d++)
			if (read_volume(a, d, v, buffer, &desc))
				all[v] = desc;
	free(buffer);
	return all;
}

static int no_volume(const struct rf_area *a, const char *disk, const char *name,
		     const struct rf_volume_desc *all, struct rf_area_message *m)
{
	for (uint32_t v = 0; v < a->super.volumes; v++)
		if (!all[v].name[0])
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

static bool find_volume(const struct rf_area *a, const char *name,
			const struct rf_volume_desc *all, uint32_t *number,
			struct rf_volume_desc *desc)
{
	for (uint32_t v = 0; v < a->super.volumes; v++)
		if (!strcmp(all[v].name, name) || !strcmp(all[v].former_name, name)) {
			*number = v;
			*desc = all[v];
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
	struct rf_volume_desc *all = read_volumes(a);
	int rc = all ? 0 : rf_area_refuse(m, -ENOMEM, "out of memory");

	for (uint32_t i = 0; i < c->volumes && !rc; i++) {
		a->number[i] = UINT32_MAX;
		if (c->volume[i].area == index &&
		    !find_volume(a, c->volume[i].name, all, &a->number[i], &a->desc[i]))
			rc = no_volume(a, a->disks.disk[0], c->volume[i].name, all, m);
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
	free(all);
	return rc;
}
