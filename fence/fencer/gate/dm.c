/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What driver.c says to device-mapper, through libdevmapper. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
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

#define RELOAD_MS 2000u /* for reads in flight on a drained gate */
#define SWAP_POLL_MS 20u

/* udev gives it a name, but does not read it or tell LVM and systemd of it. */
#define HIDDEN                                                                    \
	(DM_UDEV_DISABLE_SUBSYSTEM_RULES_FLAG | DM_UDEV_DISABLE_DISK_RULES_FLAG | \
	 DM_UDEV_DISABLE_OTHER_RULES_FLAG)

static char last_error[160]; /* what libdevmapper logged last */
/* Why there is no task: it asks the kernel once, then only knows that it failed. */
static int no_task = ENOMEM;

__attribute__((format(printf, 5, 6))) static void log_line(int level, const char *file,
							   int line, int dm_errno,
							   const char *fmt, ...)
{
	va_list ap;

	(void)file;
	(void)line;
	(void)dm_errno;
	if ((level & 7) > 4) /* below a warning */
		return;
	va_start(ap, fmt);
	vsnprintf(last_error, sizeof(last_error), fmt, ap);
	va_end(ap);
}

static struct dm_task *task(int type, const char *name)
{
	struct dm_task *t;

	dm_log_with_errno_init(log_line);
	last_error[0] = 0;
	errno = 0;
	t = dm_task_create(type);
	if (!t && errno)
		no_task = errno;
	if (t && !dm_task_set_name(t, name)) {
		dm_task_destroy(t);
		t = NULL;
	}
	return t;
}

static int task_run(struct dm_task *t)
{
	int e;

	if (dm_task_run(t))
		return 0;
	e = dm_task_get_errno(t);
	return e ? -e : -EIO;
}

static int failed(int r, const char *what, const char *name, char *err, size_t err_bytes)
{
	const char *hint = "";

	if (r == -ENXIO)
		return r;
	if (r == -EINVAL && strstr(last_error, "nknown target"))
		hint = "; is module " RF_GATE_MODULE " installed?";
	if (r == -EACCES || r == -EPERM)
		hint = "; device-mapper wants CAP_SYS_ADMIN";
	snprintf(err, err_bytes, "gate %.40s: cannot %s: %s%s%.90s%s", name, what,
		 rf_error_text(-r), last_error[0] ? ": " : "", last_error, hint);
	return r;
}

/* ---- status ---- */

int rf_dm_status(const char *name, struct rf_dm_status *s, char *err, size_t err_bytes)
{
	struct dm_task *t = task(DM_DEVICE_STATUS, name);
	char *type = NULL, *params = NULL;
	uint64_t start, length;
	struct dm_info info;
	int r;

	memset(s, 0, sizeof(*s));
	if (!t)
		return failed(-no_task, "ask for its status", name, err, err_bytes);
	dm_task_no_flush(t);
	r = task_run(t);
	if (!r && !dm_task_get_info(t, &info))
		r = -EIO;
	if (!r && info.exists) {
		s->exists = true;
		s->marked = !strncmp(dm_task_get_uuid(t), RF_GATE_UUID_PREFIX,
				     strlen(RF_GATE_UUID_PREFIX));
		s->is_suspended = info.suspended;
		s->open_count = info.open_count;
		s->major = info.major;
		s->minor = info.minor;
		if (!dm_get_next_target(t, NULL, &start, &length, &type, &params) && type &&
		    !strcmp(type, RF_GATE_TARGET)) {
			s->ours = true;
			rf_dm_status_parse(s, params);
		}
	}
	dm_task_destroy(t);
	return r == -ENXIO || !r ? 0 : failed(r, "ask for its status", name, err, err_bytes);
}

int rf_dm_table(const char *name, struct rf_dm_table *table)
{
	struct dm_task *t = task(DM_DEVICE_TABLE, name);
	int r = t ? task_run(t) : -no_task;
	void *next = NULL;

	memset(table, 0, sizeof(*table));
	while (!r && (next || !table->targets)) {
		char *type = NULL, *params = NULL;
		uint64_t start, sectors;

		next = dm_get_next_target(t, next, &start, &sectors, &type, &params);
		if (!type)
			break;
		if (table->targets == RF_DM_TARGETS_MAX)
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
	struct dm_task *t = task(DM_DEVICE_STATUS, name);
	bool is_stateless = t && dm_task_no_flush(t) && !task_run(t);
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

/* ---- tables ---- */

/* Runs a task that makes or removes a node, and waits for udev if there is one. */
static int run_with_udev(struct dm_task *t, uint16_t flags)
{
	uint32_t cookie = 0;
	int r;

	if (!dm_task_set_cookie(t, &cookie, flags))
		return -EIO;
	r = task_run(t);
	dm_udev_wait(cookie);
	return r;
}

static int simple(int type, const char *name)
{
	struct dm_task *t = task(type, name);
	int r;

	if (!t)
		return -no_task;
	if (type == DM_DEVICE_REMOVE)
		r = run_with_udev(t, 0);
	else
		r = task_run(t);
	dm_task_destroy(t);
	return r;
}

static int load(int type, const char *name, const char *uuid, const struct rf_dm_table *table)
{
	struct dm_task *t = task(type, name);
	uint64_t start = 0;
	int r = -ENOMEM;
	bool good;

	if (!t)
		return -no_task;
	good = type != DM_DEVICE_CREATE || dm_task_set_uuid(t, uuid);
	for (unsigned i = 0; i < table->targets && good; i++) {
		const struct rf_dm_target *one = &table->target[i];

		good = dm_task_add_target(t, start, one->sectors, one->type, one->params);
		start += one->sectors;
	}
	if (good)
		r = type == DM_DEVICE_CREATE ? run_with_udev(t, table->hidden ? HIDDEN : 0)
					     : task_run(t);
	dm_task_destroy(t);
	return r;
}

int rf_dm_preload(const char *name, const struct rf_dm_table *table)
{
	return load(DM_DEVICE_RELOAD, name, NULL, table);
}

void rf_dm_clear(const char *name)
{
	simple(DM_DEVICE_CLEAR, name);
}

int rf_dm_load(const char *name, const char *uuid, const struct rf_dm_table *table, bool exists,
	       char *err, size_t err_bytes)
{
	int r = load(exists ? DM_DEVICE_RELOAD : DM_DEVICE_CREATE, name, uuid, table);

	if (r)
		return failed(r, "load its table (the kernel log names the argument)", name,
			      err, err_bytes);
	if (exists) {
		r = rf_dm_swap_gate(name, RELOAD_MS);
		if (r)
			failed(r, "resume it", name, err, err_bytes);
	}
	dm_mknodes(name);
	return r;
}

int rf_dm_remove(const char *name, char *err, size_t err_bytes)
{
	int r = simple(DM_DEVICE_REMOVE, name);

	return r && r != -ENXIO ? failed(r, "remove it", name, err, err_bytes) : 0;
}

int rf_dm_message(const char *name, const char *message, char *answer, size_t bytes)
{
	struct dm_task *t = task(DM_DEVICE_TARGET_MSG, name);
	const char *got;
	int r;

	if (bytes)
		answer[0] = 0;
	if (!t)
		return -no_task;
	r = dm_task_set_sector(t, 0) && dm_task_set_message(t, message) ? task_run(t) : -ENOMEM;
	got = r ? NULL : dm_task_get_message_response(t);
	if (got && bytes)
		snprintf(answer, bytes, "%s", got);
	dm_task_destroy(t);
	return r;
}

/* ---- past libdevmapper, which cannot be interrupted and would wait for udev ---- */

static int control(unsigned long request, struct dm_ioctl *io, const char *name)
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

/* Like a table, the question makes the kernel load the module (dm-ioctl.c, __list_versions). */
bool rf_dm_has_target(const char *type)
{
	struct dm_ioctl io = {0};

	return !control(DM_GET_TARGET_VERSION, &io, type);
}

static void interrupt(int signal)
{
	(void)signal;
}

/*
 * One call suspends, swaps and resumes (dm-ioctl.c, do_resume): a caller that is stopped or
 * killed never leaves the device suspended. A signal ends the wait for requests in flight, and
 * those that came meanwhile go to the old table (dm.c, __dm_suspend). The signal is repeated,
 * for the first may come before the call. Older kernels then say EINVAL, newer ones EINTR.
 */
static int swap(const char *name, uint32_t limit_ms, uint32_t udev)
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

	to_this_thread._sigev_un._tid = gettid(); /* glibc has no public name for this field */
	sigaction(SIGALRM, &(struct sigaction){.sa_handler = interrupt}, NULL);
	sigemptyset(&alarm_only);
	sigaddset(&alarm_only, SIGALRM);
	pthread_sigmask(SIG_UNBLOCK, &alarm_only, NULL);
	if (timer_create(CLOCK_MONOTONIC, &to_this_thread, &timer))
		return -errno;
	timer_settime(timer, 0, &limit, NULL);
	r = control(DM_DEV_SUSPEND, &io, name);
	timer_delete(timer);
	return r == -EINTR || r == -EINVAL ? -ETIMEDOUT : r;
}

int rf_dm_swap(const char *name, uint32_t limit_ms)
{
	int r = swap(name, limit_ms, HIDDEN);

	if (r)
		rf_dm_clear(name);
	return r;
}

struct swap_job {
	char name[DM_NAME_LEN];
	uint32_t limit_ms;
	int result;
};

/* Runs in a worker, and must not call libdevmapper, which is not thread-safe. */
static void run_swap_job(void *arg)
{
	struct swap_job *job = arg;

	job->result = swap(job->name, job->limit_ms, 0);
}

static bool is_gate_replaced(const char *name, const struct rf_dm_table *old)
{
	char err[RF_FENCE_TEXT_BYTES];
	struct rf_dm_table live;
	struct rf_dm_status s;

	if (rf_dm_table(name, &live) || rf_dm_status(name, &s, err, sizeof(err)))
		return false;
	return s.ours && !s.is_suspended &&
	       (s.state == RF_GATE_CLOSED ||
		strcmp(live.target[0].params, old->target[0].params) != 0);
}

/*
 * The ioctl that resumes the new table also destroys the old one (dm-ioctl.c, do_resume), and
 * the destructor of a gate waits uninterruptibly for its claim reads. By then the ioctl holds
 * no lock, so the worker can be left behind until the quorum disk responds.
 */
int rf_dm_swap_gate(const char *name, uint32_t limit_ms)
{
	struct swap_job *job = calloc(1, sizeof(*job));
	struct rf_worker *worker = NULL;
	struct rf_dm_table old;
	int r = rf_dm_table(name, &old);

	if (!r && job)
		worker = rf_worker_hire(run_swap_job, free, job);
	if (!worker) {
		free(job);
		rf_dm_clear(name);
		return r ? r : -ENOMEM;
	}
	snprintf(job->name, sizeof(job->name), "%s", name);
	job->limit_ms = limit_ms;
	rf_worker_start(worker);
	do
		rf_workers_wait(SWAP_POLL_MS);
	while (!rf_worker_rests(worker) && !is_gate_replaced(name, &old));
	r = rf_worker_rests(worker) ? job->result : 0;
	rf_worker_dismiss(worker);
	if (r)
		rf_dm_clear(name);
	return r;
}

/* ---- events ---- */

int rf_dm_events_open(int *fd)
{
	*fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
	return *fd < 0 ? -errno : 0;
}

/* The kernel compares its 32-bit event number by the sign of a difference (dm-ioctl.c:
 * dm_poll): it may wrap. */
int rf_dm_events_arm(int fd)
{
	struct dm_ioctl io = {.version = {DM_VERSION_MAJOR, 37, 0}, .data_size = sizeof(io)};

	return ioctl(fd, DM_DEV_ARM_POLL, &io) ? -errno : 0;
}
