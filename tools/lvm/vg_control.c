/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "vg_control.h"

#include <errno.h>
#include <ringfence/error.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "report.h"

/*
 * Any command can hang on dead storage. timeout(1) sends SIGKILL to its whole process group,
 * including itself, so it does not wait for a command in an uninterruptible sleep.
 */
#define RUN_WITHIN(...) \
	run_command((const char *const[]){"timeout", "-sKILL", __VA_ARGS__, NULL})
#define RUN(...) RUN_WITHIN("60s", __VA_ARGS__)

static bool run_command(const char *const *argv)
{
	pid_t pid;
	int status,
		error = posix_spawnp(&pid, argv[0], NULL, NULL, (char *const *)argv, environ);

	if (error)
		return report_error(false, "Failed to run %s: %s.", argv[0],
				    rf_error_text(error));
	return waitpid(pid, &status, 0) == pid && status == 0;
}

bool lvm_vg_start(const char *name)
{
	return RUN("lvm", "vgchange", "-qq", "--lockstart", name);
}

bool lvm_vg_stop(const struct lvm_vg *vg)
{
	RUN("sh", "-c", "umount --quiet --all-targets --recursive /dev/$0/*", vg->name);
	/* A VG that is not started rejects the deactivation, but can still be stopped. */
	RUN("lvm", "vgchange", "-an", vg->name);
	return RUN("lvm", "vgchange", "--lockstop", vg->name);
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
			 : RUN_WITHIN("5s", "dmsetup", "wipe_table", "--force", "--noflush",
				      "--nolockfs", name);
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
	 * `lvmlockctl --kill` would first wait for lvmlockd, which can hang on the storage, and
	 * would drop the locks while writes are in flight (do_kill() in LVM's lvmlockctl.c).
	 */
	RUN("sh", "-fc",
	    "command=$(lvm lvmconfig --typeconfig full global/lvmlockctl_kill_command | cut -d "
	    "'\"' -f 2); [ -z \"$command\" ] || exec $command $0",
	    vg->name);
	if (!disconnect_lvs(vg, can_write))
		return false;
	/* lvmlockctl fails if lvmlockd is not running or has not started the VG. */
	RUN("lvmlockctl", "--drop", vg->name);
	/*
	 * A command that already had its lock may have activated an LV meanwhile. The lvmlock
	 * LV is removed last, and that succeeds only if the lockspace has been dropped.
	 */
	return disconnect_lvs(vg, can_write) &&
	       (!*vg->lock_lv.name || RUN("dmsetup", "remove", "--retry", vg->lock_lv.name));
}

/* The block after the lockspace record is always zero (see LOCKSPACE_BYTES). */
bool lvm_vg_test_write(const struct lvm_vg *vg, const char *timeout)
{
	return RUN_WITHIN(timeout, "sh", "-c",
			  "exec dd if=/dev/zero of=/dev/mapper/$0 bs=4096 seek=1 count=1 "
			  "oflag=direct conv=nocreat status=none",
			  vg->lock_lv.name);
}

bool lvm_pool_resign(const char *pool)
{
	return RUN("ringfence", "resign", "--timeout=0", pool);
}

bool lvm_pending_add(const char *pool, const char *vg)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), LVM_PENDING_DIRECTORY "/%s@%s", pool, vg);
	if ((!mkdir(LVM_PENDING_DIRECTORY, 0700) || errno == EEXIST) &&
	    (!mknod(path, S_IFREG | 0600, 0) || errno == EEXIST))
		return true;
	return report_error(false,
			    "Failed to create %s: %s. Run `vgchange --lockstart %s` when this "
			    "host has joined the pool.",
			    path, rf_error_text(errno), vg);
}

bool lvm_pending_contains(const char *pool, const char *vg)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), LVM_PENDING_DIRECTORY "/%s@%s", pool, vg);
	return !access(path, F_OK);
}
