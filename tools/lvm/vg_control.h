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
	bool has_active_lvs;       /* An LV other than lvmlock is active. */
};

bool lvm_vg_start(const char *name);
/* Unmounts and deactivates the LVs, and stops the lockspace. Fails if an LV stays open. */
bool lvm_vg_stop(const struct lvm_vg *vg);
/*
 * Runs LVM's kill command, disconnects all LVs from the storage even if they are open, and
 * drops the lockspace. Cached data is written first if `can_write` is set. The call can be
 * repeated.
 */
bool lvm_vg_force_stop(const struct lvm_vg *vg, bool can_write);
/* Tests whether the array accepts a write of this host, which proves that it is not evicted. */
bool lvm_vg_test_write(const struct lvm_vg *vg, const char *timeout);
bool lvm_pool_resign(const char *pool);

/* Each VG that the monitor must start has an empty file named POOL@VG in this directory. */
#define LVM_PENDING_DIRECTORY "/run/ringfence-lvm"
bool lvm_pending_add(const char *pool, const char *vg);
bool lvm_pending_contains(const char *pool, const char *vg);

#endif
