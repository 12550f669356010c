/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Queries device-mapper with libdevmapper. See block.h.
 *
 * The library keeps one descriptor of /dev/mapper/control, and opens it without a lock and
 * without O_CLOEXEC (_open_control() in libdm/ioctl/libdm-iface.c). The first of several
 * concurrent requests therefore opens it, and the last one closes it. The requests themselves
 * hold no lock, so that a device that hangs does not delay the others. They use neither udev
 * cookies nor device nodes, for which the library has further unlocked state.
 */
#include <errno.h>
#include <fcntl.h>
#include <libdevmapper.h>
#include <pthread.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "block.h"

static pthread_mutex_t library_lock = PTHREAD_MUTEX_INITIALIZER;
static unsigned library_users;

/* The callers report errors themselves. The library would write to standard error. */
static void discard_log_message(int level, const char *file, int line, int error,
				const char *format, ...)
{
	(void)level, (void)file, (void)line, (void)error, (void)format;
}

/*
 * The library checks the kernel's version once, and refuses every later request if that has
 * failed (dm_check_version()). The check opens the control device and /proc/devices, so it must
 * not run while the process is short of descriptors. Returns 0 or -errno.
 */
static int check_two_fds_free(void)
{
	int fd[2];

	if (pipe2(fd, O_CLOEXEC))
		return -errno;
	close(fd[0]);
	close(fd[1]);
	return 0;
}

/* Needs `library_lock`. Returns 0 or -errno. */
static int open_control_device(void)
{
	/* After a failed version check, the library fails without setting errno. */
	static int last_error = EIO;
	static bool has_checked_version;
	const int rc = has_checked_version ? 0 : check_two_fds_free();
	char version[32];

	if (rc)
		return rc;
	has_checked_version = true;
	errno = 0;
	if (dm_driver_version(version, sizeof(version)))
		return 0;
	if (errno)
		last_error = errno;
	return -last_error;
}

/* Returns 0 or -errno. Call release_library() in both cases. */
static int acquire_library(void)
{
	int rc;

	pthread_mutex_lock(&library_lock);
	if (!library_users++)
		dm_log_with_errno_init(discard_log_message);
	rc = open_control_device();
	pthread_mutex_unlock(&library_lock);
	return rc;
}

static void release_library(void)
{
	pthread_mutex_lock(&library_lock);
	if (!--library_users)
		dm_lib_release();
	pthread_mutex_unlock(&library_lock);
}

void rf_dm_share_library(void)
{
	acquire_library();
}

struct dm_request {
	int type;
	const char *name; /* Selects the device, or is NULL if `number` does. */
	dev_t number;
	const char *message;
	rf_dm_target_visitor visit;
	void *ctx;
	struct dm_info info; /* Receives the state of the device. */
};

/*
 * Without "no flush", the status of a thin pool commits its metadata. "Secure data" wipes the
 * kernel's copy of the reply, because a dm-crypt table contains the key.
 */
static bool prepare_task(struct dm_task *task, const struct dm_request *q)
{
	if (q->message && !dm_task_set_message(task, q->message))
		return false;
	if (q->visit && (!dm_task_no_flush(task) || !dm_task_secure_data(task)))
		return false;
	if (q->name)
		return dm_task_set_name(task, q->name);
	return dm_task_set_major_minor(task, (int)major(q->number), (int)minor(q->number), 0);
}

static int visit_targets(struct dm_task *task, const struct dm_request *q)
{
	void *next = NULL;
	int rc;

	do {
		char *type = NULL, *parameters = NULL;
		uint64_t start, sectors;

		next = dm_get_next_target(task, next, &start, &sectors, &type, &parameters);
		rc = type ? q->visit(q->ctx, type, parameters) : -ENODATA;
	} while (!rc && next);
	return rc;
}

static int run_task(struct dm_task *task, struct dm_request *q)
{
	if (!prepare_task(task, q))
		return -EIO;
	if (!dm_task_run(task) || !dm_task_get_info(task, &q->info))
		return -(dm_task_get_errno(task) ?: EIO);
	/* The library reports the status of a missing device as a success. */
	if (dm_task_get_errno(task) == ENXIO)
		return -ENXIO;
	return q->visit ? visit_targets(task, q) : 0;
}

/* Returns 0, the result of the visitor, or -errno. */
static int send_request(struct dm_request *q)
{
	int rc = acquire_library();
	struct dm_task *task = rc ? NULL : dm_task_create(q->type);

	if (task) {
		rc = run_task(task, q);
		dm_task_destroy(task);
	} else if (!rc) {
		rc = -ENOMEM;
	}
	release_library();
	return rc;
}

int rf_dm_visit_targets(dev_t number, enum rf_dm_report report, rf_dm_target_visitor visit,
			void *ctx)
{
	struct dm_request q = {.type = report == RF_DM_TABLE ? DM_DEVICE_TABLE
							     : DM_DEVICE_STATUS,
			       .number = number,
			       .visit = visit,
			       .ctx = ctx};

	return send_request(&q);
}

int rf_dm_query_deferred_removal(const char *name)
{
	struct dm_request q = {.type = DM_DEVICE_INFO, .name = name};
	const int rc = send_request(&q);

	if (rc)
		return rc == -ENXIO ? 0 : rc;
	return !!q.info.deferred_remove;
}

int rf_dm_count_openers(dev_t number)
{
	struct dm_request q = {.type = DM_DEVICE_INFO, .number = number};

	return send_request(&q) ?: q.info.open_count;
}

int rf_dm_message_target(dev_t number, const char *text)
{
	struct dm_request q = {.type = DM_DEVICE_TARGET_MSG, .number = number, .message = text};

	return send_request(&q);
}
