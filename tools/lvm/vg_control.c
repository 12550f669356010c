/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "vg_control.h"

#include <ringfence/error.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <syslog.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"

#define RUN(...) run_command((const char *const[]){__VA_ARGS__, NULL})
/* A hung lvmlockd or kill command must not block the monitor permanently. */
#define RUN_WITH_TIMEOUT(...) RUN("timeout", "-s", "KILL", "60", __VA_ARGS__)

static bool run_command(const char *const *argv)
{
	pid_t pid;
	int status,
		error = posix_spawnp(&pid, argv[0], NULL, NULL, (char *const *)argv, environ);

	if (error) {
		syslog(LOG_ERR, "Failed to run %s: %s.", argv[0], rf_error_text(error));
		return false;
	}
	return waitpid(pid, &status, 0) == pid && status == 0;
}

bool lvm_vg_start(const char *name)
{
	return RUN_WITH_TIMEOUT("lvm", "vgchange", "-qq", "--lockstart", name);
}

bool lvm_vg_stop(const struct lvm_vg *vg)
{
	/* A VG that is not started rejects the deactivation, but can still be stopped. */
	RUN_WITH_TIMEOUT("lvm", "vgchange", "-an", vg->name);
	return RUN_WITH_TIMEOUT("lvm", "vgchange", "--lockstop", vg->name);
}

/*
 * Removes a device. If it is open, the kernel marks it for removal, which keeps this host out
 * of the pool until it is closed (rule PR_POOL_USERS). Its table is then replaced with the
 * error target, which waits for the writes in flight.
 */
static bool disconnect_device(const struct lvm_device *device, bool can_write)
{
	const char *name = device->name;

	if (!RUN("dmsetup", "remove", "--deferred", name))
		return false;
	if (!rf_dm_query_deferred_removal(name))
		return true;
	syslog(LOG_WARNING,
	       "/dev/mapper/%s: The LV is still open, so this host cannot rejoin the pool. "
	       "Unmount it, or stop the program that uses it.",
	       name);
	return can_write ? RUN("dmsetup", "wipe_table", "--force", name)
			 : RUN("dmsetup", "wipe_table", "--force", "--noflush", "--nolockfs",
			       name);
}

/* Disconnects all LVs except lvmlock. Each pass handles the top layer of the remaining ones. */
static bool disconnect_lvs(const struct lvm_vg *vg, bool can_write)
{
	struct lvm_device *devices;
	int before, count = lvm_device_list(&devices);

	do {
		before = count;
		for (int i = count - 1; i >= 0; i--) {
			const struct lvm_device *device = &devices[i];

			if (!lvm_ids_are_equal(&device->vg, &vg->lock_lv.vg) ||
			    lvm_ids_are_equal(&device->lv, &vg->lock_lv.lv) ||
			    (!lvm_device_is_lower_layer(device) &&
			     disconnect_device(device, can_write)))
				devices[i] = devices[--count];
		}
	} while (count < before);
	free(devices);
	return count == 0;
}

bool lvm_vg_force_stop(const struct lvm_vg *vg, bool can_write)
{
	/*
	 * If lvmlockctl_kill_command succeeds, `lvmlockctl --kill` also drops the locks (LVM,
	 * daemons/lvmlockd/lvmlockctl.c). A host that is not fenced must stop writing first.
	 */
	if (can_write && !disconnect_lvs(vg, can_write))
		return false;
	/* lvmlockctl fails if lvmlockd is not running or has not started the VG. */
	RUN_WITH_TIMEOUT("lvmlockctl", "--kill", vg->name);
	if (!disconnect_lvs(vg, can_write))
		return false;
	RUN_WITH_TIMEOUT("lvmlockctl", "--drop", vg->name);
	/*
	 * A command that already had its lock may have activated an LV meanwhile. The lvmlock
	 * LV is removed last, and that succeeds only if the lockspace has been dropped.
	 */
	return disconnect_lvs(vg, can_write) &&
	       (!*vg->lock_lv.name || RUN("dmsetup", "remove", "--retry", vg->lock_lv.name));
}
