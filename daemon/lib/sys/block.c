/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the stack of block devices from sysfs. See block.h.
 *
 * A stacked device is listed in holders/ of each device that it uses, and lists those devices
 * in its own slaves/ (bd_link_disk_holder() in the kernel's block/holder.c).
 */
#include "block.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "sysfs.h"

/* This size holds every attribute that is compared here, of which dm/uuid is the longest. */
#define VALUE_BYTES 160u

/* Stores "dir/name" in `path`. Returns false and sets errno if it does not fit. */
static bool join_path(char path[PATH_MAX], const char *dir, const char *name)
{
	if (snprintf(path, PATH_MAX, "%s/%s", dir, name) < PATH_MAX)
		return true;
	errno = ENAMETOOLONG;
	return false;
}

/* Points `block` at the target of a link, or at the link if that fails. Returns 0 or -errno. */
__attribute__((format(printf, 3, 4))) static int resolve_link(struct rf_block *block,
							      unsigned depth,
							      const char *format, ...)
{
	char link[PATH_MAX];
	va_list ap;
	int rc = 0;

	va_start(ap, format);
	if (vsnprintf(link, sizeof(link), format, ap) >= (int)sizeof(link))
		rc = -ENAMETOOLONG;
	va_end(ap);
	if (!rc && !realpath(link, block->dir))
		rc = -errno;
	if (rc)
		strcpy(block->dir, link);
	block->depth = depth;
	block->is_missing = rc != 0;
	return rc;
}

int rf_block_find(struct rf_block *block, const char *sysfs, dev_t number)
{
	return resolve_link(block, 0, "%s/dev/block/%u:%u", sysfs, major(number),
			    minor(number));
}

int rf_block_find_by_name(struct rf_block *block, const char *sysfs, const char *name)
{
	return resolve_link(block, 0, "%s/class/block/%s", sysfs, name);
}

const char *rf_block_name(const struct rf_block *block)
{
	return basename(block->dir);
}

bool rf_block_to_whole_disk(struct rf_block *block)
{
	char *slash = strrchr(block->dir, '/');

	if (block->is_missing || !slash || !rf_block_has(block, "partition"))
		return false;
	*slash = 0;
	return true;
}

bool rf_block_has(const struct rf_block *block, const char *attribute)
{
	char path[PATH_MAX];

	return join_path(path, block->dir, attribute) && !access(path, F_OK);
}

/* Builds the path of an attribute. A name with a wildcard selects its first match. */
static bool find_attribute(char path[PATH_MAX], const struct rf_block *block,
			   const char *attribute)
{
	glob_t matches;

	if (!join_path(path, block->dir, attribute))
		return false;
	if (strchr(attribute, '*') && !glob(path, GLOB_NOSORT, NULL, &matches)) {
		snprintf(path, PATH_MAX, "%s", matches.gl_pathv[0]);
		globfree(&matches);
	}
	return true;
}

bool rf_block_read(const struct rf_block *block, const char *attribute, char *text,
		   size_t bytes)
{
	char path[PATH_MAX];

	return find_attribute(path, block, attribute) &&
	       rf_sysfs_read_line(text, bytes, "%s", path);
}

int rf_block_write(const struct rf_block *block, const char *attribute, const char *text)
{
	char path[PATH_MAX];
	int rc, fd = find_attribute(path, block, attribute)
			     ? open(path, O_WRONLY | O_TRUNC | O_CLOEXEC)
			     : -1;

	if (fd < 0)
		return -errno;
	rc = write(fd, text, strlen(text)) < 0 ? -errno : 0;
	close(fd);
	return rc;
}

ssize_t rf_block_read_raw(const struct rf_block *block, const char *attribute, void *data,
			  size_t bytes)
{
	char path[PATH_MAX];

	return join_path(path, block->dir, attribute) ? rf_sysfs_read(path, data, bytes)
						      : -errno;
}

uint64_t rf_block_read_u64(const struct rf_block *block, const char *attribute)
{
	char text[32];

	return rf_block_read(block, attribute, text, sizeof(text)) ? strtoull(text, NULL, 10)
								   : 0;
}

bool rf_block_matches(const struct rf_block *block, const char *attribute, const char *pattern)
{
	char value[VALUE_BYTES];

	return rf_block_read(block, attribute, value, sizeof(value)) &&
	       !fnmatch(pattern, value, 0);
}

dev_t rf_block_number(const struct rf_block *block)
{
	unsigned major_number, minor_number;
	char text[32];

	if (!rf_block_read(block, "dev", text, sizeof(text)) ||
	    sscanf(text, "%u:%u", &major_number, &minor_number) != 2)
		return 0;
	return makedev(major_number, minor_number);
}

bool rf_block_is_multipath(const struct rf_block *block)
{
	return rf_block_matches(block, "dm/uuid", RF_MULTIPATH_UUID_PREFIX "*");
}

/*
 * `device` is the SCSI device or the NVMe controller. A SCSI device is blocked until the
 * transport's recovery timeout expires (sdev_states in drivers/scsi/scsi_sysfs.c). An NVMe path
 * without access is part of a controller failover (nvme_ana_state_names in
 * drivers/nvme/host/multipath.c).
 */
enum rf_block_path_state rf_block_read_path_state(const struct rf_block *block)
{
	char state[32];

	if (block->is_missing)
		return RF_BLOCK_PATH_FAILED;
	if (rf_block_read(block, "device/state", state, sizeof(state)) &&
	    strcmp(state, "running") && strcmp(state, "live")) {
		bool is_waiting = strstr(state, "blocked") || !strcmp(state, "quiesce") ||
				  !strcmp(state, "resetting");

		return is_waiting ? RF_BLOCK_PATH_RECOVERING : RF_BLOCK_PATH_FAILED;
	}
	if (!rf_block_read(block, "ana_state", state, sizeof(state)) ||
	    !strcmp(state, "optimized") || !strcmp(state, "non-optimized"))
		return RF_BLOCK_PATH_WORKING;
	return strcmp(state, "persistent-loss") ? RF_BLOCK_PATH_RECOVERING
						: RF_BLOCK_PATH_FAILED;
}

static void open_entries(struct rf_block_iter *iter, const char *parent,
			 const char *subdirectory, const char *prefix)
{
	char path[PATH_MAX];

	*iter = (struct rf_block_iter){.parent = parent, .subdirectory = subdirectory};
	snprintf(iter->pattern, sizeof(iter->pattern), "%.60s*", prefix);
	if (!join_path(path, parent, subdirectory) || !(iter->entries = opendir(path)))
		iter->error = -errno;
}

void rf_block_iter_begin(struct rf_block_iter *iter, const struct rf_block *block,
			 enum rf_block_relation relation)
{
	/* A partition is a subdirectory whose name starts with the name of its disk. */
	if (relation == RF_BLOCK_PARTITIONS)
		open_entries(iter, block->dir, ".", rf_block_name(block));
	else
		open_entries(iter, block->dir,
			     relation == RF_BLOCK_SLAVES ? "slaves" : "holders", "");
	iter->block.depth = block->depth + 1;
	/* A partition has no directory slaves/ (add_partition() in block/partitions/core.c). */
	if (iter->error == -ENOENT && rf_block_has(block, "."))
		iter->error = 0;
}

void rf_block_iter_begin_disks(struct rf_block_iter *iter, const char *sysfs,
			       const char *prefix)
{
	open_entries(iter, sysfs, "block", prefix);
}

/*
 * The paths of nvmeSnN are the hidden disks nvmeScCnN, where C is the controller
 * (nvme_alloc_ns() in drivers/nvme/host/core.c).
 */
void rf_block_iter_begin_nvme_paths(struct rf_block_iter *iter, const char *sysfs,
				    const struct rf_block *block)
{
	unsigned subsystem, namespace;

	if (sscanf(rf_block_name(block), "nvme%un%u", &subsystem, &namespace) != 2) {
		*iter = (struct rf_block_iter){.entries = NULL};
		return;
	}
	rf_block_iter_begin_disks(iter, sysfs, "");
	snprintf(iter->pattern, sizeof(iter->pattern), "nvme%uc*n%u", subsystem, namespace);
}

bool rf_block_iter_next(struct rf_block_iter *iter)
{
	const struct dirent *entry;

	if (!iter->entries || iter->error)
		return false;
	do {
		errno = 0;
		entry = readdir(iter->entries);
		if (!entry) {
			iter->error = -errno;
			return false;
		}
	} while (entry->d_name[0] == '.' || fnmatch(iter->pattern, entry->d_name, 0));
	if (iter->block.depth > RF_BLOCK_DEPTH_MAX) {
		iter->error = -ELOOP;
		return false;
	}
	/* A missing device is returned too, so that the caller decides what it means. */
	resolve_link(&iter->block, iter->block.depth, "%s/%s/%s", iter->parent,
		     iter->subdirectory, entry->d_name);
	iter->count++;
	return true;
}

int rf_block_iter_end(struct rf_block_iter *iter)
{
	if (iter->entries)
		closedir(iter->entries);
	iter->entries = NULL;
	return iter->error;
}
