/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a new quorum disk gets of the others. Pure: the simulator runs the same code. */
#ifndef RF_TOOLS_CLI_REPAIR_RESYNC_H
#define RF_TOOLS_CLI_REPAIR_RESYNC_H

#include "daemon/lib/area/records.h"

/*
 * The copy of a record to put on the new disk, or NULL: it stays unreadable there. copy: those
 * of the other disks, NULL where it cannot be read (a state: or its payload). lives: the node
 * that writes this record runs.
 */
const void *resync_choose_copy(const struct rf_super *s, const struct record *r,
			       const void *const copy[], unsigned copies, bool is_writer_alive);
/* How long nobody may have used the disk that is filled. */
uint64_t resync_idle_time_ms(const struct rf_timing *t);

#endif
