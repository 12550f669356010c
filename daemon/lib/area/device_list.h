/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The identity of a volume's list of devices, which the hosts compare (rule SAME_POINT). */
#ifndef RF_AREA_DEVICE_LIST_H
#define RF_AREA_DEVICE_LIST_H

#include "daemon/lib/format/codec.h"

/* Add a device by its result of rf_device_id(). One without a global name is only counted. */
void rf_device_list_add(struct rf_fence_identity *list, const char *id);
/* Add the device at `path`. Reads sysfs, so it may block. */
void rf_device_list_add_path(struct rf_fence_identity *list, const char *path);

#endif
