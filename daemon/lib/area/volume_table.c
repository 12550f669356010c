/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the volume descriptors of an open quorum area. */
#include "volume_table.h"

#include <errno.h>
#include <string.h>

#include "copies.h"

bool rf_volume_table_get(const struct rf_area *area, uint32_t number,
			 struct rf_volume_desc *desc)
{
	const struct rf_record_id at = {.kind = RF_KIND_VOLUME, .volume = number};
	union rf_decoded_record record;

	if (!rf_store_get(&area->store, at, &record))
		return false;
	*desc = record.volume;
	return true;
}

bool rf_volume_has_name(const struct rf_volume_desc *desc, const char *name)
{
	return name[0] && (!strcmp(desc->name, name) || !strcmp(desc->former_name, name));
}

const struct rf_volume_desc *rf_volume_table_load(struct rf_volume_table *table,
						  const struct rf_area *area, uint32_t number)
{
	struct rf_volume_desc *desc = &table->desc[number];

	return desc->name[0] || rf_volume_table_get(area, number, desc) ? desc : NULL;
}

int rf_volume_table_find(struct rf_volume_table *table, const struct rf_area *area,
			 const char *name, uint32_t *number)
{
	int rc = -ESRCH;

	for (uint32_t v = 0; v < area->super.volumes; v++) {
		const struct rf_volume_desc *desc = rf_volume_table_load(table, area, v);

		if (desc && rf_volume_has_name(desc, name)) {
			*number = v;
			return 0;
		}
		if (!desc && rc == -ESRCH) {
			*number = v;
			rc = -ENODATA;
		}
	}
	return rc;
}
