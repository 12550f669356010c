/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The devices that the data of a volume lie on. */
#ifndef RF_AREA_DEVICES_H
#define RF_AREA_DEVICES_H

#include "daemon/lib/config/config.h"

/*
 * Are all there, is the first the one that the volume was made on, and is none of the others a
 * device before it or a quorum disk under another name? 0, or -errno and one line;
 * -EMEDIUMTYPE: one is not what it should be.
 */
int rf_area_volume_devices(const struct rf_config *c, const struct rf_config_volume *v,
			   const struct rf_volume_desc *desc, char *err, size_t err_bytes);

/* The volume that reserves this device, which only its leader can write then; or NULL. */
const char *rf_area_reserved(const struct rf_config *c, int fd);

#endif
