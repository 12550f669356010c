/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Continuation of an incarnation from its checkpoint. */
#ifndef RF_DAEMON_CORE_RESUME_H
#define RF_DAEMON_CORE_RESUME_H

#include "core.h"

struct resume {
	uint8_t pending_disks; /* disks on which a write of the old process may still complete
				*/
	uint64_t pending_until_ns;
};

void rf_resume_begin(struct rf_core *c);
void rf_resume_check_slot(struct rf_core *c, const uint8_t *record);
void rf_resume_advance(struct rf_core *c);
/* Return the disks that must not be used yet. */
uint8_t rf_resume_pending_disks(const struct rf_core *c);

#endif
