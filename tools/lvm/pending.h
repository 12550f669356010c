/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists the VGs that the monitor must start. Each has an empty file named POOL@VG. */
#ifndef RF_TOOLS_LVM_PENDING_H
#define RF_TOOLS_LVM_PENDING_H

#include <stdbool.h>

#define LVM_PENDING_DIRECTORY "/run/ringfence-lvm"

/* Returns false after logging an error. */
bool lvm_pending_add(const char *pool, const char *vg);
bool lvm_pending_contains(const char *pool, const char *vg);

#endif
