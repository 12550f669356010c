/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the calls of lvmlockd with the records on the lvmlock LV and the locks of a pool.
 */
#include "sanlock_abi.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lockspace.h"

/*
 * sanlock determines the signatures, and its timeouts and host limits do not apply to a pool.
 */
#pragma GCC diagnostic ignored "-Wunused-parameter"

#define INTERFACE_VERSION 0x03080500u /* sanlock 3.8.5 */
#define NOT_STARTED (-ENOSPC)         /* lvmlockd expects this error for a missing lockspace. */
#define UDEV_TIMEOUT_S 180            /* This is the default limit of udev for one event. */

/*
 * Replaces the function of the C library, and waits for the node of an lvmlock LV. LVM
 * activates that LV without waiting for udev (lockd_start_vg()). lvmlockd then fails if stat()
 * does not find the node, before any other call of this library
 * (lm_prepare_lockspace_sanlock()). The wait lasts only while udev has events, because with
 * udev_rules = 0 the waiting LVM command creates the node itself.
 */
__attribute__((visibility("default"))) int stat64(const char *path, struct stat64 *st)
{
	int left_s = fnmatch("*/mapper/*-lvmlock", path, 0) ? 0 : UDEV_TIMEOUT_S;

	while (left_s-- && access(path, F_OK) && !access("/run/udev/queue", F_OK))
		sleep(1);
	return fstatat64(AT_FDCWD, path, st, 0);
}

/* lvmlockd calls this function to find out whether the lock manager is running. */
int sanlock_version(uint32_t flags, uint32_t *version, uint32_t *protocol)
{
	struct ringfence_pool_info *pools;
	int count = lvm_list_pools(&pools);

	if (count < 0)
		return count;
	ringfence_pool_list_free(pools, count);
	if (!count)
		return report_error(-ENODEV,
				    "Shared VGs are unavailable because this host has no pool. "
				    "Create one as described in ringfence-pools(7).");
	*version = INTERFACE_VERSION;
	*protocol = 1;
	return 0;
}

/* The descriptor is only a token, because every request also names its lockspace. */
int sanlock_register(void)
{
	int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return -errno;
	return fd;
}

/* lvmlockd requests that it is never killed, which is always the case. */
int sanlock_restrict(int fd, uint32_t flags)
{
	return 0;
}

/* The monitor takes the steps of the kill path `lvmlockctl --kill VG` itself. */
int sanlock_killpath(int fd, uint32_t flags, const char *path, const char *arguments)
{
	return 0;
}

/* lvmlockd requests that the lockspace outlives its process, which is always the case. */
int sanlock_set_config(const char *name, uint32_t flags, uint32_t command, const void *data)
{
	return 0;
}

/*
 * lvmlockd calls this only for a lockspace without a geometry, which is an old sanlock format.
 */
int sanlock_align(const struct sl_location *location)
{
	return -ENOTSUP;
}

int sanlock_write_lockspace(const struct sl_lockspace *space, int max_hosts, uint32_t flags,
			    uint32_t io_timeout)
{
	struct lvm_record record = {.geometry = htole32(space->flags & SL_GEOMETRY_MASK)};
	struct lvm_binding binding;
	int rc = lvm_binding_find(space->location.path, &binding);

	if (rc)
		return rc;
	if (space->flags & SL_LOCKSPACE_NO_TIMEOUT)
		return report_error(-ENOTSUP,
				    "%s: The lock arguments notimeout and persist are not "
				    "supported, because the pool manages the reservations. "
				    "Omit --setlockargs and --setpersist.",
				    space->location.path);
	memcpy(record.name, space->name, SL_NAME_BYTES);
	memcpy(record.pool, binding.pool_uuid, sizeof(record.pool));
	return lvm_record_write(&space->location, LVM_RECORD_LOCKSPACE, &record);
}

/* Reads a lockspace record, and checks that it belongs to the pool below the LV. */
static int load_lockspace(const struct sl_location *at, struct lvm_record *record,
			  struct lvm_binding *binding)
{
	int rc = lvm_record_read(at, LVM_RECORD_LOCKSPACE, record);

	if (rc == SL_BAD_MAGIC)
		return report_error(rc,
				    "%s: The VG has no ringfence lockspace. If it uses "
				    "sanlock, convert it as described in ringfence-pools(7).",
				    at->path);
	if (!rc)
		rc = lvm_binding_find(at->path, binding);
	if (!rc && memcmp(record->pool, binding->pool_uuid, sizeof(record->pool)))
		return report_error(
			SL_WRONG_LOCKSPACE,
			"%s: The VG was not created in pool %s. Check that all hosts use the "
			"same quorum disks. If the pool was reformatted, recreate the lvmlock "
			"LV as described in ringfence-pools(7).",
			at->path, binding->pool);
	return rc;
}

/* `vgchange --lockstart` reports an error of this call, but not one of the later start. */
int sanlock_read_lockspace(struct sl_lockspace *space, uint32_t flags, uint32_t *io_timeout)
{
	struct lvm_binding binding;
	struct lvm_record record;
	int rc = load_lockspace(&space->location, &record, &binding);

	if (rc)
		return rc;
	memcpy(space->name, record.name, SL_NAME_BYTES);
	space->flags = le32toh(record.geometry);
	*io_timeout = 0;
	return 0;
}

/* A pool keeps no record for each of LVM's host IDs, so there is no previous generation. */
int sanlock_read_lockspace_host(struct sl_lockspace *space, uint32_t flags,
				uint32_t *io_timeout, struct sl_host *host)
{
	*host = (struct sl_host){.host_id = space->host_id};
	return sanlock_read_lockspace(space, flags, io_timeout);
}

/* lvmlockd calls this for `--lockopt repair` if the lockspace record is corrupt. */
int sanlock_init_lockspace_host(const struct sl_lockspace *space, const char *host_name,
				uint64_t generation, uint64_t timestamp, uint32_t flags,
				uint32_t io_timeout)
{
	return report_error(-ENOTSUP,
			    "%s: LVM cannot repair the lockspace. Recreate the lvmlock LV as "
			    "described in ringfence-pools(7).",
			    space->location.path);
}

/* lvmlockd calls this after it has fenced a host itself. Only an eviction may free locks. */
int sanlock_set_host(const struct sl_lockspace *space, uint32_t command, uint64_t data,
		     uint32_t flags, const struct sl_host *host)
{
	return -ENOTSUP;
}

static int assign_slot(const struct sl_location *at, const char *name)
{
	struct lvm_record record = {0};

	memcpy(record.name, name, strnlen(name, SL_NAME_BYTES));
	return lvm_record_write(at, LVM_RECORD_RESOURCE, &record);
}

int sanlock_write_resource(const struct sl_resource *resource, int max_hosts, int hosts,
			   uint32_t flags)
{
	/* Offset 0 holds the lockspace record. */
	if (!resource->location.offset)
		return -EINVAL;
	return assign_slot(&resource->location, resource->name);
}

int sanlock_read_resource(struct sl_resource *resource, uint32_t flags)
{
	struct lvm_record record;
	int rc = lvm_record_read(&resource->location, LVM_RECORD_RESOURCE, &record);

	if (!rc)
		memcpy(resource->name, record.name, SL_NAME_BYTES);
	return rc;
}

int sanlock_add_lockspace_timeout(const struct sl_lockspace *space, uint32_t flags,
				  uint32_t io_timeout)
{
	struct lvm_binding binding;
	struct lvm_record record;
	int rc;

	if (lvm_lockspace_find(space->name))
		return -EEXIST;
	rc = load_lockspace(&space->location, &record, &binding);
	if (rc)
		return rc;
	/* The name is part of each lock's name, so all hosts must use the same one. */
	if (strncmp(record.name, space->name, SL_NAME_BYTES))
		return report_error(
			SL_WRONG_LOCKSPACE,
			"%s: The lockspace is named %.48s instead of %.48s. Recreate the "
			"lvmlock LV as described in ringfence-pools(7).",
			space->location.path, record.name, space->name);
	return lvm_lockspace_start(space, &binding);
}

int sanlock_rem_lockspace(const struct sl_lockspace *space, uint32_t flags)
{
	struct lvm_lockspace *ls = lvm_lockspace_find(space->name);

	if (!ls)
		return -ENOENT;
	lvm_lockspace_stop(ls);
	return 0;
}

/* Only `lvmlockd --adopt` calls this. It finds nothing, because each start inherits the locks.
 */
int sanlock_get_lockspaces(struct sl_lockspace **spaces, int *count, uint32_t flags)
{
	*spaces = NULL;
	*count = 0;
	return 0;
}

/*
 * From 2.03.34, lvmlockd requests the local host after each start, and rejects generation 0.
 * Otherwise it only tests whether another host is listed, before it removes or renames a VG.
 * Older versions treat an error as an empty list, so a second host is listed unless its absence
 * is proven.
 */
int sanlock_get_hosts(const char *name, uint64_t host_id, struct sl_host **hosts, int *count,
		      uint32_t flags)
{
	struct lvm_lockspace *ls = lvm_lockspace_find(name);

	if (!ls)
		return NOT_STARTED;
	*hosts = calloc(2, sizeof(**hosts));
	if (!*hosts)
		return -ENOMEM;
	*count = flags & SL_GET_LOCAL_HOST || lvm_lockspace_is_sole_member(ls) ? 1 : 2;
	for (int i = 0; i < *count; i++)
		(*hosts)[i] = (struct sl_host){
			.host_id = ls->host_id + i, .generation = 1, .state = SL_HOST_LIVE};
	return 0;
}

static enum ringfence_mode get_mode(const struct sl_resource *resource)
{
	return resource->flags & SL_RESOURCE_SHARED ? RINGFENCE_SHARED : RINGFENCE_EXCLUSIVE;
}

/* Reads the record of a resource. Fails if its slot has been freed or reassigned. */
static int load_resource(const struct sl_resource *resource, struct lvm_record *record)
{
	int rc = lvm_record_read(&resource->location, LVM_RECORD_RESOURCE, record);

	if (!rc && strncmp(record->name, resource->name, SL_NAME_BYTES))
		rc = SL_WRONG_RESOURCE;
	if (rc == SL_BAD_MAGIC || rc == SL_WRONG_RESOURCE)
		return report_error(rc,
				    "%s: The record of %.48s is missing. Unless another host "
				    "has just removed it, recreate the lvmlock LV as described "
				    "in ringfence-pools(7).",
				    resource->location.path, resource->name);
	return rc;
}

static int acquire_resource(const struct sl_resource *resource)
{
	struct lvm_lockspace *ls = lvm_lockspace_find(resource->lockspace);
	struct lvm_record record;
	int rc;

	if (!ls)
		return NOT_STARTED;
	rc = lvm_lockspace_check_lv(ls, resource->name)
		     ?: lvm_lockspace_set_mode(ls, resource->name, get_mode(resource));
	if (rc)
		return rc;
	/* Read the record under the lock, because the previous holder may have removed it. */
	rc = load_resource(resource, &record);
	if (rc)
		lvm_lockspace_set_mode(ls, resource->name, RINGFENCE_UNLOCKED);
	return rc;
}

int sanlock_acquire(int fd, int pid, uint32_t flags, int count, struct sl_resource **resources,
		    const void *options)
{
	return count == 1 ? acquire_resource(resources[0]) : -EINVAL;
}

/*
 * LVM prints the node ID of the holder as its host ID. The holder must be reported as live,
 * because lvmlockd could otherwise try to fence it (res_process() in lvmlockd-core.c).
 */
int sanlock_acquire2(int fd, int pid, uint32_t flags, struct sl_resource *resource,
		     const void *options, struct sl_host *owner, char **owner_name)
{
	const struct lvm_lockspace *ls = lvm_lockspace_find(resource->lockspace);
	int rc = acquire_resource(resource);

	if (rc == -EAGAIN && ls->conflict.node) {
		*owner = (struct sl_host){.host_id = ls->conflict.node,
					  .generation = ls->conflict.epoch,
					  .state = SL_HOST_LIVE};
		*owner_name = strdup(ls->conflict.host);
	}
	return rc;
}

int sanlock_convert(int fd, int pid, uint32_t flags, const struct sl_resource *resource)
{
	struct lvm_lockspace *ls = lvm_lockspace_find(resource->lockspace);

	return ls ? lvm_lockspace_set_mode(ls, resource->name, get_mode(resource))
		  : NOT_STARTED;
}

/* With SL_RELEASE_RENAME, the second resource holds the new name of the first. */
int sanlock_release(int fd, int pid, uint32_t flags, int count, struct sl_resource **resources)
{
	bool is_rename = flags & SL_RELEASE_RENAME;
	struct lvm_lockspace *ls;
	int renamed, released;

	if (count != (is_rename ? 2 : 1))
		return -EINVAL;
	ls = lvm_lockspace_find(resources[0]->lockspace);
	if (!ls)
		return NOT_STARTED;
	renamed = is_rename ? assign_slot(&resources[0]->location, resources[1]->name) : 0;
	released = lvm_lockspace_set_mode(ls, resources[0]->name, RINGFENCE_UNLOCKED);
	return renamed ? renamed : released;
}

int sanlock_get_lvb(uint32_t flags, const struct sl_resource *resource, char *value, int bytes)
{
	struct lvm_record record;
	int rc = (size_t)bytes > sizeof(record.value) ? -E2BIG
						      : load_resource(resource, &record);

	if (!rc)
		memcpy(value, record.value, bytes);
	return rc;
}

/*
 * An I/O error is only logged, because lvmlockd would otherwise keep the lock and block all
 * hosts. It tolerates an outdated value, which a crashed holder also leaves.
 */
int sanlock_set_lvb(uint32_t flags, const struct sl_resource *resource, const char *value,
		    int bytes)
{
	struct lvm_record record;

	if ((size_t)bytes > sizeof(record.value))
		return -E2BIG;
	if (!load_resource(resource, &record)) {
		memcpy(record.value, value, bytes);
		lvm_record_write(&resource->location, LVM_RECORD_RESOURCE, &record);
	}
	return 0;
}
