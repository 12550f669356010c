/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the parts of the address step that the other steps use. */
#ifndef RF_DAEMON_SERVICE_STEPS_ADDRESSES_H
#define RF_DAEMON_SERVICE_STEPS_ADDRESSES_H

#include "support.h"

/* Records the addresses that the scripts of release 0.4.0 have added, and starts their keeper.
 */
void step_addresses_adopt(const struct rf_service *s);
enum rf_step_result step_addresses_rehearse(const struct rf_service *s,
					    char text[RF_STEP_TEXT_BYTES]);

#endif
