/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds foreign mounts of the devices and directories of a service. See attachments.h. */
#include <ctype.h>
#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "attachments.h"
#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/mount_table.h"
#include "daemon/lib/sys/text.h"
#include "ringfence/error.h"
#include "service_paths.h"

#define FSTAB "/etc/fstab"
#define REMOVE_LINE "Remove the line, and run `systemctl daemon-reload`."

struct search {
	const struct rf_service *service, *installed;
	char *const *devices;
	char *error;
	struct libmnt_fs **mount; /* Holds the entries of mountinfo. */
	size_t mounts;
};

__attribute__((format(printf, 2, 3))) static int report_mount(const struct search *c,
							      const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	vsnprintf(c->error, RF_SERVICE_ERROR_BYTES, format, ap);
	va_end(ap);
	return -EEXIST;
}

const char *rf_path_below(const char *directory, const char *path)
{
	const size_t n = strcmp(directory, "/") ? strlen(directory) : 0;

	if (strncmp(directory, path, n) || (path[n] && path[n] != '/'))
		return NULL;
	return strcmp(path + n, "/") ? path + n : "";
}

/* ---- Devices ---- */

static dev_t find_device_number(const char *path)
{
	struct stat st;

	return !stat(path, &st) && S_ISBLK(st.st_mode) ? st.st_rdev : 0;
}

/* Returns true if `block` is the device `number`, or is stacked on it. */
static bool is_stacked_on(struct rf_block *block, dev_t number)
{
	struct rf_block_iter slaves;
	bool is_found = rf_block_number(block) == number ||
			(rf_block_to_whole_disk(block) && rf_block_number(block) == number);

	rf_block_iter_begin(&slaves, block, RF_BLOCK_SLAVES);
	while (!is_found && rf_block_iter_next(&slaves))
		is_found = is_stacked_on(&slaves.block, number);
	rf_block_iter_end(&slaves);
	return is_found;
}

/* Returns true for a LUN of the volume, for a path of one, and for a device on top of one. */
static bool is_volume_device(const struct search *c, dev_t number)
{
	struct rf_block block;

	for (char *const *device = c->devices; number && device && *device; device++) {
		const dev_t lun = find_device_number(*device);

		if (lun == number ||
		    (lun && !rf_block_find(&block, "/sys", number) &&
		     is_stacked_on(&block, lun)) ||
		    (lun && !rf_block_find(&block, "/sys", lun) &&
		     rf_block_is_multipath(&block) && is_stacked_on(&block, number)))
			return true;
	}
	return false;
}

/* Returns true for a name that a device of the service has only on the leader. */
static bool is_leader_device_name(const struct rf_service *s, const char *source)
{
	char name[3 * RF_SERVICE_LVM_BYTES];
	size_t n;

	snprintf(name, sizeof(name), "/dev/ringfence/%s", s->volume);
	if (rf_path_below(name, source))
		return true;
	if (!*s->vg)
		return false;
	snprintf(name, sizeof(name), "/dev/%s", s->vg);
	if (rf_path_below(name, source))
		return true;
	/* In the name of a map, LVM doubles each hyphen of the VG and of the LV. */
	strcpy(name, "/dev/mapper/");
	for (const char *c = s->vg; *c; c++)
		rf_append(name, sizeof(name), *c == '-' ? "--" : "%c", *c);
	n = strlen(name);
	return !strncmp(source, name, n) && source[n] == '-' && source[n + 1] != '-';
}

/*
 * Stores the link of udev for a tag such as UUID=, which is how systemd resolves it
 * (fstab_node_to_udev_node()). libblkid would read every disk if that link is missing.
 */
static void find_source_path(struct libmnt_fs *fs, char path[PATH_MAX])
{
	const char *tag, *value;

	if (mnt_fs_get_tag(fs, &tag, &value)) {
		snprintf(path, PATH_MAX, "%s", mnt_fs_get_source(fs) ?: "");
		return;
	}
	strcpy(path, "/dev/disk/by-");
	for (; *tag; tag++)
		rf_append(path, PATH_MAX, "%c", tolower((unsigned char)*tag));
	rf_append(path, PATH_MAX, "/");
	for (const unsigned char *c = (const unsigned char *)value; *c; c++)
		rf_append(path, PATH_MAX,
			  isalnum(*c) || *c > 127 || strchr("#+-.:=@_", *c) ? "%c" : "\\x%02x",
			  *c);
}

/* ---- /etc/fstab ---- */

/* Returns the first directory of the service into which `path` leads, or NULL. */
static const char *find_directory(const struct rf_service *s, const char *path, bool resolves)
{
	const char *directory;

	for (unsigned i = 0; *path == '/' && (directory = rf_service_directory(s, i)); i++) {
		struct late_paths late = {0};
		bool is_inside = rf_path_below(directory, path);

		if (!is_inside && resolves) {
			late_paths_add(&late, directory);
			is_inside = late_paths_contain(&late, path);
			free(late.directories);
		}
		if (is_inside)
			return directory;
	}
	return NULL;
}

/*
 * Returns true if systemd can mount an entry after the volume. RequiresMountsFor= of a unit
 * ignores noauto (systemd.unit(5)).
 */
static bool may_mount_late(struct libmnt_fs *fs)
{
	return mnt_fs_is_netfs(fs) || rf_mount_has_option(fs, "noauto") ||
	       rf_mount_has_option(fs, "nofail") || rf_mount_has_option(fs, "_netdev") ||
	       rf_mount_has_option(fs, "x-systemd.automount");
}

static int check_fstab_entry(void *search, struct libmnt_fs *fs)
{
	const struct search *c = search;
	const struct rf_service *s = c->service;
	const char *target = mnt_fs_get_target(fs) ?: "", *directory;
	/* The lookup of a path on a network filesystem waits for its server. */
	const bool resolves = !mnt_fs_is_netfs(fs);
	char source[PATH_MAX], parent[PATH_MAX];

	find_source_path(fs, source);
	if (find_directory(s, source, resolves))
		return report_mount(
			c,
			FSTAB " mounts %s on %s, which would show the local files of a host "
			      "instead of the volume of service %s. Remove the line and that "
			      "mount. To keep a bind mount, set `bind = %s:%s` (--bind).",
			source, target, s->name, source, target);
	if (is_leader_device_name(s, source) ||
	    (resolves && *source == '/' && !rf_mount_has_option(fs, "bind") &&
	     is_volume_device(c, find_device_number(source))))
		return report_mount(c,
				    FSTAB
				    " mounts %s on %s, but that device belongs to volume %s. "
				    "systemd can mount it without the fence, even with "
				    "noauto. " REMOVE_LINE,
				    mnt_fs_get_source(fs), target, s->volume);
	directory = find_directory(s, target, resolves);
	snprintf(parent, sizeof(parent), "%s", target);
	/* A local filesystem that the boot mounts on the directory itself stays below. */
	if (directory && (may_mount_late(fs) || find_directory(s, dirname(parent), resolves)))
		return report_mount(c,
				    FSTAB
				    " mounts %s on %s, but service %s mounts its volume on "
				    "%s, so one would hide the other. A unit can trigger "
				    "that mount even with noauto. " REMOVE_LINE,
				    mnt_fs_get_source(fs), target, s->name, directory);
	return 0;
}

static int fail_mount_table(const char *path, int rc, char error[RF_SERVICE_ERROR_BYTES])
{
	snprintf(error, RF_SERVICE_ERROR_BYTES, "%.256s: Failed to read the mount table: %s.",
		 path, rf_error_text(-rc));
	return rc;
}

int rf_service_check_fstab(const struct rf_service *s, char *const *devices,
			   char error[RF_SERVICE_ERROR_BYTES])
{
	struct search c = {.service = s, .devices = devices, .error = error};
	char path[PATH_MAX];
	int rc;

	snprintf(path, sizeof(path), "%s" FSTAB, rf_service_root);
	rc = rf_mount_table_visit(path, check_fstab_entry, &c);
	if (rc == -ENOENT)
		return 0;
	return rc && rc != -EEXIST ? fail_mount_table(path, rc, error) : rc;
}

/* ---- The current mounts ---- */

/* Resolves the links in a path that need not exist, as mountinfo would show it. */
static void resolve_directory(const char *directory, char path[PATH_MAX])
{
	struct late_paths late = {0};

	late_paths_add(&late, directory);
	snprintf(path, PATH_MAX, "%s", late.directories ?: directory);
	free(late.directories);
}

static int collect_mount(void *search, struct libmnt_fs *fs)
{
	struct search *c = search;
	struct libmnt_fs **list = reallocarray(c->mount, c->mounts + 1, sizeof(fs));

	if (!list)
		return -ENOMEM;
	c->mount = list;
	mnt_ref_fs(fs);
	c->mount[c->mounts++] = fs;
	return 0;
}

/* Stores the path that `path` has within the filesystem of `fs`. Returns false if it has none.
 */
static bool find_inner_path(struct libmnt_fs *fs, const char *path, char inner[PATH_MAX])
{
	const char *rest = rf_path_below(mnt_fs_get_target(fs), path);
	const char *root = mnt_fs_get_root(fs);

	if (rest)
		snprintf(inner, PATH_MAX, "%s%s", *rest && !strcmp(root, "/") ? "" : root,
			 rest);
	return rest;
}

/* Stores the directory that a mount covers, and returns its device, or 0 if it is unknown. */
static dev_t find_covered_directory(const struct search *c, struct libmnt_fs *fs,
				    char inner[PATH_MAX])
{
	for (size_t i = 0; i < c->mounts; i++)
		if (mnt_fs_get_id(c->mount[i]) == mnt_fs_get_parent_id(fs) &&
		    find_inner_path(c->mount[i], mnt_fs_get_target(fs), inner))
			return mnt_fs_get_devno(c->mount[i]);
	return 0;
}

/*
 * Returns true for a mount on a directory of the service, and for a copy that the kernel has
 * propagated to a bind mount of a parent directory (mount_namespaces(7)).
 */
static bool is_on_service_directory(const struct search *c, const struct rf_service *s,
				    struct libmnt_fs *fs)
{
	char covered[PATH_MAX], inner[PATH_MAX], path[PATH_MAX];
	const dev_t parent = find_covered_directory(c, fs, covered);
	const char *directory;

	for (unsigned i = 0; (directory = rf_service_directory(s, i)); i++) {
		resolve_directory(directory, path);
		if (!strcmp(mnt_fs_get_target(fs), path))
			return true;
		for (size_t k = 0; parent && k < c->mounts; k++)
			if (mnt_fs_get_devno(c->mount[k]) == parent &&
			    find_inner_path(c->mount[k], path, inner) &&
			    !strcmp(inner, covered))
				return true;
	}
	return false;
}

static int check_mount_against_directory(const struct search *c, struct libmnt_fs *fs,
					 const char *directory)
{
	const char *target = mnt_fs_get_target(fs), *rest;
	char inner[PATH_MAX], path[PATH_MAX];

	resolve_directory(directory, path);
	/* Programs mount pseudo filesystems, such as rpc_pipefs or overlay, as they need them.
	 */
	if (rf_path_below(path, target) && mnt_fs_is_pseudofs(fs))
		return 0;
	if (rf_path_below(path, target))
		return report_mount(
			c,
			"%s is mounted below %s, but does not move with service %s. "
			"Run `umount %s`, or give it its own --mount.",
			target, directory, c->service->name, target);
	for (size_t i = 0; i < c->mounts; i++)
		if (mnt_fs_get_devno(c->mount[i]) == mnt_fs_get_devno(fs) &&
		    find_inner_path(c->mount[i], path, inner) &&
		    (rest = rf_path_below(inner, mnt_fs_get_root(fs))))
			return report_mount(
				c,
				"%s is a bind mount of %s%s, but does not move with service "
				"%s. "
				"Run `umount %s`. To keep it, set `bind = %s%s:%s` (--bind).",
				target, directory, rest, c->service->name, target, directory,
				rest, target);
	return 0;
}

/* Returns true if the source of a mount is a device that ringfence has opened for the volume.
 */
static bool is_fenced_mount(const struct search *c, struct libmnt_fs *fs)
{
	char path[PATH_MAX];
	struct rf_block block;
	dev_t fenced;

	for (unsigned n = 1;; n++) {
		snprintf(path, sizeof(path), "/dev/ringfence/%s/%u", c->service->volume, n);
		if (!(fenced = find_device_number(path)))
			return false;
		if (!rf_block_find(&block, "/sys", rf_mount_get_device(fs)) &&
		    is_stacked_on(&block, fenced))
			return true;
	}
}

static int check_current_mount(const struct search *c, struct libmnt_fs *fs)
{
	const char *target = mnt_fs_get_target(fs), *directory;
	int rc = 0;

	if (is_volume_device(c, rf_mount_get_device(fs)) && !is_fenced_mount(c, fs))
		return report_mount(c,
				    "%s belongs to volume %s, but is mounted on %s without the "
				    "fence. Run `umount %s`.",
				    mnt_fs_get_source(fs), c->service->volume, target, target);
	if (is_on_service_directory(c, c->service, fs) ||
	    is_on_service_directory(c, c->installed, fs))
		return 0;
	for (unsigned i = 0; !rc && (directory = rf_service_directory(c->service, i)); i++)
		rc = check_mount_against_directory(c, fs, directory);
	return rc;
}

int rf_service_check_mounts(const struct rf_service *s, const struct rf_service *installed,
			    char *const *devices, char error[RF_SERVICE_ERROR_BYTES])
{
	struct search c = {
		.service = s, .installed = installed, .devices = devices, .error = error};
	char path[PATH_MAX];
	int rc;

	snprintf(path, sizeof(path), "%s" RF_OWN_MOUNTS, rf_service_root);
	rc = rf_mount_table_visit(path, collect_mount, &c);
	if (rc)
		fail_mount_table(path, rc, error);
	for (size_t i = 0; !rc && i < c.mounts; i++)
		rc = check_current_mount(&c, c.mount[i]);
	while (c.mounts)
		mnt_unref_fs(c.mount[--c.mounts]);
	free(c.mount);
	return rc;
}
