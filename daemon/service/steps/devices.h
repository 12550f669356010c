/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the parts of the device step that the other steps use. */
#ifndef RF_DAEMON_SERVICE_STEPS_DEVICES_H
#define RF_DAEMON_SERVICE_STEPS_DEVICES_H

#include "support.h"

/* Returns false unless the scripts of release 0.4.0 have opened the devices of a volume. */
bool step_devices_adopt(const char *volume);
void step_devices_prepare(const char *volume);
enum rf_step_result step_devices_rehearse(const char *volume, char text[RF_STEP_TEXT_BYTES]);

#endif
