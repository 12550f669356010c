/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A volume's devices, and what is known of it when the plugin starts. */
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

__attribute__((format(printf, 6, 7))) static int refuse_at(const struct rf_volume *v,
							   const char *path, char *err,
							   size_t err_bytes, int error,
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

#define refuse(v, ...) refuse_at(v, (v)->path, __VA_ARGS__)

/* ---- the device ---- */

static int device_size(int fd, uint64_t *bytes)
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

static bool same_device(int a, int b)
{
	struct stat x, y;

	if (fstat(a, &x) || fstat(b, &y))
		return true; /* in doubt, assume the worst */
	if (S_ISBLK(x.st_mode) && S_ISBLK(y.st_mode))
		return x.st_rdev == y.st_rdev;
	return x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* Data that reached into the area would let any writer rewrite the rules. */
static bool overlaps_area(const struct rf_target *t, const struct rf_device *d)
{
	const struct rf_area *a = &t->initial.area;

	rf_each_disk (&a->store, a->present, i)
		if (same_device(a->fd[i], d->fd) &&
		    d->offset_bytes < a->offset[i] + rf_area_bytes(a) &&
		    a->offset[i] < d->offset_bytes + d->bytes)
			return true;
	return false;
}

static int place_data(struct rf_target *t, struct rf_volume *v, struct rf_device *d,
		      const struct rf_volume_desc *desc, char *err, size_t err_bytes)
{
	uint64_t size = 0, offset = desc->data_offset_bytes;
	uint64_t bytes = desc->data_bytes;
	int rc = device_size(d->fd, &size);

	if (rc)
		return refuse_at(v, d->path, err, err_bytes, rc,
				 "neither a block device nor a file");
	if (offset >= size || bytes > size - offset)
		return refuse_at(v, d->path, err, err_bytes, -EINVAL,
				 "its data lies at %" PRIu64 "+%" PRIu64
				 ", the device has only %" PRIu64
				 " bytes: it was cut, or is another one",
				 offset, bytes, size);
	d->offset_bytes = offset;
	d->bytes = bytes ? bytes : size - offset;
	if (d->bytes > INT64_MAX - offset)
		return refuse_at(v, d->path, err, err_bytes, -EFBIG, "too large");
	if (overlaps_area(t, d))
		return refuse_at(v, d->path, err, err_bytes, -EINVAL,
				 "its data would overlap the quorum area on the same device");
	return 0;
}

static int open_device(struct rf_volume *v, struct rf_device *d, char *err, size_t err_bytes)
{
	/* Held until the last system call of this process has ended, a killed
	 * one's stuck writes included: no second server can serve beside them.
	 * Alone first, then shared between the open files of this one. */
	struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
	int rc;

	d->fd = open(d->path, O_RDWR | O_CLOEXEC);
	if (d->fd < 0)
		return refuse_at(v, d->path, err, err_bytes, -errno, "cannot open: %s",
				 rf_error_text(errno));
	if (fcntl(d->fd, F_OFD_SETLK, &lock)) {
		bool twice = false;

		rc = -errno;
		for (const struct rf_device *before = v->device; before < d; before++)
			twice |= same_device(before->fd, d->fd);
		close(d->fd);
		d->fd = -1;
		return refuse_at(
			v, d->path, err, err_bytes, rc,
			twice ? "this device is given twice"
			      : "locked: another server has it, or a write of a killed one has "
				"not ended; wait for it");
	}
	lock.l_type = F_RDLCK;
	fcntl(d->fd, F_OFD_SETLK, &lock);
	rc = rf_durable_open(&d->durable, d->fd);
	if (rc)
		return refuse_at(v, d->path, err, err_bytes, rc, "cannot open it again: %s",
				 rf_error_text(-rc));
	return 0;
}

static int check_identity(const struct rf_target *t, struct rf_volume *v,
			  const struct rf_volume_desc *desc, char *err, size_t err_bytes)
{
	char id[RF_DEVICE_ID_BYTES];

	if (rf_descriptor_matches_device(t, desc, v->device->fd, id))
		return 0;
	refuse_at(v, v->device->path, err, err_bytes, 0,
		  "the device has identity %s, but the volume was formatted on %s. It may be a "
		  "snapshot, a clone or the wrong LUN. Correct the path, or add "
		  "accept-device=%s if this is the right device",
		  id, desc->device_id, id);
	if (rf_target_is_strict(t))
		return -EMEDIUMTYPE;
	nbdkit_error("%s (serving it because the area predates this check)", err);
	v->is_wrong_device = true;
	return 0;
}

/* The descriptor is about the first; the others are served whole. */
static int open_devices(struct rf_target *t, struct rf_volume *v,
			const struct rf_volume_desc *desc, char *err, size_t err_bytes)
{
	static const struct rf_volume_desc whole;
	int rc = 0;

	v->durable = &v->device->durable;
	for (uint32_t i = 0; i < v->devices && !rc; i++) {
		struct rf_device *d = &v->device[i];

		rc = open_device(v, d, err, err_bytes);
		if (!rc && i)
			rf_durable_join(&d[-1].durable, &d->durable);
		if (!rc)
			rc = place_data(t, v, d, i ? &whole : desc, err, err_bytes);
	}
	return rc ? rc : check_identity(t, v, desc, err, err_bytes);
}

/* ---- what was before ---- */

/*
 * What this target served before is not known: every epoch that anybody may have owned
 * by then could have been served and shut here, so such an epoch is taken up again only
 * while its owner's slot shows the gate open (claim_read.h), and not at all if the
 * state-dir remembers that it ended. A record that cannot be read may name any epoch, so
 * the bound waits until none is left.
 */
static void set_bound(struct rf_volume *v, const struct rf_claim_read *r)
{
	uint64_t newest = r->highest_instance > r->highest_decided ? r->highest_instance
								   : r->highest_decided;

	if (r->disks_whole && r->disks_whole >= r->majority)
		atomic_store(&v->before_start, newest);
}

void rf_volume_learn(struct rf_volume *v, const struct rf_claim_read *r)
{
	if (atomic_load(&v->before_start) == UINT64_MAX)
		set_bound(v, r);
}

/* One read for all that it tells: whoever waits for it has a limit of its own. */
void rf_volume_ask(struct rf_target *t, struct rf_volume *v, const struct rf_owner *o,
		   struct rf_claim_read *r)
{
	rf_claim_now(t, v->number, o, o->epoch <= atomic_load(&v->before_start), r);
	rf_volume_learn(v, r);
}

static int recall(const struct rf_target *t, const struct rf_volume *v,
		  enum rf_memory_kind kind, struct rf_owner *o, int *status, char *err,
		  size_t err_bytes)
{
	char path[RF_MEMORY_PATH_BYTES] = "its file in state-dir";
	int rc = rf_memory_read(t, v, kind, o, status);

	if (rc >= 0)
		return 0;
	rf_memory_path(t, v, kind, path);
	if (rc == -EINVAL)
		return refuse(
			v, err, err_bytes, rc,
			"%s is damaged; remove it once no client of an older epoch is left",
			path);
	return refuse(v, err, err_bytes, rc, "cannot read %s: %s", path, rf_error_text(-rc));
}

/*
 * The floor comes from the disk and from what was written down here, never from a client.
 * Where the disk is the lower of the two it went back, and is not followed. Disks that do not
 * answer hold up the start once, not for each volume: they are asked again when somebody comes.
 */
static int set_floor(struct rf_target *t, struct rf_volume *v, char *err, size_t err_bytes)
{
	struct rf_latch_view view = {.state = RF_LATCH_IDLE};
	struct rf_claim_read r = {0};
	struct rf_owner ended, served;
	int status, rc = recall(t, v, RF_MEMORY_SHUT, &ended, &status, err, err_bytes);

	if (!rc)
		rc = recall(t, v, RF_MEMORY_SERVED, &served, &status, err, err_bytes);
	if (rc)
		return rc;
	v->has_served_record = served.epoch != 0;
	v->synced_epoch = status == RF_SERVED_UNSYNCED ? 0 : served.epoch;
	if (status == RF_SERVED_UNSYNCED && served.epoch > ended.epoch) {
		nbdkit_error(
			"volume %s: the previous server did not record a final sync. Epoch "
			"%" PRIu64 " may have lost unflushed writes and has ended "
			"(serving later epochs)",
			v->name, served.epoch);
		ended = served;
	}
	if (!t->silent)
		rf_claim_look(&t->initial, v->number, &r);
	t->silent = r.disks_read < rf_area_majority(&t->initial.area);
	atomic_store(&v->before_start, UINT64_MAX);
	set_bound(v, &r);
	view.owner.epoch = r.highest_decided;
	if (served.epoch > view.owner.epoch)
		view.owner.epoch = served.epoch;
	if (ended.epoch && ended.epoch >= view.owner.epoch) {
		view.state = RF_LATCH_ENDED;
		view.owner = ended;
	}
	rf_latch_set(&v->latch, &view);
	return 0;
}

struct rf_latch_view rf_volume_view(struct rf_volume *v)
{
	struct rf_latch_view view = rf_latch_look(&v->latch);

	if (view.state == RF_LATCH_SERVING && rf_durable_error(v->durable))
		view.state = RF_LATCH_ENDED;
	return view;
}

bool rf_volume_end_epoch(const struct rf_target *t, struct rf_volume *v,
			 const struct rf_owner *o)
{
	int error;

	rf_latch_move(&v->latch, o, RF_LATCH_ENDED, v->durable, &error);
	if (error)
		rf_lost_note(t, v);
	return !error;
}

/* ---- beginning and end ---- */

#define VOLUME_ABSENT 1 /* a change of the area has removed the name of the volume */

/* Returns 0, VOLUME_ABSENT, or -errno with a line in err. */
static int start_volume(struct rf_target *t, struct rf_volume *v, char *err, size_t err_bytes)
{
	struct rf_volume_desc desc;
	int rc = rf_descriptor_find(t, v, &desc);

	if (rc == -ENOENT && t->initial.area.super.changes)
		return VOLUME_ABSENT;
	if (rc)
		return refuse(v, err, err_bytes, rc, "the area has no volume of that name%s",
			      rc == -EIO ? ", but some descriptors are unreadable. Run "
					   "`ringfence verify`"
					 : "");
	rc = open_devices(t, v, &desc, err, err_bytes);
	if (rc)
		return rc;
	rf_cache_init(&v->cache);
	v->identity = rf_identity_load(t, v);
	v->remembering = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	rc = rf_latch_init(&v->latch);
	if (rc)
		return refuse(v, err, err_bytes, rc, "cannot make its lock: %s",
			      rf_error_text(-rc));
	rc = rf_lost_begin(t, v);
	if (rc)
		return refuse(v, err, err_bytes, rc, "cannot read its files in %s: %s",
			      t->state_dir, rf_error_text(-rc));
	return set_floor(t, v, err, err_bytes);
}

/* Remove a volume that was not started from the list. */
static void skip_volume(struct rf_target *t, struct rf_volume *v)
{
	nbdkit_error("volume %s: the area has no volume of that name. It may have been removed "
		     "or renamed. Remove or change the volume= parameter (going on without it)",
		     v->name);
	rf_volume_stop(v);
	t->volumes--;
	memmove(v, v + 1, (size_t)(t->volume + t->volumes - v) * sizeof(*v));
}

static bool is_duplicate(const struct rf_target *t, const struct rf_volume *v)
{
	for (const struct rf_volume *other = t->volume; other < v; other++)
		if (other->number == v->number)
			return true;
	return false;
}

static void bind_volumes(const struct rf_target *t)
{
	for (const struct rf_volume *v = t->volume; v < t->volume + t->volumes; v++) {
		int rc = rf_memory_bind(t, v);

		if (rc)
			nbdkit_error("volume %s: cannot record its name in %s: %s. Fix the "
				     "directory (going on without it)",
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
		if (!rc && is_duplicate(t, v))
			rc = refuse(v, err, sizeof(err), -EINVAL, "the volume is given twice");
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
		rf_durable_close(&d->durable);
		close(d->fd);
	}
	free(v->device);
	v->device = NULL;
	v->devices = 0;
}
