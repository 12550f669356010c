/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Selects the records to copy to a replacement quorum disk. The code does no I/O, so that the
 * simulator can run it.
 */
#ifndef RF_TOOLS_CLI_REPAIR_RESYNC_H
#define RF_TOOLS_CLI_REPAIR_RESYNC_H

#include "daemon/lib/area/records.h"

/*
 * Returns the copy of a record to write to the new disk, or NULL if the record must stay
 * invalid there. `copy` has one entry per remaining disk, which is NULL if the record or its
 * state payload is unreadable. `is_writer_alive` is true if the node that writes the record is
 * running.
 */
const void *resync_choose_copy(const struct rf_super *s, const struct record *r,
			       const void *const copy[], unsigned copies, bool is_writer_alive);
/*
 * Returns the time in milliseconds for which no node may have used the replacement disk before
 * the copy starts.
 */
uint64_t resync_idle_time_ms(const struct rf_timing *t);

#endif
