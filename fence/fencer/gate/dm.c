/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends the gate driver's requests to device-mapper, mostly through libdevmapper. */
#include <errno.h>
#include <fcntl.h>
#include <libdevmapper.h>
#include <linux/dm-ioctl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include "dm.h"
#include "fence/fencer/worker.h"
#include "ringfence/error.h"

/*
 * Replacing the dm table of a closed gate waits at most this long for reads in flight to
 * complete.
 */
#define RELOAD_MS 2000u
#define SWAP_POLL_MS 20u

/*
 * With these flags, udev creates the device node but does not read the device or announce it to
 * LVM and systemd.
 */
#define UDEV_HIDDEN_FLAGS                                                         \
	(DM_UDEV_DISABLE_SUBSYSTEM_RULES_FLAG | DM_UDEV_DISABLE_DISK_RULES_FLAG | \
	 DM_UDEV_DISABLE_OTHER_RULES_FLAG)

/* `last_error` holds the last warning or error that libdevmapper logged. */
static thread_local char last_error[160];
/*
 * `task_create_errno` holds the errno of the first failed dm_task_create(). It is saved because
 * libdevmapper remembers the failure, and fails later calls without setting errno.
 */
static int task_create_errno = ENOMEM;

__attribute__((format(printf, 5, 6))) static void on_libdevmapper_log(int level,
								      const char *file,
								      int line, int dm_errno,
								      const char *fmt, ...)
{
	va_list ap;

	(void)file;
	(void)line;
	(void)dm_errno;
	if ((level & 7) > 4) /* Ignore messages that are less severe than a warning. */
		return;
	va_start(ap, fmt);
	vsnprintf(last_error, sizeof(last_error), fmt, ap);
	va_end(ap);
}

static struct dm_task *create_dm_task(int type, const char *name)
{
	struct dm_task *t;

	dm_log_with_errno_init(on_libdevmapper_log);
	/* Closing a gate must not need a free descriptor, also after a query of block.h. */
	dm_hold_control_dev(1);
	last_error[0] = 0;
	errno = 0;
	t = dm_task_create(type);
	if (!t && errno)
		task_create_errno = errno;
	if (t && !dm_task_set_name(t, name)) {
		dm_task_destroy(t);
		t = NULL;
	}
	return t;
}

static int run_dm_task(struct dm_task *t)
{
	int e;

	if (dm_task_run(t))
		return 0;
	e = dm_task_get_errno(t);
	return e ? -e : -EIO;
}

static int report_dm_error(int r, const char *failure, const char *name, char *err,
			   size_t err_bytes)
{
	const char *detail = last_error;

	if (r == -ENXIO)
		return r;
	if (r == -EINVAL && strstr(last_error, "nknown target"))
		detail = "Install the missing kernel module " RF_GATE_MODULE;
	if (r == -EACCES || r == -EPERM)
		detail = "Device-mapper requires CAP_SYS_ADMIN";
	snprintf(err, err_bytes, "gate %.40s: %s: %s%s%.90s", name, failure, rf_error_text(-r),
		 *detail ? ". " : "", detail);
	return r;
}

int rf_dm_get_status(const char *name, struct rf_dm_status *s, char *err, size_t err_bytes)
{
	struct dm_task *t = create_dm_task(DM_DEVICE_STATUS, name);
	char *type = NULL, *params = NULL;
	uint64_t start, length;
	struct dm_info info;
	int r;

	memset(s, 0, sizeof(*s));
	if (!t)
		return report_dm_error(-task_create_errno,
				       "Failed to read the device-mapper status", name, err,
				       err_bytes);
	dm_task_no_flush(t);
	r = run_dm_task(t);
	if (!r && !dm_task_get_info(t, &info))
		r = -EIO;
	if (!r && info.exists) {
		s->exists = true;
		s->has_gate_uuid = !strncmp(dm_task_get_uuid(t), RF_GATE_UUID_PREFIX,
					    strlen(RF_GATE_UUID_PREFIX));
		s->is_suspended = info.suspended;
		s->open_count = info.open_count;
		s->major = info.major;
		s->minor = info.minor;
		if (!dm_get_next_target(t, NULL, &start, &length, &type, &params) && type &&
		    !strcmp(type, RF_GATE_TARGET)) {
			s->is_gate = true;
			rf_dm_status_parse(s, params);
		}
	}
	dm_task_destroy(t);
	return r == -ENXIO || !r ? 0
				 : report_dm_error(r, "Failed to read the device-mapper status",
						   name, err, err_bytes);
}

int rf_dm_get_table(const char *name, struct rf_dm_table *table)
{
	struct dm_task *t = create_dm_task(DM_DEVICE_TABLE, name);
	int r = t ? run_dm_task(t) : -task_create_errno;
	void *next = NULL;

	memset(table, 0, sizeof(*table));
	while (!r && (next || !table->target_count)) {
		char *type = NULL, *params = NULL;
		uint64_t start, sectors;

		next = dm_get_next_target(t, next, &start, &sectors, &type, &params);
		if (!type)
			break;
		if (table->target_count == RF_DM_TARGETS_MAX)
			r = -E2BIG;
		else
			rf_dm_table_add(table, sectors, type, "%s", params);
	}
	if (t)
		dm_task_destroy(t);
	return r;
}

bool rf_dm_is_stateless(const char *name)
{
	struct dm_task *t = create_dm_task(DM_DEVICE_STATUS, name);
	bool is_stateless = t && dm_task_no_flush(t) && !run_dm_task(t);
	void *next = NULL;

	while (is_stateless) {
		char *type = NULL, *params = NULL;
		uint64_t start, sectors;

		next = dm_get_next_target(t, next, &start, &sectors, &type, &params);
		is_stateless = type && (!strcmp(type, "linear") || !strcmp(type, "striped") ||
					!strcmp(type, "crypt"));
		if (!next)
			break;
	}
	if (t)
		dm_task_destroy(t);
	return is_stateless;
}

/* Run a task that creates or removes a device node, and wait for udev if udev is running. */
static int run_with_udev(struct dm_task *t, uint16_t flags)
{
	uint32_t cookie = 0;
	int r;

	if (!dm_task_set_cookie(t, &cookie, flags))
		return -EIO;
	r = run_dm_task(t);
	dm_udev_wait(cookie);
	return r;
}

static int run_simple_task(int type, const char *name)
{
	struct dm_task *t = create_dm_task(type, name);
	int r;

	if (!t)
		return -task_create_errno;
	if (type == DM_DEVICE_REMOVE)
		r = run_with_udev(t, 0);
	else
		r = run_dm_task(t);
	dm_task_destroy(t);
	return r;
}

static int load_dm_table(int type, const char *name, const char *uuid,
			 const struct rf_dm_table *table)
{
	struct dm_task *t = create_dm_task(type, name);
	uint64_t start = 0;
	int r = -ENOMEM;
	bool is_built;

	if (!t)
		return -task_create_errno;
	is_built = type != DM_DEVICE_CREATE || dm_task_set_uuid(t, uuid);
	for (unsigned i = 0; i < table->target_count && is_built; i++) {
		const struct rf_dm_target *spec = &table->target[i];

		is_built =
			dm_task_add_target(t, start, spec->sectors, spec->type, spec->params);
		start += spec->sectors;
	}
	if (is_built)
		r = type == DM_DEVICE_CREATE
			    ? run_with_udev(t, table->hidden ? UDEV_HIDDEN_FLAGS : 0)
			    : run_dm_task(t);
	dm_task_destroy(t);
	return r;
}

int rf_dm_preload(const char *name, const struct rf_dm_table *table)
{
	return load_dm_table(DM_DEVICE_RELOAD, name, NULL, table);
}

void rf_dm_clear_inactive_table(const char *name)
{
	run_simple_task(DM_DEVICE_CLEAR, name);
}

int rf_dm_load(const char *name, const char *uuid, const struct rf_dm_table *table, bool exists,
	       char *err, size_t err_bytes)
{
	int r = load_dm_table(exists ? DM_DEVICE_RELOAD : DM_DEVICE_CREATE, name, uuid, table);

	if (r)
		return report_dm_error(r,
				       "Failed to load the table of the dm device (see dmesg)",
				       name, err, err_bytes);
	if (exists) {
		r = rf_dm_swap_gate(name, RELOAD_MS);
		if (r)
			report_dm_error(r, "Failed to resume the dm device", name, err,
					err_bytes);
	}
	dm_mknodes(name);
	return r;
}

int rf_dm_remove(const char *name, char *err, size_t err_bytes)
{
	int r = run_simple_task(DM_DEVICE_REMOVE, name);

	return r && r != -ENXIO ? report_dm_error(r, "Failed to remove the dm device", name,
						  err, err_bytes)
				: 0;
}

int rf_dm_send_message(const char *name, const char *message, char *response, size_t bytes)
{
	struct dm_task *t = create_dm_task(DM_DEVICE_TARGET_MSG, name);
	const char *received;
	int r;

	if (bytes)
		response[0] = 0;
	if (!t)
		return -task_create_errno;
	r = dm_task_set_sector(t, 0) && dm_task_set_message(t, message) ? run_dm_task(t)
									: -ENOMEM;
	received = r ? NULL : dm_task_get_message_response(t);
	if (received && bytes)
		snprintf(response, bytes, "%s", received);
	dm_task_destroy(t);
	return r;
}

/*
 * Send an ioctl to device-mapper directly. libdevmapper cannot be interrupted and would wait
 * for udev. Returns 0 or -errno.
 */
static int run_control_ioctl(unsigned long request, struct dm_ioctl *io, const char *name)
{
	int fd, r = rf_dm_events_open(&fd);

	if (r)
		return r;
	io->version[0] = DM_VERSION_MAJOR;
	io->data_size = sizeof(*io);
	snprintf(io->name, sizeof(io->name), "%s", name);
	r = ioctl(fd, request, io) ? -errno : 0;
	close(fd);
	return r;
}

/*
 * Querying the version of a dm target makes the kernel load its module (dm-ioctl.c,
 * __list_versions).
 */
bool rf_dm_has_target(const char *type)
{
	struct dm_ioctl io = {0};

	return !run_control_ioctl(DM_GET_TARGET_VERSION, &io, type);
}

static void on_swap_alarm(int signal)
{
	(void)signal;
}

/*
 * Make the preloaded dm table live. Returns -ETIMEDOUT if I/O stays in flight for `limit_ms`.
 *
 * One ioctl suspends the device, swaps the table and resumes (dm-ioctl.c, do_resume), so a
 * stopped or killed caller never leaves the device suspended.
 *
 * A timer signal implements the timeout. It interrupts the kernel's wait for I/O, and the
 * deferred requests then go to the old table (dm.c, __dm_suspend). The timer repeats, because
 * the first signal may arrive before the ioctl starts. An interrupted ioctl returns EINVAL on
 * older kernels and EINTR on newer kernels.
 */
static int resume_with_timeout(const char *name, uint32_t limit_ms, uint32_t udev)
{
	struct dm_ioctl io = {.flags = DM_SKIP_LOCKFS_FLAG | DM_NOFLUSH_FLAG,
			      .event_nr = (udev | DM_UDEV_PRIMARY_SOURCE_FLAG)
					  << DM_UDEV_FLAGS_SHIFT};
	struct itimerspec limit = {.it_value = {limit_ms / 1000, limit_ms % 1000 * 1000000 + 1},
				   .it_interval = {0, 50000000}};
	struct sigevent to_this_thread = {.sigev_notify = SIGEV_THREAD_ID,
					  .sigev_signo = SIGALRM};
	sigset_t alarm_only;
	timer_t timer;
	int r;

	/* glibc has no public name for the thread ID field. */
	to_this_thread._sigev_un._tid = gettid();
	sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_swap_alarm}, NULL);
	sigemptyset(&alarm_only);
	sigaddset(&alarm_only, SIGALRM);
	pthread_sigmask(SIG_UNBLOCK, &alarm_only, NULL);
	if (timer_create(CLOCK_MONOTONIC, &to_this_thread, &timer))
		return -errno;
	timer_settime(timer, 0, &limit, NULL);
	r = run_control_ioctl(DM_DEV_SUSPEND, &io, name);
	timer_delete(timer);
	return r == -EINTR || r == -EINVAL ? -ETIMEDOUT : r;
}

static int swap_or_discard(const char *name, uint32_t limit_ms, uint32_t udev)
{
	int r = resume_with_timeout(name, limit_ms, udev);

	if (r)
		rf_dm_clear_inactive_table(name);
	return r;
}

int rf_dm_swap_table(const char *name, uint32_t limit_ms)
{
	return swap_or_discard(name, limit_ms, UDEV_HIDDEN_FLAGS);
}

int rf_dm_swap_visible_table(const char *name, uint32_t limit_ms)
{
	return swap_or_discard(name, limit_ms, 0);
}

struct swap_job {
	char name[DM_NAME_LEN];
	uint32_t limit_ms;
	int result;
};

/*
 * Replace the live table of a dm device with its preloaded table. This function runs in a
 * worker thread, so it must not call libdevmapper, which is not thread-safe.
 */
static void run_swap_job(void *arg)
{
	struct swap_job *job = arg;

	job->result = resume_with_timeout(job->name, job->limit_ms, 0);
}

static bool is_gate_replaced(const char *name, const struct rf_dm_table *old)
{
	char err[RF_FENCE_TEXT_BYTES];
	struct rf_dm_table live;
	struct rf_dm_status s;

	if (rf_dm_get_table(name, &live) || rf_dm_get_status(name, &s, err, sizeof(err)))
		return false;
	return s.is_gate && !s.is_suspended &&
	       (s.state == RF_GATE_CLOSED || live.target[0].sectors != old->target[0].sectors ||
		strcmp(live.target[0].params, old->target[0].params) != 0);
}

/*
 * Swap the dm table in a worker thread, and return as soon as the new table is live.
 *
 * The ioctl itself can hang for longer, because it also destroys the old table (dm-ioctl.c,
 * do_resume). The old dm-ringfence target then waits uninterruptibly for its reads of the
 * quorum disks. Leaving the worker in that wait is safe, because the ioctl holds no lock by
 * then.
 */
int rf_dm_swap_gate(const char *name, uint32_t limit_ms)
{
	struct swap_job *job = calloc(1, sizeof(*job));
	struct rf_worker *worker = NULL;
	struct rf_dm_table old;
	int r = rf_dm_get_table(name, &old);

	if (!r && job)
		worker = rf_worker_create(run_swap_job, free, job);
	if (!worker) {
		free(job);
		rf_dm_clear_inactive_table(name);
		return r ? r : -ENOMEM;
	}
	snprintf(job->name, sizeof(job->name), "%s", name);
	job->limit_ms = limit_ms;
	rf_worker_start(worker);
	do
		rf_workers_wait(SWAP_POLL_MS);
	while (!rf_worker_is_idle(worker) && !is_gate_replaced(name, &old));
	r = rf_worker_is_idle(worker) ? job->result : 0;
	rf_worker_destroy(worker);
	if (r)
		rf_dm_clear_inactive_table(name);
	return r;
}

int rf_dm_events_open(int *fd)
{
	*fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
	return *fd < 0 ? -errno : 0;
}

/*
 * The 32-bit event number may safely wrap, because the kernel compares event numbers by the
 * sign of their difference (dm-ioctl.c, dm_poll).
 */
int rf_dm_events_arm(int fd)
{
	struct dm_ioctl io = {.version = {DM_VERSION_MAJOR, 37, 0}, .data_size = sizeof(io)};

	return ioctl(fd, DM_DEV_ARM_POLL, &io) ? -errno : 0;
}
