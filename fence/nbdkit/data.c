/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles read, write, zero, trim and flush requests for the data of a volume. Every request
 * that changes data or confirms its durability holds the epoch lock for reading, from the epoch
 * check until its system call returns.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <unistd.h>

#include "plugin.h"

static int reject_fenced_request(struct rf_export *e, enum rf_refusal why)
{
	struct rf_volume *v = e->volume;

	rf_reject_log(&v->refused, why, v->name, &e->conn,
		      rf_epoch_lock_get_view(&v->epoch_lock).owner.epoch);
	return -ESHUTDOWN;
}

/*
 * Checks that the connection's epoch may still write. On success, returns 0 and holds the epoch
 * lock until end_write_request(), so the epoch cannot change during the request. Otherwise
 * returns -ESHUTDOWN. If the epoch has ended, the refusal is counted under the reason `kind`.
 */
static int begin_write_request(struct rf_export *e, enum rf_refusal kind)
{
	struct rf_volume *v = e->volume;

	if (!rf_restart_mark_unsynced(e->target, v, &e->owner))
		return reject_fenced_request(e, RF_REFUSE_SYNC);
	rf_cache_validate(v, e->owner.epoch);
	while (rf_epoch_lock_enter(&v->epoch_lock, &e->owner)) {
		if (!rf_sync_get_error(v->sync) &&
		    rf_writer_is_checked(e, kind != RF_REFUSE_FLUSH)) {
			atomic_fetch_add_explicit(&v->admitted, 1, memory_order_relaxed);
			return 0;
		}
		rf_epoch_lock_leave(&v->epoch_lock);
		if (rf_sync_get_error(v->sync))
			break;
		if (!rf_writer_check(e))
			return reject_fenced_request(e, RF_REFUSE_REPLACED);
	}
	return reject_fenced_request(e, rf_sync_get_error(v->sync) ? RF_REFUSE_SYNC : kind);
}

/*
 * Releases the epoch lock and returns the result of the request. If the request failed and the
 * device has lost writes, the error is replaced with -EIO. The lost data may belong to any
 * earlier request, so retrying this request would not restore it.
 */
static int end_write_request(struct rf_export *e, int rc)
{
	struct rf_volume *v = e->volume;

	rf_epoch_lock_leave(&v->epoch_lock);
	if (!rc || !rf_sync_get_error(v->sync))
		return rc;
	rf_write_loss_report(e->target, v);
	return -EIO;
}

static int read_volume_device(const struct rf_device *d, void *buf, uint32_t count,
			      uint64_t offset)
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
		struct rf_epoch_lock_view view = rf_volume_get_view(v);

		if (rf_epoch_lock_compare(&view, &e->owner) != RF_EPOCH_LOCK_SAME)
			return reject_fenced_request(e, RF_REFUSE_READ);
	}
	rf_cache_validate(v, e->owner.epoch);
	pthread_rwlock_rdlock(&v->cache.read_lock);
	rc = read_volume_device(e->device, buf, count, offset);
	pthread_rwlock_unlock(&v->cache.read_lock);
	return rc;
}

int rf_data_write(struct rf_export *e, const void *buf, uint32_t count, uint64_t offset,
		  bool fua)
{
	int rc = begin_write_request(e, RF_REFUSE_WRITE);

	if (rc)
		return rc;
	offset += e->device->offset_bytes;
	return end_write_request(e, fua ? rf_sync_write(&e->device->sync, buf, count, offset)
					: rf_write_all(e->device->fd, buf, count, offset, 0));
}

/*
 * Calls fallocate() on the device. Returns 0 or -errno, and -EOPNOTSUPP if the alignment or the
 * filesystem does not allow the operation. A zero request then falls back to ordinary writes,
 * and a trim request does nothing.
 */
static int run_fallocate(struct rf_export *e, int mode, uint32_t count, uint64_t offset,
			 bool fua)
{
	if (fallocate(e->device->fd, mode | FALLOC_FL_KEEP_SIZE,
		      (off_t)(e->device->offset_bytes + offset), count))
		return errno == EINVAL || errno == ENOTTY ? -EOPNOTSUPP : -errno;
	return fua ? rf_sync_device(&e->device->sync) : 0;
}

int rf_data_zero(struct rf_export *e, uint32_t count, uint64_t offset, bool may_trim, bool fua)
{
	int mode = may_trim ? FALLOC_FL_PUNCH_HOLE : FALLOC_FL_ZERO_RANGE;
	int rc = begin_write_request(e, RF_REFUSE_ZERO);

	return rc ? rc : end_write_request(e, run_fallocate(e, mode, count, offset, fua));
}

int rf_data_trim(struct rf_export *e, uint32_t count, uint64_t offset, bool fua)
{
	int rc = begin_write_request(e, RF_REFUSE_TRIM);

	if (rc)
		return rc;
	rc = run_fallocate(e, FALLOC_FL_PUNCH_HOLE, count, offset, fua);
	/* A trim request is only a hint, so it succeeds on a device without discard support. */
	return end_write_request(e, rc == -EOPNOTSUPP ? 0 : rc);
}

int rf_data_flush(struct rf_export *e)
{
	/*
	 * A flush must fail after its epoch has ended, because success would imply that the
	 * refused writes are durable.
	 */
	int rc = begin_write_request(e, RF_REFUSE_FLUSH);

	return rc ? rc : end_write_request(e, rf_sync_device(&e->device->sync));
}
