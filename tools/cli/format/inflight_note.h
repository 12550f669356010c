/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For who chooses a grace: how long Linux may hold a write on these devices. */
#ifndef RF_TOOLS_SETUP_FLIGHT_NOTE_H
#define RF_TOOLS_SETUP_FLIGHT_NOTE_H

#include "tools/cli/disk/disk.h"

/* Notes the grace that a gate would need here, if that is longer than grace_ms. */
void flight_note(const struct disk *disk, unsigned disks, uint32_t grace_ms);

#endif
