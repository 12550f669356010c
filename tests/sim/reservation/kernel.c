/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the reservation driver's system calls with the results that Linux returns. The
 * program is linked with --wrap. Each command gets one attempt (see
 * fence/fencer/reservation/scsi.c and fence/fencer/reservation/nvme.c).
 */
#include <errno.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "daemon/lib/sys/uevents.h"
#include "fence/fencer/reservation/marks.h"
#include "fence/fencer/reservation/reservation.h"
#include "world.h"

#define FILES_MAX 128u
#define FIRST_FILE 1000
#define BLOCKS_MAX 64u
#define QEMU_BYTES_MAX 8192u

static struct file {
	struct host *host; /* This pointer is NULL in an unused entry. */
	struct path *path; /* This pointer is NULL unless the file is a disk. */
	uint64_t diskseq;
	enum mark { MARK_NONE, MARK_SHARED, MARK_ON_HOLD } mark; /* See marks.h. */
} files[FILES_MAX];

/* These are the heap blocks of each fencer process. */
static void *blocks[HOSTS_MAX][BLOCKS_MAX];

typeof(calloc) __real_calloc, __wrap_calloc;
typeof(free) __real_free, __wrap_free;

static void replace_block(const void *old, void *new)
{
	void **list = blocks[running->host->number];

	for (unsigned i = 0; i < BLOCKS_MAX; i++)
		if (list[i] == old) {
			list[i] = new;
			return;
		}
	if (new)
		report_violation("the fencer of host %u leaks memory",
				 running->host->number + 1);
}

void *__wrap_calloc(size_t count, size_t bytes)
{
	void *block = __real_calloc(count, bytes);

	if (running)
		replace_block(NULL, block);
	return block;
}

void __wrap_free(void *block)
{
	if (running)
		replace_block(block, NULL);
	__real_free(block);
}

void kernel_reap(struct host *h)
{
	for_each_path (p, h)
		p->has_orphaned_mark &= scsi_has_orphan(h);
	for (struct file *f = files; f < files + FILES_MAX; f++)
		if (f->host == h) {
			if (f->mark)
				f->path->has_orphaned_mark = true;
			*f = (struct file){0};
		}
	for (unsigned i = 0; i < BLOCKS_MAX; i++) {
		__real_free(blocks[h->number][i]);
		blocks[h->number][i] = NULL;
	}
}

static int new_file(struct path *p)
{
	for (unsigned i = 0; i < FILES_MAX; i++)
		if (!files[i].host) {
			files[i] =
				(struct file){running->host, p, p ? p->diskseq : 0, MARK_NONE};
			return FIRST_FILE + (int)i;
		}
	report_violation("the fencer of host %u leaks descriptors", running->host->number + 1);
	errno = EMFILE;
	return -1;
}

static struct file *file_of(int fd)
{
	return fd >= FIRST_FILE && fd < FIRST_FILE + (int)FILES_MAX ? &files[fd - FIRST_FILE]
								    : NULL;
}

int rf_pr_mark_command(const struct rf_pr_blockdev *disk, bool is_hold_stable)
{
	struct path *p = &running->host->path[disk->minor];
	const int fd = new_file(p);

	if (fd >= 0)
		file_of(fd)->mark =
			is_hold_stable && p->is_withdrawn ? MARK_ON_HOLD : MARK_SHARED;
	return fd;
}

/* The descriptors of a killed process stay open until its last command has ended. */
bool rf_pr_has_orphaned_mark(const struct rf_pr_blockdev *disk)
{
	return running->host->path[disk->minor].has_orphaned_mark &&
	       scsi_has_orphan(running->host);
}

bool rf_pr_is_hold_marked(const struct rf_pr_blockdev *disk)
{
	const struct path *p = &running->host->path[disk->minor];

	for (const struct file *f = files; f < files + FILES_MAX; f++)
		if (f->path == p && f->mark == MARK_ON_HOLD)
			return true;
	return p->is_withdrawn && rf_pr_has_orphaned_mark(disk);
}

int rf_pr_load_failures(const char *device, struct rf_pr_failures *f)
{
	(void)device;
	*f = running->host->failures;
	return 0;
}

void rf_pr_store_failures(const char *device, const struct rf_pr_failures *f)
{
	(void)device;
	running->host->failures = *f;
}

int rf_uevents_open(void)
{
	return new_file(NULL);
}

bool rf_pr_has_new_disk(int fd)
{
	struct host *h = file_of(fd)->host;
	const bool has_event = h->has_new_disk;

	h->has_new_disk = false;
	return has_event;
}

typeof(epoll_create1) __wrap_epoll_create1;
int __wrap_epoll_create1(int flags)
{
	(void)flags;
	return new_file(NULL);
}

typeof(epoll_ctl) __wrap_epoll_ctl;
int __wrap_epoll_ctl(int epoll, int operation, int fd, struct epoll_event *event)
{
	(void)epoll, (void)operation, (void)fd, (void)event;
	return 0;
}

int __wrap_stat(const char *name, struct stat *st);
int __wrap_stat(const char *name, struct stat *st)
{
	(void)name;
	memset(st, 0, sizeof(*st));
	st->st_mode = S_IFBLK;
	st->st_rdev = MAP_NUMBER;
	return 0;
}

int __real_open(const char *name, int flags, ...);
int __wrap_open(const char *name, int flags, ...);
int __wrap_open(const char *name, int flags, ...)
{
	if (!running) /* libgcov writes its counters at exit. */
		return __real_open(name, flags, 0666);
	for_each_path (p, running->host)
		if (!strncmp(name, "/dev/sd", 7) && name[7] == (char)('a' + p->minor))
			return new_file(p);
	errno = ENOENT;
	return -1;
}

int __wrap_fstat(int fd, struct stat *st);
int __wrap_fstat(int fd, struct stat *st)
{
	memset(st, 0, sizeof(*st));
	st->st_mode = S_IFBLK;
	st->st_rdev = makedev(DISK_MAJOR, file_of(fd)->path->minor);
	return 0;
}

int __wrap_close(int fd);
int __wrap_close(int fd)
{
	if (file_of(fd))
		memset(file_of(fd), 0, sizeof(struct file));
	return 0;
}

/*
 * A command timeout resets the logical unit (scsi_error.c) or drops the controller's connection
 * (nvme_tcp_timeout()), which also disrupts data I/O. No command may therefore have a shorter
 * timeout than data I/O.
 */
static void check_command_timeout(bool is, unsigned ms)
{
	if (is)
		report_violation("a command with a time-out of %u ms may reset its device", ms);
}

static int sg_io(struct path *p, struct sg_io_hdr *io)
{
	const uint64_t sent_at = now;
	struct pr_command o;
	struct result r;

	if (!decode_sg_io(io, &o))
		report_violation("the fencer sends the SCSI command 0x%02x", *io->cmdp);
	if (io->dxfer_len > QEMU_BYTES_MAX)
		report_violation("QEMU rejects a reservation command of %u bytes",
				 io->dxfer_len);
	check_command_timeout(io->timeout < SD_TIMEOUT_MS, io->timeout);
	scsi_attempt(p, &o, &r);
	io->duration = (unsigned)((now - sent_at) / MS);
	complete_sg_io(io, &r);
	return 0;
}

static int reset_lun(struct path *p)
{
	struct result r;

	scsi_attempt(
		p, &(struct pr_command){.action = OUT_RESET, .timeout_us = SD_TIMEOUT_MS * MS},
		&r);
	errno = EIO;
	return r.host ? -1 : 0;
}

static int pr_ioctl(struct path *p, unsigned long request, const void *what)
{
	struct pr_command o;
	struct result r;

	errno = ENOTTY;
	if (!mix.array.nvme || !decode_pr_ioctl(request, what, &o))
		return -1;
	scsi_attempt(p, &o, &r);
	return complete_pr_ioctl(&r, mix.old_kernel);
}

static int nvme_command(struct path *p, struct nvme_passthru_cmd *c)
{
	struct pr_command o;
	struct result r;
	const int status = decode_nvme_command(c, &o);

	check_command_timeout(c->timeout_ms && c->timeout_ms < SD_TIMEOUT_MS, c->timeout_ms);
	if (status)
		return status;
	scsi_attempt(p, &o, &r);
	return complete_nvme_command(c, &r);
}

int __wrap_ioctl(int fd, unsigned long request, ...);
int __wrap_ioctl(int fd, unsigned long request, ...)
{
	struct file *f = file_of(fd);
	va_list ap;
	void *what;

	va_start(ap, request);
	what = va_arg(ap, void *);
	va_end(ap);
	if (f->diskseq != f->path->diskseq) { /* The disk has been removed. */
		errno = ENODEV;
		return -1;
	}
	switch (request) {
	case SG_IO:
		errno = ENOTTY;
		return mix.array.nvme ? -1 : sg_io(f->path, what);
	case SG_SCSI_RESET:
		return reset_lun(f->path);
	case NVME_IOCTL_ADMIN_CMD: /* Identify Namespace reports all types. Bit 0 is PTPL. */
		((uint8_t *)(uintptr_t)((struct nvme_passthru_cmd *)what)->addr)[31] = // NOLINT
			0xfe | mix.array.aptpl;
		return 0;
	case BLKSSZGET:
		*(int *)what = 512;
		return 0;
	case NVME_IOCTL_ID:
		return 1;
	case NVME_IOCTL_IO_CMD:
		return nvme_command(f->path, what);
	default:
		return pr_ioctl(f->path, request, what);
	}
}

int __wrap_timerfd_create(int clock, int flags);
int __wrap_timerfd_create(int clock, int flags)
{
	(void)clock, (void)flags;
	return new_file(NULL);
}

int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *t,
			   struct itimerspec *old);
int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *t,
			   struct itimerspec *old)
{
	(void)flags, (void)old;
	fencer_set_timer(file_of(fd)->host, (uint64_t)t->it_value.tv_sec * SECOND +
						    (uint64_t)t->it_value.tv_nsec / 1000);
	return 0;
}

ssize_t __wrap_read(int fd, void *to, size_t bytes);
ssize_t __wrap_read(int fd, void *to, size_t bytes)
{
	struct host *h = file_of(fd)->host;

	errno = EAGAIN;
	if (h->timer_at > now)
		return -1;
	h->timer_at = NEVER;
	memset(to, 1, bytes);
	return (ssize_t)bytes;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *t);
int __wrap_clock_gettime(clockid_t clock, struct timespec *t)
{
	(void)clock;
	*t = (struct timespec){.tv_sec = (time_t)(now / SECOND),
			       .tv_nsec = (long)(now % SECOND) * 1000};
	return 0;
}

int __wrap_nanosleep(const struct timespec *t, struct timespec *left);
int __wrap_nanosleep(const struct timespec *t, struct timespec *left)
{
	(void)left;
	fiber_sleep((uint64_t)t->tv_sec * SECOND + (uint64_t)t->tv_nsec / 1000);
	return 0;
}
