/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens the devices of each volume and restores the volume's epoch state when the plugin
 * starts.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "state_dir.h"
#include "plugin.h"
#include "ringfence/error.h"

__attribute__((format(printf, 6, 7))) static int report_device_error(
	const struct rf_volume *v, const char *path, char *err, size_t err_bytes, int error,
	const char *fmt, ...)
{
	va_list ap;
	int n = snprintf(err, err_bytes, "volume %s (%s): ", v->name, path);

	va_start(ap, fmt);
	if (n >= 0 && (size_t)n < err_bytes)
		vsnprintf(err + n, err_bytes - (size_t)n, fmt, ap);
	va_end(ap);
	return error;
}

#define REPORT_VOLUME_ERROR(v, ...) report_device_error(v, (v)->path, __VA_ARGS__)

static int get_backing_size(int fd, uint64_t *bytes)
{
	struct stat st;

	if (fstat(fd, &st))
		return -errno;
	*bytes = (uint64_t)st.st_size;
	if (S_ISREG(st.st_mode))
		return 0;
	if (!S_ISBLK(st.st_mode))
		return -ENOTBLK;
	return ioctl(fd, BLKGETSIZE64, bytes) ? -errno : 0;
}

static bool is_same_backing(int a, int b)
{
	struct stat x, y;

	/* If fstat() fails, it is safer to treat the two devices as the same. */
	if (fstat(a, &x) || fstat(b, &y))
		return true;
	if (S_ISBLK(x.st_mode) && S_ISBLK(y.st_mode))
		return x.st_rdev == y.st_rdev;
	return x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/*
 * Returns true if the data range of a device overlaps the quorum area. A data client could then
 * overwrite the records that control fencing.
 */
static bool overlaps_area(const struct rf_target *t, const struct rf_device *d)
{
	const struct rf_area *a = &t->initial.area;

	rf_for_each_disk (&a->store, a->present, i)
		if (is_same_backing(a->fd[i], d->fd) &&
		    d->offset_bytes < a->offset[i] + rf_area_bytes(a) &&
		    a->offset[i] < d->offset_bytes + d->bytes)
			return true;
	return false;
}

static int set_data_extent(struct rf_target *t, struct rf_volume *v, struct rf_device *d,
			   const struct rf_volume_desc *desc, char *err, size_t err_bytes)
{
	uint64_t size = 0, offset = desc->data_offset_bytes;
	uint64_t bytes = desc->data_bytes;
	int rc = get_backing_size(d->fd, &size);

	if (rc)
		return report_device_error(v, d->path, err, err_bytes, rc,
					   "The path is not a block device or a regular file.");
	if (offset >= size || bytes > size - offset)
		return report_device_error(v, d->path, err, err_bytes, -EINVAL,
					   "The volume data starts at byte %" PRIu64
					   " and has %" PRIu64
					   " bytes, but the device has only %" PRIu64
					   " bytes. The device is truncated or is the wrong "
					   "device. Check the volume= path.",
					   offset, bytes, size);
	d->offset_bytes = offset;
	d->bytes = bytes ? bytes : size - offset;
	if (d->bytes > INT64_MAX - offset)
		return report_device_error(
			v, d->path, err, err_bytes, -EFBIG,
			"The device is too large. The maximum size is 8 EiB.");
	if (overlaps_area(t, d))
		return report_device_error(v, d->path, err, err_bytes, -EINVAL,
					   "The volume data would overlap the quorum area on "
					   "the same device. Check the volume= path.");
	return 0;
}

static int open_volume_device(struct rf_volume *v, struct rf_device *d, char *err,
			      size_t err_bytes)
{
	/*
	 * Lock the device, so that a second NBD server cannot use it. If this process is
	 * killed, the kernel keeps the lock until its hung writes have returned. The lock
	 * starts as exclusive to detect another server. It is then downgraded to shared,
	 * because this server's additional descriptors for syncing (sync.h) must hold it too.
	 */
	struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
	int rc;

	d->fd = open(d->path, O_RDWR | O_CLOEXEC);
	if (d->fd < 0)
		return report_device_error(v, d->path, err, err_bytes, -errno,
					   "Failed to open the device: %s",
					   rf_error_text(errno));
	if (fcntl(d->fd, F_OFD_SETLK, &lock)) {
		bool is_listed_twice = false;

		rc = -errno;
		for (const struct rf_device *before = v->device; before < d; before++)
			is_listed_twice |= is_same_backing(before->fd, d->fd);
		close(d->fd);
		d->fd = -1;
		return report_device_error(
			v, d->path, err, err_bytes, rc,
			is_listed_twice
				? "The device is listed twice in the volume= parameter."
				: "The device is locked. Another NBD server is using it, or a "
				  "killed server still has a write in flight. Stop the other "
				  "server, or wait until it has exited.");
	}
	lock.l_type = F_RDLCK;
	fcntl(d->fd, F_OFD_SETLK, &lock);
	rc = rf_sync_open(&d->sync, d->fd);
	if (rc)
		return report_device_error(
			v, d->path, err, err_bytes, rc,
			"Failed to open additional file descriptors for the device: %s",
			rf_error_text(-rc));
	return 0;
}

static int check_device_identity(const struct rf_target *t, struct rf_volume *v,
				 const struct rf_volume_desc *desc, char *err, size_t err_bytes)
{
	char id[RF_DEVICE_ID_BYTES];

	if (rf_descriptor_matches_device(t, desc, v->device->fd, id))
		return 0;
	return report_device_error(
		v, v->device->path, err, err_bytes, -EMEDIUMTYPE,
		"The device has identity %s, but the volume was formatted on %s. "
		"It may be a snapshot, a clone or the wrong LUN. Correct the path, "
		"or add accept-device=%s if this is the right device.",
		id, desc->device_id, id);
}

/*
 * Opens all devices of a volume. The data range in the descriptor applies to the first device,
 * and the other devices are served whole. Returns 0, or -errno with a message in `err`.
 */
static int open_volume_devices(struct rf_target *t, struct rf_volume *v,
			       const struct rf_volume_desc *desc, char *err, size_t err_bytes)
{
	static const struct rf_volume_desc whole;
	int rc = 0;

	v->sync = &v->device->sync;
	for (uint32_t i = 0; i < v->devices && !rc; i++) {
		struct rf_device *d = &v->device[i];

		rc = open_volume_device(v, d, err, err_bytes);
		if (!rc && i)
			rf_sync_link(&d[-1].sync, &d->sync);
		if (!rc)
			rc = set_data_extent(t, v, d, i ? &whole : desc, err, err_bytes);
	}
	return rc ? rc : check_device_identity(t, v, desc, err, err_bytes);
}

/*
 * Sets pre_start_epoch to the highest epoch that the NBD server can have served before its last
 * restart. The value is set only if the volume's election records are intact on a majority of
 * the quorum disks, because an unreadable record could contain any epoch.
 *
 * The server may have revoked the write access of any such epoch before the restart. It
 * therefore accepts writes of such an epoch again only under two conditions (claim_read.h):
 * - No file in state-dir records that the epoch was revoked.
 * - The heartbeat record of the epoch's leader still shows that its writes are enabled.
 */
static void set_pre_start_epoch(struct rf_volume *v, const struct rf_claim_read *r)
{
	uint64_t newest = r->highest_instance > r->highest_decided ? r->highest_instance
								   : r->highest_decided;

	if (r->disks_intact && r->disks_intact >= r->majority)
		atomic_store(&v->pre_start_epoch, newest);
}

void rf_volume_update_bound(struct rf_volume *v, const struct rf_claim_read *r)
{
	if (atomic_load(&v->pre_start_epoch) == UINT64_MAX)
		set_pre_start_epoch(v, r);
}

/*
 * Checks on the quorum disks whether a connecting NBD client owns the epoch that it presents.
 * The same read also determines the highest epoch from before the server's start
 * (pre_start_epoch). A second read is avoided because the client is waiting and may time out.
 */
void rf_volume_check_claim(struct rf_target *t, struct rf_volume *v, const struct rf_owner *o,
			   struct rf_claim_read *r)
{
	rf_migrate_read_claim(t, v->number, o, o->epoch <= atomic_load(&v->pre_start_epoch), r);
	rf_volume_update_bound(v, r);
}

/* Returns 0 if the result `rc` of reading a state file is no error, or `rc` with a message. */
static int report_state_error(const struct rf_target *t, const struct rf_volume *v,
			      enum rf_state_dir_file kind, int rc, char *err, size_t err_bytes)
{
	char path[RF_STATE_DIR_PATH_BYTES] = "(unknown path)";

	if (rc >= 0)
		return 0;
	rf_state_dir_get_path(t, v, kind, path);
	if (rc == -EINVAL)
		return REPORT_VOLUME_ERROR(
			v, err, err_bytes, rc,
			"The state file %s is corrupt. Make sure that no former leader is "
			"still using the volume, then remove the file and restart the server.",
			path);
	return REPORT_VOLUME_ERROR(v, err, err_bytes, rc, "Failed to read %s: %s", path,
				   rf_error_text(-rc));
}

static int read_state_record(const struct rf_target *t, const struct rf_volume *v,
			     enum rf_state_dir_file kind, struct rf_owner *o, int *status,
			     char *err, size_t err_bytes)
{
	return report_state_error(t, v, kind, rf_state_dir_read(t, v, kind, o, status), err,
				  err_bytes);
}

/*
 * Sets the lowest epoch that the volume accepts after the server starts. Returns 0, or -errno
 * with a message in `err`.
 *
 * The value comes from the quorum disks and state-dir, never from a client. If the disks show a
 * lower epoch than state-dir, they were rolled back, so the epoch from state-dir is used.
 *
 * If the disks do not respond for one volume, they are skipped for the remaining volumes to
 * keep the startup short. They are read again when a client connects.
 */
static int init_epoch_floor(struct rf_target *t, struct rf_volume *v, char *err,
			    size_t err_bytes)
{
	struct rf_epoch_lock_view view = {.state = RF_EPOCH_LOCK_IDLE};
	struct rf_claim_read r = {0};
	struct rf_owner ended, served;
	int status, rc = read_state_record(t, v, RF_STATE_DIR_CLOSED, &ended, &status, err,
					   err_bytes);

	if (!rc)
		rc = read_state_record(t, v, RF_STATE_DIR_SERVED, &served, &status, err,
				       err_bytes);
	if (!rc)
		rc = report_state_error(t, v, RF_STATE_DIR_WRITERS,
					rf_state_dir_load_writers(t, v), err, err_bytes);
	if (rc)
		return rc;
	v->synced_epoch = status == RF_SERVED_UNSYNCED ? 0 : served.epoch;
	if (status == RF_SERVED_UNSYNCED && served.epoch > ended.epoch) {
		nbdkit_error("volume %s: The previous server process did not record a final "
			     "sync at shutdown. Epoch %" PRIu64
			     " may have lost unflushed writes and has ended. Continuing, but "
			     "writes are accepted only after the next leader election.",
			     v->name, served.epoch);
		ended = served;
	}
	if (!t->disks_unresponsive)
		rf_claim_read_facts(&t->initial, v->number, &r);
	t->disks_unresponsive = r.disks_read < rf_area_majority(&t->initial.area);
	atomic_store(&v->pre_start_epoch, UINT64_MAX);
	set_pre_start_epoch(v, &r);
	view.owner.epoch = r.highest_decided;
	if (served.epoch > view.owner.epoch)
		view.owner.epoch = served.epoch;
	if (ended.epoch && ended.epoch >= view.owner.epoch) {
		view.state = RF_EPOCH_LOCK_ENDED;
		view.owner = ended;
	}
	rf_epoch_lock_set(&v->epoch_lock, &view);
	return 0;
}

struct rf_epoch_lock_view rf_volume_get_view(struct rf_volume *v)
{
	struct rf_epoch_lock_view view = rf_epoch_lock_get_view(&v->epoch_lock);

	if (view.state == RF_EPOCH_LOCK_SERVING && rf_sync_get_error(v->sync))
		view.state = RF_EPOCH_LOCK_ENDED;
	return view;
}

bool rf_volume_end_epoch(const struct rf_target *t, struct rf_volume *v,
			 const struct rf_owner *o)
{
	int error;

	rf_epoch_lock_switch(&v->epoch_lock, o, RF_EPOCH_LOCK_ENDED, v->sync, &error);
	if (error)
		rf_write_loss_report(t, v);
	return !error;
}

/*
 * start_volume() returns VOLUME_ABSENT if the quorum area has no volume of the configured name
 * and `ringfence change` has modified the area. The volume was probably removed or renamed, so
 * the NBD server starts without it.
 */
#define VOLUME_ABSENT 1

/*
 * Finds a volume in the quorum area and opens its devices. Returns 0, VOLUME_ABSENT, or -errno
 * with a message in `err`.
 */
static int start_volume(struct rf_target *t, struct rf_volume *v, char *err, size_t err_bytes)
{
	struct rf_volume_desc desc;
	int rc = rf_descriptor_find(t, v, &desc);

	if (rc == -ENOENT && t->initial.area.super.changes)
		return VOLUME_ABSENT;
	if (rc == -EIO)
		return REPORT_VOLUME_ERROR(
			v, err, err_bytes, rc,
			"The quorum area has no volume of that name among its readable volume "
			"records, but some records are unreadable. Run `ringfence verify`.");
	if (rc)
		return REPORT_VOLUME_ERROR(
			v, err, err_bytes, rc,
			"The quorum area has no volume of that name. Run `ringfence dump "
			"--record superblock DEVICE` to list the volumes.");
	rc = open_volume_devices(t, v, &desc, err, err_bytes);
	if (rc)
		return rc;
	rf_cache_init(&v->cache);
	v->identity = rf_identity_load(t, v);
	v->record_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	rc = rf_epoch_lock_init(&v->epoch_lock);
	if (rc)
		return REPORT_VOLUME_ERROR(v, err, err_bytes, rc,
					   "Failed to initialize an internal thread lock: %s",
					   rf_error_text(-rc));
	rc = rf_write_loss_load(t, v);
	if (rc)
		return REPORT_VOLUME_ERROR(v, err, err_bytes, rc,
					   "Failed to read the volume's state files in %s: %s",
					   t->state_dir, rf_error_text(-rc));
	return init_epoch_floor(t, v, err, err_bytes);
}

/* Remove a volume that was not started from the list. */
static void skip_volume(struct rf_target *t, struct rf_volume *v)
{
	nbdkit_error("volume %s: The quorum area has no volume of that name. It may have been "
		     "removed or renamed. Continuing without this volume. Remove or change the "
		     "volume= parameter.",
		     v->name);
	rf_volume_stop(v);
	t->volumes--;
	memmove(v, v + 1, (size_t)(t->volume + t->volumes - v) * sizeof(*v));
}

static bool is_duplicate_volume(const struct rf_target *t, const struct rf_volume *v)
{
	for (const struct rf_volume *other = t->volume; other < v; other++)
		if (other->number == v->number)
			return true;
	return false;
}

static void bind_volumes(const struct rf_target *t)
{
	for (const struct rf_volume *v = t->volume; v < t->volume + t->volumes; v++) {
		int rc = rf_state_dir_bind(t, v);

		if (rc)
			nbdkit_error("volume %s: Failed to record the volume name in %s: %s. "
				     "Continuing, but the server may not find the volume after "
				     "a rename. Check the permissions and free space of the "
				     "directory.",
				     v->name, t->state_dir, rf_error_text(-rc));
	}
}

int rf_volumes_start(struct rf_target *t)
{
	struct rf_volume *v = t->volume;
	char err[1024];

	while (t->volumes && v < t->volume + t->volumes) {
		int rc = start_volume(t, v, err, sizeof(err));

		if (rc == VOLUME_ABSENT) {
			skip_volume(t, v);
			continue;
		}
		if (!rc && is_duplicate_volume(t, v))
			rc = REPORT_VOLUME_ERROR(v, err, sizeof(err), -EINVAL,
						 "The volume is listed in two volume= "
						 "parameters. Remove one of them.");
		if (rc) {
			nbdkit_error("%s", err);
			return -1;
		}
		v++;
	}
	bind_volumes(t);
	return 0;
}

void rf_volume_stop(struct rf_volume *v)
{
	for (uint32_t i = 0; i < v->devices; i++) {
		struct rf_device *d = &v->device[i];

		free(d->path);
		if (d->fd < 0)
			continue;
		rf_sync_close(&d->sync);
		close(d->fd);
	}
	free(v->device);
	v->device = NULL;
	v->devices = 0;
}
