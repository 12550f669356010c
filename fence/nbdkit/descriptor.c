/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Match a volume= parameter with its descriptor in the quorum area. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "daemon/lib/area/device_id.h"
#include "daemon/lib/area/volume_table.h"
#include "daemon/lib/sys/block.h"
#include "state_dir.h"
#include "plugin.h"

/*
 * Returns true for a removed volume. `ringfence change --volume-remove` appends "(removed:N)"
 * to the name, and a valid name cannot contain a parenthesis.
 */
static bool is_volume_removed(const struct rf_volume_desc *desc)
{
	return strchr(desc->name, '(');
}

/*
 * Finds the volume that a volume= parameter refers to. If state-dir records which volume the
 * parameter selected at an earlier start, that volume is preferred to a match by name. Names
 * are unreliable after a rename, because the quorum area keeps only one former name per volume
 * and another volume can reuse a name.
 */
int rf_descriptor_find(struct rf_target *t, struct rf_volume *v, struct rf_volume_desc *out)
{
	/*
	 * Caches the on-disk volume descriptors of the quorum area, so that each is read only
	 * once even if the server has several volumes.
	 */
	static struct rf_volume_table table;
	const struct rf_volume_desc *match = NULL;
	int rc = -ENOENT;

	for (uint32_t n = 0; n < t->initial.area.super.volumes; n++) {
		const struct rf_volume_desc *desc =
			rf_volume_table_load(&table, &t->initial.area, n);

		if (!desc) {
			rc = -EIO;
		} else if (!is_volume_removed(desc) && rf_state_dir_is_bound(t, v, n)) {
			match = desc;
			break;
		} else if (!match && rf_volume_has_name(desc, v->name)) {
			match = desc;
		}
	}
	if (!match)
		return rc;
	v->number = (uint32_t)(match - table.desc);
	*out = *match;
	if (!rf_volume_has_name(match, v->name))
		nbdkit_error("volume %s: The volume was renamed to %s. Continuing with the old "
			     "name. Update the volume= parameter.",
			     v->name, match->name);
	return 0;
}

enum identity_kind { KIND_WORLD_WIDE, KIND_DEVICE_MAPPER, KIND_SERIAL };

static enum identity_kind classify_identity(const char *id)
{
	static const struct {
		const char *prefix;
		enum identity_kind kind;
	} kinds[] = {
		{"naa.", KIND_WORLD_WIDE},    {"eui.", KIND_WORLD_WIDE},
		{"t10.", KIND_WORLD_WIDE},    {"uuid.", KIND_WORLD_WIDE},
		{"nvme.", KIND_WORLD_WIDE},   {RF_MULTIPATH_UUID_PREFIX, KIND_WORLD_WIDE},
		{"LVM-", KIND_DEVICE_MAPPER}, {"CRYPT-", KIND_DEVICE_MAPPER},
	};
	int skip = 0;

	sscanf(id, "part%*u-%n", &skip); /* Skip the prefix that kpartx adds for a partition. */
	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
		if (!strncmp(id + skip, kinds[i].prefix, strlen(kinds[i].prefix)))
			return kinds[i].kind;
	return KIND_SERIAL;
}

static bool is_device_accepted(const struct rf_target *t, const char *id)
{
	for (unsigned i = 0; i < t->accepted_devices; i++)
		if (!strcmp(t->accepted_device[i], id))
			return true;
	return false;
}

/*
 * The NBD server often sees the backing device of a LUN that another host formatted, such as a
 * logical volume behind an iSCSI target. The two hosts then see different kinds of device ID,
 * for example a WWID and a dm UUID. Only IDs of the same kind are compared.
 */
bool rf_descriptor_matches_device(const struct rf_target *t, const struct rf_volume_desc *desc,
				  int fd, char id[RF_DEVICE_ID_BYTES])
{
	rf_device_id(id, fd);
	return rf_device_has_id(fd, id, desc->device_id) ||
	       classify_identity(id) != classify_identity(desc->device_id) ||
	       is_device_accepted(t, id);
}
