/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Durable, or failed for good (sync.h). */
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

/* ---- open files ---- */

/* By the descriptor, not by the path: that may lead elsewhere by now. */
static int open_again(int fd)
{
	struct flock shared = {.l_type = F_RDLCK, .l_whence = SEEK_SET};
	char path[64];
	int again, rc;

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	again = open(path, O_RDWR | O_CLOEXEC);
	if (again < 0 || !fcntl(again, F_OFD_SETLK, &shared))
		return again < 0 ? -errno : again;
	rc = -errno;
	close(again);
	return rc;
}

int rf_durable_open(struct rf_durable *d, int fd)
{
	struct stat st;
	unsigned i;

	memset(d, 0, sizeof(*d));
	d->first = d;
	d->device = !fstat(fd, &st) && S_ISBLK(st.st_mode);
	for (i = 0; i <= RF_LANES; i++) {
		pthread_mutex_init(&d->lane[i].lock, NULL);
		d->lane[i].fd = -1;
	}
	for (i = 0; i <= RF_LANES; i++) {
		d->lane[i].fd = open_again(fd);
		if (d->lane[i].fd < 0)
			return d->lane[i].fd;
	}
	return 0;
}

void rf_durable_close(struct rf_durable *d)
{
	unsigned i;

	for (i = 0; i <= RF_LANES; i++) {
		if (d->lane[i].fd >= 0)
			close(d->lane[i].fd);
		d->lane[i].fd = -1;
	}
}

void rf_durable_join(struct rf_durable *last, struct rf_durable *d)
{
	last->further = d;
	d->first = last->first;
}

/* ---- the first failure ---- */

int rf_durable_error(const struct rf_durable *d)
{
	return atomic_load(&d->first->error);
}

void rf_durable_fail(struct rf_durable *d, int error)
{
	int none = 0;

	atomic_compare_exchange_strong(&d->first->error, &none, error);
}

/* ---- lanes ---- */

static struct rf_lane *take(struct rf_durable *d)
{
	unsigned first = atomic_fetch_add(&d->next, 1), i;

	for (i = 0; i < RF_LANES; i++) {
		struct rf_lane *l = &d->lane[(first + i) % RF_LANES];

		if (!pthread_mutex_trylock(&l->lock))
			return l;
	}
	pthread_mutex_lock(&d->lane[first % RF_LANES].lock);
	return &d->lane[first % RF_LANES];
}

/* A failure is known before the lane is free: its file will not tell of it again. And
 * who saw none, but ends after it, vouches for nothing. */
static int give(struct rf_durable *d, struct rf_lane *l, int rc)
{
	if (rc)
		rf_durable_fail(d, rc);
	pthread_mutex_unlock(&l->lock);
	return rf_durable_error(d);
}

int rf_durable_sync(struct rf_durable *d)
{
	struct rf_lane *l = take(d);

	return give(d, l, fdatasync(l->fd) ? -errno : 0);
}

int rf_durable_sync_all(struct rf_durable *first)
{
	for (struct rf_durable *d = first; d; d = d->further)
		rf_durable_sync(d);
	return rf_durable_error(first);
}

/* A full file system refuses the write itself, and nothing is lost by that. The error does
 * not say so; an open file that is told of lost writes for itself does. */
static bool refused(struct rf_durable *d, int error)
{
	struct rf_lane *witness = &d->lane[RF_LANES];
	int rc;

	if (d->device || (error != -ENOSPC && error != -EDQUOT))
		return false;
	pthread_mutex_lock(&witness->lock);
	rc = fdatasync(witness->fd);
	pthread_mutex_unlock(&witness->lock);
	return !rc;
}

int rf_durable_write(struct rf_durable *d, const void *buf, size_t bytes, uint64_t offset)
{
	struct rf_lane *l = take(d);
	int rc = rf_write_all(l->fd, buf, bytes, offset, RWF_DSYNC);
	int failed = give(d, l, rc && !refused(d, rc) ? rc : 0);

	return failed ? failed : rc;
}
