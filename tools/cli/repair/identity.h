/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `ringfence repair --accept-identity`: another device has taken the place of a quorum disk. */
#ifndef RF_TOOLS_REPAIR_IDENTITY_H
#define RF_TOOLS_REPAIR_IDENTITY_H

#include "tools/cli/disk/disk.h"

/* Writes who the devices are now where it stands who they were. Exit code; says what it did. */
int identity_accept(struct disk_set *set, bool dry_run);

#endif
