/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Activates LVM volume groups on the devices of a volume. The underlying LUNs carry the same
 * labels, and a write to them would bypass the fence, so LVM is restricted to the fenced
 * devices.
 */
#ifndef RF_DAEMON_SERVICE_STEPS_VOLUME_GROUP_H
#define RF_DAEMON_SERVICE_STEPS_VOLUME_GROUP_H

#include "support.h"

enum rf_step_result step_group_check_host(char text[RF_STEP_TEXT_BYTES]);
enum rf_step_result step_group_activate(const char *volume, const char *group,
					char text[RF_STEP_TEXT_BYTES]);
/* Records a group that the scripts of release 0.4.0 have activated. Returns false if none. */
bool step_group_adopt(const char *volume, const char *group);

#endif
