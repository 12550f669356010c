/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Identifies and checks the filesystem on a device. It never creates one or forces a repair. */
#ifndef RF_DAEMON_SERVICE_STEPS_CONTENT_H
#define RF_DAEMON_SERVICE_STEPS_CONTENT_H

#include "support.h"

struct step_content {
	char type[16];
	bool needs_check; /* `e2fsck -p` would do more than to report a clean filesystem. */
};

/* Fails unless the device has a filesystem that this host could mount. */
enum rf_step_result step_content_probe(const char *device, struct step_content *c,
				       char text[RF_STEP_TEXT_BYTES]);
/* Fails if another program has claimed the device, and runs any check that is due. */
enum rf_step_result step_content_check(const char *device, const struct step_content *c,
				       char text[RF_STEP_TEXT_BYTES]);

#endif
