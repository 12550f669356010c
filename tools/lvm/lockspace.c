/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <errno.h>
#include <fcntl.h>
#include <ringfence/error.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/sysfs.h"
#include "lockspace.h"

#define LOCKSPACE_PREFIX "lvm_"
#define MEMBERSHIP "started"
#define SWEEP_INTERVAL_US 100000
/* Starting a VG can require the eviction of a host. */
#define START_TIMEOUT_MS 120000
/*
 * The daemon limits the duration of a request. A timeout here would leave its result unknown.
 */
#define NO_TIMEOUT (-1)

static pthread_mutex_t started_mutex = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD(lockspace_list, lvm_lockspace) started;

int lvm_list_pools(struct ringfence_pool_info **pools)
{
	struct ringfence_failure failure;
	int count = ringfence_pool_list(NULL, pools, &failure);

	return count < 0 ? report_error(count, "Failed to list the pools: %s", failure.text)
			 : count;
}

int lvm_binding_find(const char *path, struct lvm_binding *binding)
{
	struct ringfence_pool_info *pools;
	struct lvm_device device;
	int rc = 0, count, i = 0;

	if (!lvm_device_find(path, &device))
		return report_error(-ENODEV, "%s: The device is not an active LV.", path);
	count = lvm_list_pools(&pools);
	if (count < 0)
		return count;
	while (i < count && !lvm_device_is_in_pool(&device, &pools[i]))
		i++;
	if (i == count) {
		rc = report_error(-EXDEV,
				  "%s: The VG is not on the LUNs of a pool, so it cannot be "
				  "fenced. Use whole LUNs as PVs, and list them in one [pool] "
				  "section of ringfence.conf.",
				  path);
	} else if (!pools[i].is_enforced) {
		rc = report_error(
			-ENOTSUP,
			"%s: Pool %s has `fence = %s`, which cannot stop the writes of a "
			"failed host. Set `fence = reservation` on all hosts.",
			path, pools[i].name, pools[i].fence);
	} else if (!pools[i].epoch) {
		rc = report_error(-ESTALE,
				  "%s: This host has no active lease in pool %s. Run "
				  "`ringfence status` to find the cause.",
				  path, pools[i].name);
	} else {
		memcpy(binding->pool, pools[i].name, sizeof(binding->pool));
		memcpy(binding->pool_uuid, pools[i].uuid, sizeof(binding->pool_uuid));
		binding->vg = device.vg;
		lvm_device_is_lock_lv(&device, binding->vg_name);
	}
	ringfence_pool_list_free(pools, count);
	return rc;
}

static int request_mode(struct lvm_lockspace *ls, const char *resource,
			enum ringfence_mode mode, unsigned flags)
{
	char name[RINGFENCE_LOCK_NAME_MAX + 1];
	int rc, timeout_ms = flags & RINGFENCE_LOCK_WAIT ? START_TIMEOUT_MS : NO_TIMEOUT;
	struct ringfence_failure failure;

	snprintf(name, sizeof(name), "%s%.*s", ls->prefix, SL_NAME_BYTES, resource);
	if (mode == RINGFENCE_UNLOCKED)
		rc = ringfence_unlock(ls->session, name, timeout_ms, &failure);
	else
		rc = ringfence_lock(ls->session, name, mode, flags | RINGFENCE_LOCK_PERSISTENT,
				    timeout_ms, &failure);
	/* The end of the host lease has already released every lock. */
	if (!rc || (rc == -ESTALE && mode == RINGFENCE_UNLOCKED))
		return 0;
	syslog(rc == -EAGAIN ? LOG_NOTICE : LOG_ERR, "ringfence: VG %s: %s", ls->vg_name,
	       failure.text);
	if (rc == -EAGAIN)
		ls->conflict = failure.holder;
	return rc == -EAGAIN ? rc : -EIO;
}

/*
 * Releases the inherited locks of deactivated LVs. The caller holds the mutex or is the only
 * thread.
 */
static void sweep_inherited(struct lvm_lockspace *ls)
{
	struct lvm_device *devices;
	int count = lvm_device_list(&devices);

	for (int i = ls->inherited_count - 1; count >= 0 && i >= 0; i--) {
		struct lvm_inherited_lock *lock = &ls->inherited[i];
		bool is_active = false; /* Any layer of the LV counts. */

		for (int k = 0; k < count && !is_active; k++)
			is_active = lvm_ids_are_equal(&devices[k].lv, &lock->lv) &&
				    lvm_ids_are_equal(&devices[k].vg, &ls->binding.vg);
		if (is_active)
			lock->was_active = true;
		else if ((lock->was_active || ls->is_stopping) && !lock->is_requested &&
			 !request_mode(ls, lock->resource, RINGFENCE_UNLOCKED, 0))
			*lock = ls->inherited[--ls->inherited_count];
	}
	free(devices);
}

/* Sweeps only after a uevent, so that the idle cost does not depend on the number of LVs. */
static void *run_sweeper(void *argument)
{
	struct lvm_lockspace *ls = argument;
	char seen[32] = "", current[32] = "";

	for (; ls->inherited_count && !ls->is_stopping; usleep(SWEEP_INTERVAL_US)) {
		if (rf_sysfs_read_line(current, sizeof(current), "/sys/kernel/uevent_seqnum") &&
		    !strcmp(current, seen))
			continue;
		memcpy(seen, current, sizeof(seen));
		pthread_mutex_lock(&ls->mutex);
		sweep_inherited(ls);
		pthread_mutex_unlock(&ls->mutex);
	}
	return NULL;
}

/*
 * Moves the orphans of the VG into the session. The VG lock and the global lock belonged to
 * commands that have lost their connection, so they are released, as in adopt_locks() of
 * lvmlockd.
 */
static int inherit_orphans(struct lvm_lockspace *ls)
{
	struct ringfence_holder *held;
	struct ringfence_failure failure;
	int rc, count = ringfence_pool_holders(NULL, ls->binding.pool, NULL,
					       RINGFENCE_HOLDERS_LOCAL, &held, &failure);

	if (count < 0)
		return report_error(count, "Failed to list the local locks: %s", failure.text);
	ls->inherited = calloc(count + 1, sizeof(*ls->inherited));
	rc = ls->inherited ? 0 : -ENOMEM;
	for (int i = 0; !rc && i < count; i++) {
		struct lvm_inherited_lock lock = {.mode = held[i].mode};

		if (!(held[i].flags & RINGFENCE_LOCK_ORPHAN) ||
		    strncmp(held[i].name, ls->prefix, strlen(ls->prefix)))
			continue;
		snprintf(lock.resource, sizeof(lock.resource), "%s",
			 strrchr(held[i].name, '/') + 1);
		rc = request_mode(ls, lock.resource, lock.mode, RINGFENCE_LOCK_ORPHAN);
		if (lvm_id_parse(lock.resource, &lock.lv))
			ls->inherited[ls->inherited_count++] = lock;
		else if (!rc && strcmp(lock.resource, MEMBERSHIP))
			rc = request_mode(ls, lock.resource, RINGFENCE_UNLOCKED, 0);
	}
	free(held);
	sweep_inherited(ls);
	return rc;
}

int lvm_lockspace_set_mode(struct lvm_lockspace *ls, const char *resource,
			   enum ringfence_mode mode)
{
	struct lvm_inherited_lock *lock = NULL;
	int rc = 0;

	pthread_mutex_lock(&ls->mutex);
	for (int i = 0; !lock && i < ls->inherited_count; i++)
		if (!strncmp(ls->inherited[i].resource, resource, SL_NAME_BYTES))
			lock = &ls->inherited[i];
	if (lock && mode == RINGFENCE_UNLOCKED) {
		/* A command such as lvextend must not leave the LV active without a lock. */
		request_mode(ls, resource, lock->mode, 0);
		lock->is_requested = false;
		lock->was_active = true;
		sweep_inherited(ls);
	} else {
		rc = request_mode(ls, resource, mode, 0);
		if (lock && !rc) {
			lock->is_requested = true;
			lock->mode = MIN(lock->mode, mode);
		}
	}
	pthread_mutex_unlock(&ls->mutex);
	return rc;
}

int lvm_lockspace_check_lv(struct lvm_lockspace *ls, const char *resource)
{
	struct ringfence_pool_info *pools;
	int count, rc = -ENODEV;
	struct lvm_id lv;

	if (!lvm_id_parse(resource, &lv) || lvm_pv_proof_is_current(&ls->proof))
		return 0;
	count = lvm_list_pools(&pools);
	if (count < 0)
		return count;
	for (int i = 0; i < count; i++)
		if (!strcmp(pools[i].name, ls->binding.pool))
			rc = lvm_pv_check(&pools[i], ls->vg_name, &ls->binding.vg, &ls->proof);
	ringfence_pool_list_free(pools, count);
	return rc;
}

bool lvm_lockspace_is_sole_member(struct lvm_lockspace *ls)
{
	return !request_mode(ls, MEMBERSHIP, RINGFENCE_EXCLUSIVE, 0) &&
	       !request_mode(ls, MEMBERSHIP, RINGFENCE_SHARED, 0);
}

static void free_lockspace(struct lvm_lockspace *ls)
{
	ringfence_pool_close(ls->session);
	if (ls->lock_lv >= 0)
		close(ls->lock_lv);
	free(ls->inherited);
	free(ls);
}

/* Opens the session. It is never reopened, so the lockspace cannot outlive the host's epoch. */
static int join_pool(struct lvm_lockspace *ls, const char *path)
{
	struct ringfence_failure failure;
	int rc;

	ls->lock_lv = open(path, O_RDONLY | O_CLOEXEC);
	if (ls->lock_lv < 0)
		return report_error(-EIO, "%s: Failed to open the LV: %s.", path,
				    rf_error_text(errno));
	rc = ringfence_pool_open(&ls->session, ls->binding.pool, NULL, 0, &failure);
	if (rc)
		return report_error(rc, "VG %s: Failed to start: %s", ls->vg_name,
				    failure.text);
	rc = inherit_orphans(ls)
		     ?: request_mode(ls, MEMBERSHIP, RINGFENCE_SHARED, RINGFENCE_LOCK_WAIT);
	return rc ? rc : -pthread_create(&ls->sweeper, NULL, run_sweeper, ls);
}

int lvm_lockspace_start(const struct sl_lockspace *space, const struct lvm_binding *binding)
{
	struct lvm_lockspace *ls = calloc(1, sizeof(*ls));
	int rc;

	if (!ls)
		return -ENOMEM;
	memcpy(ls->name, space->name, SL_NAME_BYTES);
	ls->vg_name = ls->name + strlen(LOCKSPACE_PREFIX);
	snprintf(ls->prefix, sizeof(ls->prefix), "lvm/%s/", ls->vg_name);
	ls->host_id = space->host_id;
	ls->binding = *binding;
	pthread_mutex_init(&ls->mutex, NULL);
	rc = join_pool(ls, space->location.path);
	if (rc) {
		free_lockspace(ls);
		return rc;
	}
	pthread_mutex_lock(&started_mutex);
	LIST_INSERT_HEAD(&started, ls, link);
	pthread_mutex_unlock(&started_mutex);
	return 0;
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

void lvm_lockspace_stop(struct lvm_lockspace *ls)
{
	ls->is_stopping = true;
	pthread_join(ls->sweeper, NULL);
	sweep_inherited(ls);
	/* During vgremove, release_rename() in lvm2 2.03.31 passes invalid names for these. */
	request_mode(ls, "VGLK", RINGFENCE_UNLOCKED, 0);
	request_mode(ls, "GLLK", RINGFENCE_UNLOCKED, 0);
	/*
	 * lvmlockd refuses a stop only for the locks that it knows. The remaining locks protect
	 * active LVs, so they become orphans again, and the monitor undoes the stop. After the
	 * loss of the lease, the monitor itself stops the VG, which needs no warning.
	 */
	if (!ls->inherited_count)
		request_mode(ls, MEMBERSHIP, RINGFENCE_UNLOCKED, 0);
	else if (lvm_pending_add(ls->binding.pool, ls->binding.vg_name) &&
		 ringfence_pool_check(ls->session, NULL))
		syslog(LOG_WARNING,
		       "ringfence: VG %s: The VG was stopped with active LVs, so it will be "
		       "started again. Run `vgchange -an %s` before you stop it.",
		       ls->binding.vg_name, ls->binding.vg_name);
	pthread_mutex_lock(&started_mutex);
	LIST_REMOVE(ls, link);
	pthread_mutex_unlock(&started_mutex);
	free_lockspace(ls);
}

struct lvm_lockspace *lvm_lockspace_find(const char *name)
{
	struct lvm_lockspace *ls;

	pthread_mutex_lock(&started_mutex);
	ls = LIST_FIRST(&started);
	while (ls && strncmp(ls->name, name, SL_NAME_BYTES))
		ls = LIST_NEXT(ls, link);
	pthread_mutex_unlock(&started_mutex);
	return ls;
}
