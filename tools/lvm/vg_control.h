/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts and stops a shared VG with the commands of LVM. Each function returns true on success.
 */
#ifndef RF_TOOLS_LVM_VG_CONTROL_H
#define RF_TOOLS_LVM_VG_CONTROL_H

#include "devices.h"

struct lvm_vg {
	char name[LVM_NAME_BYTES];
	struct lvm_device lock_lv; /* If the LV is not active, only the member `vg` is set. */
};

bool lvm_vg_start(const char *name);
/* Deactivates the LVs and stops the lockspace. Fails if an LV is open. */
bool lvm_vg_stop(const struct lvm_vg *vg);
/*
 * Runs LVM's kill path, disconnects all LVs from the storage even if they are open, and drops
 * the lockspace. Cached data is written first if `can_write` is set. The call can be repeated.
 */
bool lvm_vg_force_stop(const struct lvm_vg *vg, bool can_write);

#endif
