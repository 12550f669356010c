/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ringfence-lvm stops the shared VGs of a pool while this host has no lease, and starts them
 * again afterwards. The host cannot rejoin while an LV is mapped onto a LUN of the pool.
 *
 * Safety does not depend on this program, because the array rejects an evicted host's writes.
 * It polls the state instead of running as a hook, because some cases have no event: the daemon
 * lost its state in a crash, or an LVM command activated the lvmlock LV without a lease.
 */
#include <endian.h>
#include <err.h>
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <ringfence/control.h>
#include <ringfence/error.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/process.h"
#include "daemon/lib/sys/program.h"
#include "lockspace.h"

#define RETRY_MAX_S 300u
/* After a power loss, a host whose multipath devices queue I/O needs about 160 s to join. */
#define LEASE_WAIT_S 300
#define STOP_ATTEMPTS 5
/* The global lock is in this slot of the lvmlock LV (GL_LOCK_BEGIN in lvm2). */
#define GLOBAL_LOCK_SLOT 65ull

struct lvm_vg {
	char name[LVM_NAME_BYTES];
	struct lvm_device lock_lv; /* If the LV is not active, only the member `vg` is set. */
	bool has_active_lvs;       /* An LV other than lvmlock is active. */
};

struct watch {
	struct watch *next;
	char pool[64];
	/*
	 * Reports the end of the lease even if no daemon responds, as after a failed restart.
	 * NULL = the lease has not been seen active since it last ended.
	 */
	struct ringfence_pool *session;
	struct ringfence_pool *contact; /* This session also ends at the isolation timeout. */
	bool is_isolated;               /* The users must stop, and the lease must end. */
	unsigned backoff_s,
		wait_s; /* Total and remaining delay until a failed start is retried. */
};

typedef bool vg_action(const char *pool, const struct lvm_vg *vg);

/*
 * Starts and stops a shared VG with the commands of LVM. Each function returns true on success.
 */

/* Any command can hang on dead storage, so each has a time limit. */
#define RUN_WITHIN(seconds, ...) run_command(seconds, (const char *const[]){__VA_ARGS__, NULL})
#define RUN(...) RUN_WITHIN(60, __VA_ARGS__)

static bool run_command(unsigned seconds, const char *const *argv)
{
	const int status = rf_program_run_within(argv, seconds * 1000);

	if (status < 0)
		return report_error(false, "Failed to run %s: %s.", argv[0],
				    rf_error_text(-status));
	return !status;
}

/*
 * Removes a device. If it is open, the kernel marks it for removal, which keeps this host out
 * of the pool until it is closed (rule PR_DRAIN). Its table is then replaced with the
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
			 : RUN_WITHIN(5, "dmsetup", "wipe_table", "--force", "--noflush",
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

/*
 * Runs LVM's kill command, disconnects all LVs from the storage even if they are open, and
 * drops the lockspace. Cached data is written first if `can_write` is set. The call can be
 * repeated.
 */
static bool force_stop_vg(const struct lvm_vg *vg, bool can_write)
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

/* ---- Monitor ---- */

/*
 * Calls `action` for each VG whose lvmlock LV is active, or that was stopped with active LVs.
 * Returns the number of failed calls, or a negative errno if the LVs cannot be listed.
 */
static int for_each_vg(const struct ringfence_pool_info *pool, vg_action *action)
{
	struct lvm_device *devices;
	int failures = 0, count = lvm_device_list(&devices);

	while (count > 0) {
		struct lvm_vg vg = {.lock_lv.vg = devices[0].vg};
		bool is_in_pool = false;
		char mark[PATH_MAX];

		for (int i = count - 1; i >= 0; i--) {
			if (!lvm_ids_are_equal(&devices[i].vg, &vg.lock_lv.vg))
				continue;
			if (lvm_device_is_lock_lv(&devices[i], vg.name))
				vg.lock_lv = devices[i];
			else
				vg.has_active_lvs = true;
			is_in_pool = is_in_pool || lvm_device_is_in_pool(&devices[i], pool);
			devices[i] = devices[--count];
		}
		snprintf(mark, sizeof(mark), LVM_PENDING_DIRECTORY "/%s@%s", pool->name,
			 vg.name);
		if (is_in_pool && (*vg.lock_lv.name || !access(mark, F_OK)))
			failures += !action(pool->name, &vg);
	}
	free(devices);
	return count ?: failures;
}

/*
 * Counts the inactive leases of pool `name`, or of all pools for NULL. Returns -1 if unknown.
 */
static int count_inactive_leases(const char *name)
{
	struct ringfence_pool_info *pools;
	int inactive = 0, count = ringfence_pool_list(NULL, &pools, NULL);

	for (int i = 0; i < count; i++)
		inactive += !pools[i].epoch && (!name || !strcmp(name, pools[i].name));
	ringfence_pool_list_free(pools, count);
	return count < 0 ? -1 : inactive;
}

/* The monitor restarts with lvmlockd, which has then forgotten the started VGs. */
static bool mark_pending(const char *pool, const struct lvm_vg *vg)
{
	return lvm_pending_add(pool, vg->name);
}

static bool start_pending_vgs(const char *pool)
{
	char pattern[PATH_MAX];
	bool is_done = true;
	glob_t marks;

	snprintf(pattern, sizeof(pattern), LVM_PENDING_DIRECTORY "/%s@*", pool);
	if (glob(pattern, 0, NULL, &marks))
		return true;
	for (size_t i = 0; i < marks.gl_pathc; i++) {
		const char *mark = marks.gl_pathv[i], *vg = strrchr(mark, '@') + 1;

		if (RUN("lvm", "vgchange", "-qq", "--lockstart", vg)) {
			syslog(LOG_NOTICE,
			       "VG %s: The lockspace is started, and LVs can be activated.",
			       vg);
			unlink(mark);
		} else {
			syslog(LOG_ERR,
			       "VG %s: Failed to start the lockspace. Retrying later. If the "
			       "VG no longer exists, remove %s.",
			       vg, mark);
			is_done = false;
		}
	}
	globfree(&marks);
	return is_done;
}

static bool stop_after_loss(const char *pool, const struct lvm_vg *vg)
{
	syslog(LOG_WARNING,
	       "VG %s: This host has no lease in pool %s, so it holds no locks. Deactivating "
	       "all LVs. Programs that use them will get I/O errors.",
	       vg->name, pool);
	lvm_pending_add(pool, vg->name);
	if (force_stop_vg(vg, false))
		return true;
	syslog(LOG_ERR,
	       "VG %s: Failed to deactivate all LVs, so this host cannot rejoin pool %s yet. "
	       "Retrying. Run `dmsetup ls --tree` to see the remaining devices.",
	       vg->name, pool);
	return false;
}

/* The host may have joined the pool and started the VG since the previous query. */
static bool stop_unless_joined(const char *pool, const struct lvm_vg *vg)
{
	return count_inactive_leases(pool) <= 0 || stop_after_loss(pool, vg);
}

static bool stop_for_shutdown(const char *pool, const struct lvm_vg *vg)
{
	for (int i = 0; i < STOP_ATTEMPTS; i++) {
		/* Unmounts and deactivates the LVs, and stops the lockspace. Fails if an LV
		 * stays open. */
		RUN("sh", "-c", "umount --quiet --all-targets --recursive /dev/$0/*", vg->name);
		/* A VG that is not started rejects the deactivation, but can still be stopped.
		 */
		RUN("lvm", "vgchange", "-an", vg->name);
		if (RUN("lvm", "vgchange", "--lockstop", vg->name))
			return true;
		sleep(2);
	}
	syslog(LOG_WARNING,
	       "VG %s: LVs are still in use while this host leaves pool %s. Deactivating them "
	       "by force. Check for users that systemd does not stop at shutdown.",
	       vg->name, pool);
	return force_stop_vg(vg, true);
}

static bool stop_all_vgs(void)
{
	struct ringfence_pool_info *pools;
	int failures = 0, count = ringfence_pool_list(NULL, &pools, NULL);

	for (int i = 0; i < count; i++)
		failures += for_each_vg(&pools[i], stop_for_shutdown) != 0;
	ringfence_pool_list_free(pools, count);
	return count >= 0 && !failures;
}

/* Returns the watch of a pool, which is created on first use. */
static struct watch *get_watch(const char *pool)
{
	static struct watch *watches;
	struct watch *watch;

	for (watch = watches; watch; watch = watch->next)
		if (!strcmp(watch->pool, pool))
			return watch;
	watch = calloc(1, sizeof(*watch));
	if (!watch)
		err(EX_OSERR, "Failed to allocate memory");
	snprintf(watch->pool, sizeof(watch->pool), "%s", pool);
	watch->next = watches;
	watches = watch;
	return watch;
}

static void locate_lock_lv(const char *name, struct sl_location *at)
{
	*at = (struct sl_location){0};
	snprintf(at->path, sizeof(at->path), "/dev/mapper/%s", name);
}

/*
 * Returns true if the array accepts a write of this host in time, which proves that the host is
 * not evicted. A child process writes, because the write can block forever.
 */
static bool can_write_within(unsigned seconds, const struct lvm_device *lock_lv)
{
	/* A blocked child must not keep the sessions of the monitor open. */
	const pid_t pid = rf_fork(&(struct rf_child){
		.fds = RF_FDS(RF_INHERIT, RF_INHERIT, RF_INHERIT), .closes_other_fds = true});
	struct sl_location at;

	if (pid)
		return pid > 0 && !rf_program_wait_within(pid, seconds * 1000);
	locate_lock_lv(lock_lv->name, &at);
	_exit(lvm_record_test_write(&at) ? EX_IOERR : EX_OK);
}

/*
 * Returns false if the LVs must stop after the isolation timeout. Without a daemon, the timeout
 * is no evidence of an outage, so the write gets enough time for a path failover.
 */
static bool may_keep_running(const char *pool, const struct lvm_vg *vg)
{
	if (!vg->has_active_lvs || !*vg->lock_lv.name ||
	    can_write_within(count_inactive_leases(pool) < 0 ? 180 : 3, &vg->lock_lv))
		return true;
	syslog(LOG_ERR,
	       "VG %s: This host is isolated and cannot write, so it may have been evicted. "
	       "Giving up its lease. Check its storage paths and ringfenced.",
	       vg->name);
	return false;
}

/* Applies rule LOCK_ISOLATION. While no daemon answers, each call tests the storage. */
static bool check_isolation(struct watch *watch, const struct ringfence_pool_info *pool)
{
	struct ringfence_pool *next;

	if (watch->is_isolated ||
	    (watch->contact && ringfence_pool_check(watch->contact, NULL)))
		return watch->is_isolated;
	watch->is_isolated = watch->contact && for_each_vg(pool, may_keep_running) > 0;
	if (!watch->is_isolated && !ringfence_pool_open(&next, pool->name, NULL, 0, NULL)) {
		ringfence_pool_close(watch->contact);
		watch->contact = next;
		ringfence_pool_set_isolation_timeout(next, 0);
	}
	return watch->is_isolated;
}

/* Returns true if the daemon has ended the session, but keeps the lease until the LVs stop. */
static bool is_leaving_in_order(const struct watch *watch)
{
	struct ringfence_pool_info *pools;
	const int count = ringfence_pool_list(NULL, &pools, NULL);
	bool is_active = false;

	for (int i = 0; i < count; i++)
		is_active |= !strcmp(pools[i].name, watch->pool) &&
			     pools[i].epoch == ringfence_pool_epoch(watch->session);
	ringfence_pool_list_free(pools, count);
	return is_active && !watch->is_isolated;
}

static bool stop_before_leaving(const char *pool, const struct lvm_vg *vg)
{
	lvm_pending_add(pool, vg->name);
	return stop_for_shutdown(pool, vg);
}

/* Runs once a second. If the daemon did not respond, `pool` is its last report. */
static void check_pool(const struct ringfence_pool_info *pool, bool is_current)
{
	struct watch *watch = get_watch(pool->name);

	if (watch->session && !ringfence_pool_check(watch->session, NULL)) {
		if (is_leaving_in_order(watch) && for_each_vg(pool, stop_before_leaving))
			return;
		if (count_inactive_leases(pool->name) && for_each_vg(pool, stop_after_loss))
			return;
		ringfence_pool_close(watch->session);
		ringfence_pool_close(watch->contact);
		watch->session = watch->contact = NULL;
		watch->is_isolated = false;
	} else if (watch->session && check_isolation(watch, pool)) {
		/* The end of the lease fences queued writes and frees all locks. */
		if (is_current)
			RUN("ringfence", "resign", "--timeout=0", pool->name);
		for_each_vg(pool, stop_after_loss);
	} else if (!is_current) {
		return; /* The locks remain valid while the daemon restarts. */
	} else if (!pool->epoch) {
		for_each_vg(pool, stop_unless_joined);
	} else if (!watch->session) {
		ringfence_pool_open(&watch->session, pool->name, NULL, 0, NULL);
		watch->wait_s = watch->backoff_s = 0;
		for_each_vg(pool, mark_pending);
	} else if (watch->wait_s) {
		watch->wait_s--;
	} else if (!start_pending_vgs(pool->name)) {
		watch->wait_s = watch->backoff_s = MIN(2 * watch->backoff_s + 1, RETRY_MAX_S);
	}
}

[[noreturn]] static void monitor_pools(void)
{
	struct ringfence_pool_info *pools = NULL;

	for (int count = 0;; sleep(1)) {
		struct ringfence_pool_info *listed;
		int rc = ringfence_pool_list(NULL, &listed, NULL);

		/* Collect the children that have exceeded their time limit. */
		while (waitpid(-1, NULL, WNOHANG) > 0)
			;
		if (rc >= 0) {
			ringfence_pool_list_free(pools, count);
			pools = listed;
			count = rc;
		}
		for (int i = 0; i < count; i++)
			if (pools[i].is_enforced)
				check_pool(&pools[i], rc >= 0);
	}
}

static int wait_for_leases(void)
{
	for (int i = 0; i < LEASE_WAIT_S; i++) {
		if (!count_inactive_leases(NULL))
			return EX_OK;
		sleep(1);
	}
	syslog(LOG_ERR, "Timed out while waiting for this host to join its pools. Run "
			"`ringfence status` to find the cause.");
	return EX_TEMPFAIL;
}

/*
 * Reads the records of an lvmlock LV, because lvmlockd misses changes by other hosts. Returns
 * the exit status: the VG has the global lock, has it disabled, or is unreadable.
 */
static int query_global_lock(const char *lock_lv)
{
	struct lvm_record record;
	struct sl_location at;

	locate_lock_lv(lock_lv, &at);
	if (lvm_record_read(&at, LVM_RECORD_LOCKSPACE, &record))
		return RF_EXIT_CANNOT_TELL;
	/* The flags 0x10 to 0x80 select slots of 1 to 8 MiB. */
	at.offset = GLOBAL_LOCK_SLOT * ((le32toh(record.geometry) & 0xf0) >> 4) << 20;
	if (lvm_record_read(&at, LVM_RECORD_RESOURCE, &record))
		return RF_EXIT_CANNOT_TELL;
	if (!strncmp(record.name, "GLLK", sizeof(record.name)))
		return RF_EXIT_YES;
	return strncmp(record.name, "_GLLK_disabled", sizeof(record.name)) ? RF_EXIT_CANNOT_TELL
									   : RF_EXIT_NO;
}

int main(int argc, char **argv)
{
	const char *command = argc == 2 ? argv[1] : "";

	openlog("ringfence-lvm", isatty(STDERR_FILENO) ? LOG_PERROR : 0, LOG_DAEMON);
	if (!strcmp(command, "monitor"))
		monitor_pools();
	if (!strcmp(command, "wait"))
		return wait_for_leases();
	if (!strcmp(command, "stop"))
		return stop_all_vgs() ? EX_OK : EX_UNAVAILABLE;
	if (argc == 3 && !strcmp(argv[1], "global-lock"))
		return query_global_lock(argv[2]);
	fputs("Usage: ringfence-lvm monitor|wait|stop|global-lock LV\n"
	      "systemd runs this program. See ringfence-pools(7).\n",
	      stderr);
	return EX_USAGE;
}
