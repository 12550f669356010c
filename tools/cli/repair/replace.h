/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `ringfence repair --replace`: a blank device becomes the quorum disk that is missing. */
#ifndef RF_TOOLS_REPAIR_REPLACE_H
#define RF_TOOLS_REPAIR_REPLACE_H

#include "tools/cli/disk/disk.h"

/* set: the disks that are left, a majority. Exit code; says why. */
int replace_disk(const struct disk_set *set, const char *path, bool dry_run);

#endif
