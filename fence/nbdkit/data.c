/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The data of a volume. Everything that can change what a later reader sees,
 * or that vouches for it (flush), runs under the reader side of the latch from
 * the look at the epoch to the end of the system call.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <unistd.h>

#include "plugin.h"

static int fenced(struct rf_export *e, enum rf_refusal why)
{
	struct rf_volume *v = e->volume;

	rf_refuse(&v->refused, why, v->name, &e->conn, rf_latch_look(&v->latch).owner.epoch);
	return -ESHUTDOWN;
}

/* Admit a request until leave(). `kind` is the counter to use if the epoch is over. Returns 0
 * or -ESHUTDOWN. */
static int enter(struct rf_export *e, enum rf_refusal kind)
{
	struct rf_volume *v = e->volume;

	if (!rf_restart_mark_unsynced(e->target, v, &e->owner))
		return fenced(e, RF_REFUSE_SYNC);
	rf_cache_validate(v, e->owner.epoch);
	while (rf_latch_enter(&v->latch, &e->owner)) {
		if (!rf_durable_error(v->durable) &&
		    rf_writer_is_checked(e, kind != RF_REFUSE_FLUSH)) {
			atomic_fetch_add_explicit(&v->admitted, 1, memory_order_relaxed);
			return 0;
		}
		rf_latch_leave(&v->latch);
		if (rf_durable_error(v->durable))
			break;
		if (!rf_writer_check(e))
			return fenced(e, RF_REFUSE_REPLACED);
	}
	return fenced(e, rf_durable_error(v->durable) ? RF_REFUSE_SYNC : kind);
}

/* What was lost may be of any request before this one: not an error to try again at. */
static int leave(struct rf_export *e, int rc)
{
	struct rf_volume *v = e->volume;

	rf_latch_leave(&v->latch);
	if (!rc || !rf_durable_error(v->durable))
		return rc;
	rf_lost_note(e->target, v);
	return -EIO;
}

static int read_device(const struct rf_device *d, void *buf, uint32_t count, uint64_t offset)
{
	uint32_t done = 0;

	while (done < count) {
		ssize_t n = pread(d->fd, (char *)buf + done, count - done,
				  (off_t)(d->offset_bytes + offset + done));

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return n ? -errno : -EIO;
		done += (uint32_t)n;
	}
	return 0;
}

int rf_data_read(struct rf_export *e, void *buf, uint32_t count, uint64_t offset)
{
	struct rf_volume *v = e->volume;
	int rc;

	if (e->target->reads_refused) {
		struct rf_latch_view view = rf_volume_view(v);

		if (rf_latch_judge(&view, &e->owner) != RF_LATCH_SAME)
			return fenced(e, RF_REFUSE_READ);
	}
	rf_cache_validate(v, e->owner.epoch);
	pthread_rwlock_rdlock(&v->cache.read_lock);
	rc = read_device(e->device, buf, count, offset);
	pthread_rwlock_unlock(&v->cache.read_lock);
	return rc;
}

int rf_data_write(struct rf_export *e, const void *buf, uint32_t count, uint64_t offset,
		  bool fua)
{
	int rc = enter(e, RF_REFUSE_WRITE);

	if (rc)
		return rc;
	offset += e->device->offset_bytes;
	return leave(e, fua ? rf_durable_write(&e->device->durable, buf, count, offset)
			    : rf_write_all(e->device->fd, buf, count, offset, 0));
}

/* Alignment and file system decide whether the kernel can; the caller falls
 * back on plain writes (zero) or on doing nothing (trim). */
static int allocate(struct rf_export *e, int mode, uint32_t count, uint64_t offset, bool fua)
{
	if (fallocate(e->device->fd, mode | FALLOC_FL_KEEP_SIZE,
		      (off_t)(e->device->offset_bytes + offset), count))
		return errno == EINVAL || errno == ENOTTY ? -EOPNOTSUPP : -errno;
	return fua ? rf_durable_sync(&e->device->durable) : 0;
}

int rf_data_zero(struct rf_export *e, uint32_t count, uint64_t offset, bool may_trim, bool fua)
{
	int mode = may_trim ? FALLOC_FL_PUNCH_HOLE : FALLOC_FL_ZERO_RANGE;
	int rc = enter(e, RF_REFUSE_ZERO);

	return rc ? rc : leave(e, allocate(e, mode, count, offset, fua));
}

int rf_data_trim(struct rf_export *e, uint32_t count, uint64_t offset, bool fua)
{
	int rc = enter(e, RF_REFUSE_TRIM);

	if (rc)
		return rc;
	rc = allocate(e, FALLOC_FL_PUNCH_HOLE, count, offset, fua);
	return leave(e, rc == -EOPNOTSUPP ? 0 : rc); /* a trim is only advice */
}

int rf_data_flush(struct rf_export *e)
{
	/* A flush that succeeded would vouch for writes that were refused. */
	int rc = enter(e, RF_REFUSE_FLUSH);

	return rc ? rc : leave(e, rf_durable_sync(&e->device->durable));
}
