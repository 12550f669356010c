/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Syncs the devices of a volume and treats the first sync failure as permanent. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "sync.h"

int rf_write_all(int fd, const void *buf, size_t bytes, uint64_t offset, int flags)
{
	size_t done = 0;

	while (done < bytes) {
		struct iovec v = {(char *)buf + done, bytes - done};
		ssize_t n = pwritev2(fd, &v, 1, (off_t)(offset + done), flags);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return n ? -errno : -ENOSPC;
		done += (size_t)n;
	}
	return 0;
}

/*
 * Opens the device again through /proc/self/fd, because its original path may now refer to
 * another device. Returns the new file descriptor or -errno.
 */
static int reopen_descriptor(int fd)
{
	struct flock shared = {.l_type = F_RDLCK, .l_whence = SEEK_SET};
	char path[64];
	int new_fd, rc;

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	new_fd = open(path, O_RDWR | O_CLOEXEC);
	if (new_fd < 0 || !fcntl(new_fd, F_OFD_SETLK, &shared))
		return new_fd < 0 ? -errno : new_fd;
	rc = -errno;
	close(new_fd);
	return rc;
}

int rf_sync_open(struct rf_sync *d, int fd)
{
	struct stat st;
	unsigned i;

	memset(d, 0, sizeof(*d));
	d->first = d;
	d->is_block_device = !fstat(fd, &st) && S_ISBLK(st.st_mode);
	for (i = 0; i <= RF_SYNC_FILES; i++) {
		pthread_mutex_init(&d->file[i].lock, NULL);
		d->file[i].fd = -1;
	}
	for (i = 0; i <= RF_SYNC_FILES; i++) {
		d->file[i].fd = reopen_descriptor(fd);
		if (d->file[i].fd < 0)
			return d->file[i].fd;
	}
	return 0;
}

void rf_sync_close(struct rf_sync *d)
{
	unsigned i;

	for (i = 0; i <= RF_SYNC_FILES; i++) {
		if (d->file[i].fd >= 0)
			close(d->file[i].fd);
		d->file[i].fd = -1;
	}
}

void rf_sync_link(struct rf_sync *last, struct rf_sync *d)
{
	last->next_device = d;
	d->first = last->first;
}

int rf_sync_get_error(const struct rf_sync *d)
{
	return atomic_load(&d->first->error);
}

void rf_sync_set_error(struct rf_sync *d, int error)
{
	int expected = 0;

	atomic_compare_exchange_strong(&d->first->error, &expected, error);
}

static struct rf_sync_file *lock_sync_file(struct rf_sync *d)
{
	unsigned first = atomic_fetch_add(&d->next_file, 1), i;

	for (i = 0; i < RF_SYNC_FILES; i++) {
		struct rf_sync_file *l = &d->file[(first + i) % RF_SYNC_FILES];

		if (!pthread_mutex_trylock(&l->lock))
			return l;
	}
	pthread_mutex_lock(&d->file[first % RF_SYNC_FILES].lock);
	return &d->file[first % RF_SYNC_FILES];
}

/*
 * Finishes a sync with the result `rc` and unlocks the file descriptor that it used. A failure
 * is stored before the unlock, because the kernel will not report it to the next user of the
 * descriptor. Returns the volume's first sync error or 0, so a successful sync also fails if a
 * concurrent sync has detected lost writes.
 */
static int unlock_sync_file(struct rf_sync *d, struct rf_sync_file *l, int rc)
{
	if (rc)
		rf_sync_set_error(d, rc);
	pthread_mutex_unlock(&l->lock);
	return rf_sync_get_error(d);
}

int rf_sync_device(struct rf_sync *d)
{
	struct rf_sync_file *l = lock_sync_file(d);

	return unlock_sync_file(d, l, fdatasync(l->fd) ? -errno : 0);
}

int rf_sync_all_devices(struct rf_sync *first)
{
	for (struct rf_sync *d = first; d; d = d->next_device)
		rf_sync_device(d);
	return rf_sync_get_error(first);
}

/*
 * Returns true if a write failed for lack of space and all earlier writes are intact. ENOSPC
 * and EDQUOT can also report a failed writeback of earlier data. To distinguish the two cases,
 * the function syncs a spare open file of the same device, because the kernel reports a
 * writeback error to each open file separately.
 */
static bool is_harmless_enospc(struct rf_sync *d, int error)
{
	struct rf_sync_file *witness = &d->file[RF_SYNC_FILES];
	int rc;

	if (d->is_block_device || (error != -ENOSPC && error != -EDQUOT))
		return false;
	pthread_mutex_lock(&witness->lock);
	rc = fdatasync(witness->fd);
	pthread_mutex_unlock(&witness->lock);
	return !rc;
}

int rf_sync_write(struct rf_sync *d, const void *buf, size_t bytes, uint64_t offset)
{
	struct rf_sync_file *l = lock_sync_file(d);
	int rc = rf_write_all(l->fd, buf, bytes, offset, RWF_DSYNC);
	int failed = unlock_sync_file(d, l, rc && !is_harmless_enospc(d, rc) ? rc : 0);

	return failed ? failed : rc;
}
