/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares how a restarted daemon continues from the saved state (checkpoint) of the previous
 * daemon without joining again.
 */
#ifndef RF_DAEMON_CORE_RESUME_H
#define RF_DAEMON_CORE_RESUME_H

#include "core.h"

struct disk_request;

struct resume {
	/*
	 * Bitmaps of the disks on which the previous daemon had a write in flight: of its slot,
	 * of a lock record, and of any other record.
	 */
	uint8_t slot_disks, lock_disks, other_disks;
	uint8_t stored_disks; /* Bitmap of the disks that have that daemon's last slot record.
			       */
	/* Time until which those writes may complete; UINT64_MAX = the kernel still has them.
	 */
	uint64_t pending_until_ns;
};

void rf_resume_begin(struct rf_core *c);
void rf_resume_check_slot(struct rf_core *c, uint32_t disk, const uint8_t *record);
void rf_resume_on_old_io_done(struct rf_core *c);
void rf_resume_advance(struct rf_core *c);
/*
 * Return a bitmap of the disks that must not be written yet, because a write of the previous
 * daemon may be in flight there. The second function covers the writes of lock records, which
 * delay only other lock writes.
 */
uint8_t rf_resume_pending_disks(const struct rf_core *c);
uint8_t rf_resume_lock_disks(const struct rf_core *c);
bool rf_resume_blocks_io(const struct rf_core *c, uint32_t disk, const struct disk_request *io);

#endif
