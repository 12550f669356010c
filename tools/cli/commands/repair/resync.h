/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Selects the records to copy to a replacement quorum disk. The code does no I/O, so that the
 * simulator can run it.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_REPAIR_RESYNC_H
#define RF_TOOLS_CLI_COMMANDS_REPAIR_RESYNC_H

#include "daemon/lib/area/records.h"

/*
 * Chooses which copy of a record to write to the replacement quorum disk. Returns NULL if none
 * may be written. `copy` has one entry per remaining disk, and an entry is NULL if that disk's
 * copy is unreadable. `is_writer_alive` is true if the node that owns the record is running.
 */
const void *resync_choose_copy(const struct rf_super *s, const struct record *r,
			       const void *const copy[], unsigned copies, bool is_writer_alive);
/*
 * Returns how long the replacement quorum disk must be idle before records are copied to it, in
 * milliseconds.
 */
uint64_t resync_idle_time_ms(const struct rf_timing *t);

#endif
