/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mounts the filesystems of a service. After the fence has refused a write, ext4 aborts its
 * journal and XFS shuts down. The filesystem must then be unmounted, and the next leader
 * replays the journal.
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "content.h"
#include "daemon/lib/sys/mount_table.h"
#include "daemon/service/copy_marker.h"
#include "filesystems.h"
#include "mount_point.h"
#include "volume_group.h"
#include "write_protection.h"

#define DEVICE_BYTES (2 * RF_SERVICE_PATH_BYTES)

/* Stores the path and the number of the device of a mount. /dev/GROUP selects its only LV. */
static enum rf_step_result find_mount_device(const struct rf_service *s,
					     const struct rf_service_mount *m,
					     char device[DEVICE_BYTES], dev_t *number,
					     char *text)
{
	glob_t volumes = {0};
	struct stat st;

	rf_service_mount_device(s, m, device);
	if (*s->vg && !*m->lv && !glob(rf_record_path("%s/*", device), 0, NULL, &volumes)) {
		if (volumes.gl_pathc > 1)
			step_format(text,
				    "%s has %zu logical volumes. Select one in ringfence "
				    "setup, for "
				    "example with --mount %s:%s",
				    device, volumes.gl_pathc, basename(volumes.gl_pathv[0]),
				    m->path);
		snprintf(device, DEVICE_BYTES, "%s",
			 volumes.gl_pathc > 1 ? "" : *volumes.gl_pathv);
		globfree(&volumes);
	}
	if (!*device)
		return RF_STEP_FAILED_EVERYWHERE;
	if (stat(device, &st) || !S_ISBLK(st.st_mode))
		return step_fail(
			text, "Failed to mount %s, because the block device %s does not exist.",
			m->path, device);
	*number = st.st_rdev;
	return RF_STEP_OK;
}

/* Replaces or appends the record of a mount point. Returns false if the list is full. */
static bool put_mount_record(struct rf_mount_records *r, dev_t device, const char *type,
			     const char *path)
{
	const struct rf_mount_record *old = step_find_mount(r, path);
	struct rf_mount_record *m = r->mount + (old ? old - r->mount : r->count);

	if (m == r->mount + RF_SERVICE_ITEMS_MAX)
		return false;
	r->count += !old;
	m->device = device;
	snprintf(m->type, sizeof(m->type), "%s", type);
	snprintf(m->path, sizeof(m->path), "%s", path);
	return true;
}

/*
 * Works as mount(8) does, but ignores /etc/fstab, and never falls back to a read-only mount.
 * systemd must not find the option _netdev in utab, because a shutdown would then unmount the
 * filesystem while the daemon still runs ("Default Dependencies" in systemd.mount(5)).
 */
static enum rf_step_result mount_device(const char *source, const char *path, const char *type,
					const char *options, char *text)
{
	struct libmnt_context *c = mnt_new_context();
	char cause[200] = "Cannot allocate memory";
	int rc = -ENOMEM;

	if (c && !mnt_context_set_optsmode(c, MNT_OMODE_NOTAB) &&
	    !mnt_context_disable_mtab(c, 1) && !mnt_context_enable_rwonly_mount(c, 1) &&
	    !mnt_context_set_source(c, source) && !mnt_context_set_target(c, path) &&
	    !mnt_context_set_fstype(c, type) && !mnt_context_set_options(c, options))
		rc = mnt_context_get_excode(c, mnt_context_mount(c), cause, sizeof(cause));
	mnt_free_context(c);
	if (!rc)
		return RF_STEP_OK;
	return step_fail(text, "Failed to mount %s on %s: %s. Check the kernel log.", source,
			 path, cause);
}

static bool is_mounted_on(dev_t device, const char *path)
{
	return step_mount_examine(device, path) != STEP_MOUNT_MISSING;
}

/* The record precedes the mount, so that a stop finds it even if this process is killed. */
static enum rf_step_result start_mount(const struct rf_service *s,
				       const struct rf_service_mount *m,
				       struct rf_mount_records *r, char *text)
{
	const struct rf_mount_record *old = step_find_mount(r, m->path);
	char device[DEVICE_BYTES], options[sizeof(s->mount_options) + 32];
	struct step_content content;
	enum rf_step_result result;
	dev_t number = 0;

	if (old && step_is_filesystem_live(old->device, old->type))
		return is_mounted_on(old->device, m->path)
			       ? RF_STEP_OK
			       : step_fail(text, "%s is unmounted, but still in use.", m->path);
	result = step_mount_point_create(m->path, text)
			 ?: find_mount_device(s, m, device, &number, text)
			 ?: step_content_probe(device, &content, text);
	if (result)
		return result;
	if (rf_copy_get_state(m->path) == RF_COPY_PENDING)
		return step_report(
			text, RF_STEP_FAILED_EVERYWHERE,
			"The copy of %s to the volume is incomplete. Run ringfence setup "
			"again with --copy on this host.",
			m->path);
	if (step_is_filesystem_live(number, content.type))
		return step_fail(text, "%s is already mounted. Unmount it.", device);
	result = step_content_check(device, &content, text);
	if (result)
		return result;
	step_protect_before_mount(s, m->path);
	if (step_check_record(put_mount_record(r, number, content.type, m->path)
				      ? rf_mount_records_store(r, s->volume, s->name)
				      : -E2BIG,
			      s->volume, text))
		return RF_STEP_FAILED;
	snprintf(options, sizeof(options), "%s%s",
		 strcmp(content.type, "ext4") ? "" : "errors=remount-ro,",
		 *s->mount_options ? s->mount_options : "defaults");
	if (mount_device(device, m->path, content.type, options, text))
		return RF_STEP_FAILED;
	fprintf(stderr, "%s: Mounted %s on %s.\n", s->name, device, m->path);
	step_label_new_filesystem(m->path);
	return RF_STEP_OK;
}

/*
 * Opens a directory below the root of a mount. A missing one is created, and the last one then
 * gets the owner and the mode of `model`. No symbolic link is followed, because the service can
 * write to the filesystem. Returns the descriptor or -errno.
 */
static int open_bind_source(const char *root, const char *below, const struct stat *model)
{
	int fd = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC), error = errno;
	char *rest = strdupa(below);
	bool is_new = false;

	for (const char *name; fd >= 0 && (name = strsep(&rest, "/"));) {
		const int parent = fd;

		if (!*name)
			continue;
		is_new = !mkdirat(parent, name, 0755);
		fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		error = errno;
		close(parent);
	}
	if (fd >= 0 && is_new && !fchown(fd, model->st_uid, model->st_gid))
		fchmod(fd, model->st_mode & 07777);
	return fd < 0 ? -error : fd;
}

static enum rf_step_result start_bind(const struct rf_service *s,
				      const struct rf_service_bind *b,
				      const struct rf_mount_records *r, char *text)
{
	const struct rf_mount_record *m = step_find_parent_mount(r, b->source);
	struct stat target;
	int fd, rc;

	if (!m)
		return step_fail(text, "%s is not on a filesystem of the service.", b->source);
	if (is_mounted_on(m->device, b->path))
		return RF_STEP_OK;
	if (step_mount_point_create(b->path, text))
		return RF_STEP_FAILED;
	step_protect_before_mount(s, b->path);
	fd = stat(b->path, &target)
		     ? -errno
		     : open_bind_source(m->path, b->source + strlen(m->path), &target);
	if (fd == -ENOTDIR || fd == -ELOOP)
		return step_report(
			text, RF_STEP_FAILED_EVERYWHERE,
			"Failed to bind %s to %s, because a part of the first path is a "
			"file or a symbolic link. Replace it with a directory.",
			b->source, b->path);
	rc = fd < 0 ? fd
	     : mount(rf_record_path("/proc/self/fd/%d", fd), b->path, NULL, MS_BIND, NULL)
		     ? -errno
		     : 0;
	if (fd >= 0)
		close(fd);
	if (rc)
		return step_fail(text, "Failed to bind %s to %s: %s.", b->source, b->path,
				 rf_error_text(-rc));
	step_label_new_filesystem(b->path);
	return RF_STEP_OK;
}

enum rf_step_result rf_filesystems_start(const struct rf_service *s,
					 char text[RF_STEP_TEXT_BYTES])
{
	struct rf_mount_records r;
	enum rf_step_result result;
	int rc;

	if (!s->mounts && !*s->vg)
		return RF_STEP_OK;
	rc = rf_mount_records_load(&r, s->volume, s->name);
	result = step_check_record(rc == -ENOENT ? 0 : rc, s->volume, text);
	if (!result && *s->vg)
		result = step_group_activate(s->volume, s->vg, text);
	if (!result && !s->mounts)
		return step_check_record(rf_mount_records_store(&r, s->volume, s->name),
					 s->volume, text);
	for (unsigned i = 0; !result && i < s->mounts; i++)
		result = start_mount(s, &s->mount[i], &r, text);
	for (unsigned i = 0; !result && i < s->binds; i++)
		result = start_bind(s, &s->bind[i], &r, text);
	return result;
}

void step_filesystems_adopt(const struct rf_service *s)
{
	static const char *const types[] = {"ext4", "xfs"};
	char device[DEVICE_BYTES], text[RF_STEP_TEXT_BYTES];
	struct rf_mount_records r;
	bool has_group;
	dev_t number;

	if (rf_mount_records_load(&r, s->volume, s->name) != -ENOENT)
		return;
	has_group = *s->vg && step_group_adopt(s->volume, s->vg);
	for (const struct rf_service_mount *m = s->mount; m < s->mount + s->mounts; m++) {
		if (find_mount_device(s, m, device, &number, text))
			continue;
		for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++)
			if (step_is_filesystem_live(number, types[i]))
				put_mount_record(&r, number, types[i], m->path);
	}
	if ((r.count || (has_group && !s->mounts)) &&
	    step_check_record(rf_mount_records_store(&r, s->volume, s->name), s->volume, text))
		fprintf(stderr, "%s\n", text);
}
