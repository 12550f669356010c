/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares how a restarted daemon continues from the saved state (checkpoint) of the previous
 * daemon without joining again.
 */
#ifndef RF_DAEMON_CORE_RESUME_H
#define RF_DAEMON_CORE_RESUME_H

#include "core.h"

struct resume {
	/* Bitmap of the disks on which a write of the previous daemon may still complete. */
	uint8_t pending_disks;
	uint64_t pending_until_ns;
};

void rf_resume_begin(struct rf_core *c);
void rf_resume_check_slot(struct rf_core *c, const uint8_t *record);
void rf_resume_advance(struct rf_core *c);
/*
 * Return a bitmap of the disks that must not be used yet, because a write of the previous
 * daemon may be in flight there.
 */
uint8_t rf_resume_pending_disks(const struct rf_core *c);

#endif
