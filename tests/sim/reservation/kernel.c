/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the reservation driver's system calls with the results that Linux returns. The
 * program is linked with --wrap. Each command gets one attempt (see
 * fence/fencer/reservation/scsi.c and fence/fencer/reservation/nvme.c).
 */
#include <errno.h>
#include <linux/nvme_ioctl.h>
#include <linux/pr.h>
#include <scsi/sg.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "daemon/lib/sys/uevents.h"
#include "fence/fencer/reservation/commands.h"
#include "world.h"

#define FILES_MAX 256u
#define FIRST_FILE 1000
#define DISK_MAJOR 8u
#define QEMU_BYTES_MAX 8192u

/* An open descriptor refers either to a path, as it was when opened, or to a host's timer. */
static struct file {
	struct path *path;
	uint64_t diskseq;
	struct host *timer;
} files[FILES_MAX];

void kernel_begin(void)
{
	memset(files, 0, sizeof(files));
}

static int new_file(struct file f)
{
	for (unsigned i = 0; i < FILES_MAX; i++)
		if (!files[i].path && !files[i].timer) {
			files[i] = f;
			return FIRST_FILE + (int)i;
		}
	errno = EMFILE;
	return -1;
}

static struct file *file_of(int fd)
{
	return fd >= FIRST_FILE && fd < FIRST_FILE + (int)FILES_MAX ? &files[fd - FIRST_FILE]
								    : NULL;
}

/* The simulator sends no uevents, so the driver finds new disks only by its periodic scan. */
int rf_uevents_open(void)
{
	return -1;
}

bool rf_pr_has_new_disk(int fd)
{
	(void)fd;
	return false;
}

int rf_pr_find_same_wwid(const char *sysfs, const char *wwid,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], int count)
{
	(void)sysfs, (void)wwid, (void)node;
	return count;
}

int rf_pr_find_blockdevs(const char *sysfs, uint32_t major, uint32_t minor,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], char *err,
			 size_t err_bytes)
{
	struct host *h = running->host;

	(void)sysfs, (void)major, (void)minor, (void)err, (void)err_bytes;
	for (unsigned i = 0; i < mix.paths; i++) {
		struct path *p = &h->path[i];

		node[i] = (struct rf_pr_blockdev){.major = DISK_MAJOR,
						  .minor = p->minor,
						  .diskseq = p->diskseq,
						  .map = !mix.nvme,
						  .is_nvme = mix.nvme,
						  .errors = mix.nvme ? 0 : p->errors,
						  .is_offline = p->is_offline};
		snprintf(node[i].name, sizeof(node[i].name), "%u", p->minor);
	}
	return (int)mix.paths;
}

int __wrap_stat(const char *name, struct stat *st);
int __wrap_stat(const char *name, struct stat *st)
{
	(void)name;
	memset(st, 0, sizeof(*st));
	st->st_mode = S_IFBLK;
	st->st_rdev = makedev(253, 0);
	return 0;
}

int __real_open(const char *name, int flags, ...);
int __wrap_open(const char *name, int flags, ...);
int __wrap_open(const char *name, int flags, ...)
{
	struct host *h;
	unsigned minor;

	if (!running) /* libgcov writes its counters at exit. */
		return __real_open(name, flags, 0666);
	h = running->host;
	for (unsigned i = 0; i < mix.paths; i++)
		if (sscanf(name, "/dev/%u", &minor) == 1 && h->path[i].minor == minor)
			return new_file((struct file){&h->path[i], h->path[i].diskseq, NULL});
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
	if (file_of(fd)) /* Any other descriptor is a socket of the chain. */
		memset(file_of(fd), 0, sizeof(struct file));
	return 0;
}

static uint64_t load_be64(const uint8_t *p)
{
	uint64_t v = 0;

	for (unsigned i = 0; i < 8; i++)
		v = v << 8 | p[i];
	return v;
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
	const uint8_t *cdb = io->cmdp, *out = io->dxferp;
	struct pr_command o = {
		.in = cdb[0] == 0x5e, .action = cdb[1] & 0x1f, .type = cdb[2] & 0xf};
	const uint64_t sent_at = now;
	struct result r;
	size_t bytes;

	if (!o.in) {
		o.key = load_be64(out);
		o.other = load_be64(out + 8);
		o.aptpl = out[20] & 1;
	}
	if (io->dxfer_len > QEMU_BYTES_MAX)
		report_violation("QEMU rejects a reservation command of %u bytes",
				 io->dxfer_len);
	check_command_timeout(io->timeout < SD_TIMEOUT_MS, io->timeout);
	o.timeout_us = io->timeout * MS;
	scsi_attempt(p, &o, &r);
	io->duration = (unsigned)((now - sent_at) / MS);
	running->keys_read_at =
		r.response.keys_read_at ? r.response.keys_read_at : running->keys_read_at;
	io->host_status = r.host;
	io->status = io->driver_status = 0;
	io->resid = (int)io->dxfer_len;
	if (r.host)
		return 0;
	io->status = r.response.status;
	if (io->status == SAM_CHECK) {
		const uint8_t sense[18] = {0x70,
					   0,
					   r.response.sense,
					   0,
					   0,
					   0,
					   0,
					   10,
					   0,
					   0,
					   0,
					   0,
					   r.response.asc,
					   r.response.ascq};

		io->driver_status = 8; /* DRIVER_SENSE */
		io->sb_len_wr = sizeof(sense);
		memcpy(io->sbp, sense, sizeof(sense));
	} else if (o.in) {
		bytes = r.response.bytes < io->dxfer_len ? r.response.bytes : io->dxfer_len;
		memcpy(io->dxferp, r.response.data, bytes);
		io->resid = (int)(io->dxfer_len - bytes);
	} else {
		io->resid = 0;
	}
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

/* These values are from enum pr_status in Linux 6.4, which older headers lack. */
enum {
	STS_IOERR = 0x2,
	STS_CONFLICT = 0x18,
	STS_PATH_FAILED = 0x10000,
};

static int nvme_code(const struct result *r)
{
	if (r->host)
		return 0x371; /* The command was aborted because the path is gone. */
	if (r->response.status == SAM_CONFLICT)
		return 0x4083;
	return r->response.status == SAM_GOOD ? 0 : 0x4002;
}

static int pr_nvme(struct path *p, const struct pr_command *o)
{
	struct result r;
	int code;

	scsi_attempt(p, o, &r);
	code = nvme_code(&r);
	if (mix.old_kernel)
		return code;
	return code == 0x371    ? STS_PATH_FAILED
	       : code == 0x4083 ? STS_CONFLICT
	       : code           ? STS_IOERR
				: 0;
}

static int pr_ioctl(struct path *p, unsigned long request, const void *what)
{
	const struct pr_preempt *pre = what;
	const struct pr_reservation *res = what;
	uint32_t type = request == IOC_PR_RESERVE ? res->type : pre->type;
	struct pr_command o = {.type = type == PR_WRITE_EXCLUSIVE_ALL_REGS
					       ? RF_PR_ALL_REGISTRANTS
					       : RF_PR_REGISTRANTS_ONLY};

	if (request == IOC_PR_RESERVE) {
		o.action = OUT_RESERVE;
		o.key = res->key;
	} else {
		o.action = request == IOC_PR_PREEMPT ? OUT_PREEMPT : OUT_PREEMPT_ABORT;
		o.key = pre->old_key;
		o.other = pre->new_key;
	}
	return pr_nvme(p, &o);
}

static void store_le(uint8_t *to, uint64_t value, unsigned bytes)
{
	for (unsigned i = 0; i < bytes; i++)
		to[i] = (uint8_t)(value >> (8 * i));
}

/*
 * Converts a READ FULL STATUS response to an NVMe reservation report with 128-bit host
 * identifiers.
 */
static void build_nvme_report(const struct pr_response *a, uint8_t *to, size_t bytes)
{
	uint64_t n = a->bytes / 24;

	memset(to, 0, bytes);
	store_le(to, load_be64(a->data) >> 32, 4);
	store_le(to + 5, n, 2);
	for (unsigned i = 0; i < n; i++) {
		const uint8_t *d = a->data + 8 + 24 * i;
		uint8_t *e = to + 64 * (i + 1);

		e[2] = d[12];
		to[4] |=
			d[12] ? d[13] - 2 : 0; /* The SCSI types 5 and 7 are 3 and 5 in NVMe. */
		store_le(e + 8, load_be64(d), 8);
	}
}

static int nvme_command(struct path *p, struct nvme_passthru_cmd *c)
{
	uint8_t *data = (uint8_t *)(uintptr_t)c->addr; // NOLINT
	struct pr_command o = {.in = true, .action = 3};
	struct result r;

	check_command_timeout(c->timeout_ms != 0, c->timeout_ms);
	/*
	 * In Reservation Register, CPTPL 3 enables persistence through power loss, and 0 leaves
	 * it unchanged.
	 */
	if (c->opcode == 0x0d) {
		uint64_t key[2];

		memcpy(key, data, sizeof(key));
		o = (struct pr_command){.action = OUT_REGISTER,
					.key = key[0],
					.other = (c->cdw10 & 7) == 1 ? 0 : key[1],
					.aptpl = c->cdw10 >> 30 == 3};
	} else if (!(c->cdw11 & 1)) {
		return 0x4018; /* This status is Host Identifier Inconsistent Format. */
	}
	scsi_attempt(p, &o, &r);
	running->keys_read_at =
		r.response.keys_read_at ? r.response.keys_read_at : running->keys_read_at;
	if (!nvme_code(&r) && o.in)
		build_nvme_report(&r.response, data, c->data_len);
	return nvme_code(&r);
}

/*
 * Several key reads can be in flight, and the driver relies on one of them. These wrappers
 * store the time of each read in an unused key entry, so that the oracle can identify that
 * read.
 */
#define PARSED(name, args, call)                                       \
	int __real_##name args;                                        \
	int __wrap_##name args;                                        \
	int __wrap_##name args                                         \
	{                                                              \
		int r = __real_##name call;                            \
                                                                       \
		look->key[RF_PR_KEYS_MAX - 1] = running->keys_read_at; \
		return r;                                              \
	}
PARSED(rf_pr_parse_full_status, (const uint8_t *data, size_t bytes, struct rf_pr_state *look),
       (data, bytes, look))
PARSED(rf_pr_parse_keys, (const uint8_t *data, size_t bytes, struct rf_pr_state *look),
       (data, bytes, look))
PARSED(rf_pr_parse_nvme,
       (const uint8_t *data, size_t bytes, bool extended, struct rf_pr_state *look),
       (data, bytes, extended, look))

__typeof__(rf_pr_acquire) __real_rf_pr_acquire, __wrap_rf_pr_acquire;
void __wrap_rf_pr_acquire(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	struct host *h = running->host;

	__real_rf_pr_acquire(p, epoch, a);
	/*
	 * Other hosts regard a settled key as granted. A restarted fencer only adopts that key,
	 * so its grant still relies on the read of the first takeover.
	 */
	if (h->settled_epoch != epoch)
		h->keys_read_at = p->state.key[RF_PR_KEYS_MAX - 1];
	if (a->result == RF_FENCE_OK)
		h->settled_epoch = epoch;
}

__typeof__(rf_pr_preempt_older) __real_rf_pr_preempt_older, __wrap_rf_pr_preempt_older;
void __wrap_rf_pr_preempt_older(struct rf_pr *p, uint64_t mine)
{
	running->host->preempt_keys_read_at = p->state.key[RF_PR_KEYS_MAX - 1];
	__real_rf_pr_preempt_older(p, mine);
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
		return mix.nvme ? -1 : sg_io(f->path, what);
	case SG_SCSI_RESET:
		return reset_lun(f->path);
	case NVME_IOCTL_ADMIN_CMD: /* Identify Namespace reports all types. Bit 0 is PTPL. */
		((uint8_t *)(uintptr_t)((struct nvme_passthru_cmd *)what)->addr)[31] = // NOLINT
			0xfe | mix.aptpl;
		return 0;
	case NVME_IOCTL_ID:
		return 1;
	case NVME_IOCTL_IO_CMD:
		return nvme_command(f->path, what);
	default:
		errno = ENOTTY;
		return mix.nvme ? pr_ioctl(f->path, request, what) : -1;
	}
}

int __wrap_timerfd_create(int clock, int flags);
int __wrap_timerfd_create(int clock, int flags)
{
	(void)clock, (void)flags;
	return new_file((struct file){NULL, 0, running->host});
}

int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *t,
			   struct itimerspec *old);
int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *t,
			   struct itimerspec *old)
{
	(void)flags, (void)old;
	host_timer(file_of(fd)->timer, (uint64_t)t->it_value.tv_sec * SECOND +
					       (uint64_t)t->it_value.tv_nsec / 1000);
	return 0;
}

ssize_t __wrap_read(int fd, void *to, size_t bytes);
ssize_t __wrap_read(int fd, void *to, size_t bytes)
{
	(void)fd;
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
