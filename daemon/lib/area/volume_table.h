/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the volume descriptors of an open quorum area. */
#ifndef RF_DAEMON_LIB_AREA_VOLUME_TABLE_H
#define RF_DAEMON_LIB_AREA_VOLUME_TABLE_H

#include "area.h"

/*
 * Read the newest copy of a volume's descriptor. The copies differ if a disk has missed
 * `ringfence repair --accept-identity`. Return false, and leave `desc` unchanged, if no disk
 * has a valid copy.
 */
bool rf_volume_table_get(const struct rf_area *area, uint32_t number,
			 struct rf_volume_desc *desc);

/* Return true if `name` is the name of the volume, or its name before it was renamed. */
bool rf_volume_has_name(const struct rf_volume_desc *desc, const char *name);

/* Caches the descriptors, so that several lookups read each only once. Zero it before use. */
struct rf_volume_table {
	/* A descriptor that has not been read successfully has an empty name. */
	struct rf_volume_desc desc[RF_VOLUMES_MAX];
};

/* Return the descriptor of a volume, or NULL if no disk has a valid copy. */
const struct rf_volume_desc *rf_volume_table_load(struct rf_volume_table *table,
						  const struct rf_area *area, uint32_t number);

/*
 * Find a volume by its name, and store its number. Return 0, or -ESRCH if the area has no such
 * volume. Return -ENODATA if an unreadable descriptor may have that name. *number is then the
 * number of the first such descriptor.
 */
int rf_volume_table_find(struct rf_volume_table *table, const struct rf_area *area,
			 const char *name, uint32_t *number);

#endif
