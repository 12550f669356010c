/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the state kept for each I/O path to a SCSI or NVMe device, and the functions that
 * send reservation commands through such a path.
 */
#ifndef RF_FENCE_FENCER_RESERVATION_DEVICE_H
#define RF_FENCE_FENCER_RESERVATION_DEVICE_H

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "failures.h"
#include "ops.h"
#include "parse.h"

#define RF_PR_DATA_BYTES 16384u

/* This is the failure that was logged last. `command` is NULL if that command has succeeded
 * since. */
struct rf_pr_logged_error {
	const char *command;
	char cause[RF_PR_ERROR_BYTES];
};

/* A job holds the current request for one path and its result. */
struct rf_pr_job {
	enum { RF_PR_JOB_COMMAND, RF_PR_JOB_READ_STATE, RF_PR_JOB_READ_CAPS } type;
	enum rf_pr_verb verb;
	uint64_t own, other;
	uint64_t started_ms;
	int mark_fd; /* The mark of this command (marks.h), or -1. The worker closes it. */
	/*
	 * `sequence` is the device's count of reservation commands when this job started. It
	 * shows whether a later command has made the job's result outdated.
	 */
	unsigned sequence;
	/*
	 * True if the caller has already received the result of this reservation command or
	 * read.
	 */
	bool collected;
	bool avoids_full_status; /* A read must not send READ FULL STATUS. */
	bool can_lose_frames;    /* The transport is Fibre Channel or SAS. */
	bool was_slow; /* The last job of this path succeeded, but later than a failover. */
	bool has_timed_out; /* The last SCSI command of this job got no response in time. */
	enum rf_pr_status status;
	struct rf_pr_state state;
	unsigned commands;
	struct rf_pr_caps caps;
};

struct rf_pr_dev_path {
	struct rf_pr_blockdev blockdev;
	struct rf_pr_condition condition;
	uint32_t outages;    /* The guard's count when `condition` was determined. */
	bool has_own_errors; /* A test write may have raised the count of errors. */
	bool is_slow;        /* The value of job.was_slow before the current job. */
	/* The array has answered this many jobs with an error since the last listing. */
	atomic_uint answered_errors;
	int fd;
	bool is_pool;           /* The device belongs to a pool. */
	bool lacks_full_status; /* The SCSI device does not support READ FULL STATUS. */
	bool lacks_aptpl;       /* The device rejects registrations with APTPL or PTPL. */
	bool has_short_host_id; /* The NVMe host identifier has 64 bits instead of 128. */
	struct rf_pr_logged_error logged_error;
	struct rf_pr_dev_path *next; /* The next entry of rf_pr_dev.aborts. */
	/* While the worker runs a job, only the worker may access `job` and `data`. */
	struct rf_worker *worker;
	struct rf_pr_job job;
	uint8_t data[RF_PR_DATA_BYTES];
};

struct rf_pr_dev {
	const char *name;
	dev_t number; /* The device that `name` referred to at the last listing. */
	bool (*has_urgent_request)(void);
	struct rf_pr_dev_path *path[RF_PR_PATHS_MAX];
	unsigned path_count;
	/* This list has a copy of the sending path for each pending abort of a pool. */
	struct rf_pr_dev_path *aborts;
	struct rf_pr_logged_error abort_error; /* The `logged_error` of the last such copy. */
	/*
	 * `probe` tests whether the device's I/O queues are moving. It is NULL until first
	 * needed.
	 */
	struct rf_pr_queue_probe *probe;
	/* `sent` counts the commands that may have changed a key or the reservation. */
	unsigned sent;
	uint64_t new_path_until_ms;
	bool waits_for_each_path;
	struct rf_array array;
	uint64_t described_ms;     /* The time at which `array` was read, or 0. */
	struct rf_pr_guard *guard; /* NULL unless rf_pr_dev_guard_paths() has needed it. */
	dev_t map;                 /* The last known multipath device, or 0. */
	struct rf_pr_hold_worker *holds; /* NULL until a hold begins or ends. */
	bool loses_keys;                 /* See rf_pr_dev_loses_keys(). */
	bool tracks_failures;            /* See rf_pr_dev_track_failures(). */
	struct rf_pr_failures failures;
};

static inline uint64_t rf_pr_get_path_id(const struct rf_pr_blockdev *n)
{
	return n->diskseq << 32 ^ (uint64_t)makedev(n->major, n->minor);
}

/* Return the listed path with this ID, or NULL. */
static inline struct rf_pr_dev_path *rf_pr_dev_find_path(const struct rf_pr_dev *d, uint64_t id)
{
	for (unsigned i = 0; i < d->path_count; i++)
		if (rf_pr_get_path_id(&d->path[i]->blockdev) == id)
			return d->path[i];
	return NULL;
}

/* Open the node of a path. Return -1 on failure, or if it now belongs to another device. */
int rf_pr_dev_open_path(const struct rf_pr_blockdev *n);
/* Free a path without blocking. Its worker does so after any pending command has completed. */
void rf_pr_dev_release_path(struct rf_pr_dev_path *p);
bool rf_pr_dev_is_path_idle(const struct rf_pr_dev_path *p);
/* These three functions implement the operations of struct rf_pr_ops with the same names. */
enum rf_pr_status rf_pr_dev_run_command(void *dev, uint64_t id, enum rf_pr_verb verb,
					uint64_t own, uint64_t other);
enum rf_pr_status rf_pr_dev_read_state(void *dev, uint64_t id, struct rf_pr_state *state,
				       unsigned *commands);
enum rf_pr_status rf_pr_dev_read_caps(void *dev, uint64_t id, struct rf_pr_caps *caps);

/*
 * Record that the array cannot keep registrations through a power loss. Log this once for each
 * path.
 */
static inline void rf_pr_mark_no_aptpl(struct rf_pr_dev_path *p)
{
	if (!p->lacks_aptpl)
		fprintf(stderr,
			"ringfence-fencer: %s: The array does not support APTPL or PTPL, so it "
			"loses the reservation when it loses power.\n",
			p->blockdev.name);
	p->lacks_aptpl = true;
}

static inline bool rf_pr_is_logged(const struct rf_pr_dev_path *p, const char *command)
{
	return p->logged_error.command && !strcmp(p->logged_error.command, command);
}

/* Let the next failure of a command be logged, because it has succeeded. */
static inline void rf_pr_note_command_success(struct rf_pr_dev_path *p, const char *command)
{
	if (rf_pr_is_logged(p, command))
		p->logged_error.command = nullptr;
}

/*
 * Log a failed command, unless it keeps failing on this path with the same cause. `command`
 * must be a string constant.
 */
static inline void rf_pr_log_command_error(struct rf_pr_dev_path *p, const char *command,
					   const char *cause)
{
	if (rf_pr_is_logged(p, command) && !strcmp(p->logged_error.cause, cause))
		return;
	p->logged_error.command = command;
	snprintf(p->logged_error.cause, sizeof(p->logged_error.cause), "%s", cause);
	fprintf(stderr, "ringfence-fencer: %s: %s failed: %s.\n", p->blockdev.name, command,
		cause);
}

enum rf_pr_status rf_pr_scsi_command(struct rf_pr_dev_path *p, enum rf_pr_verb verb,
				     uint64_t own, uint64_t other);
enum rf_pr_status rf_pr_scsi_read_state(struct rf_pr_dev_path *p, struct rf_pr_state *state,
					unsigned *commands);
enum rf_pr_status rf_pr_scsi_read_caps(struct rf_pr_dev_path *p, struct rf_pr_caps *caps);

enum rf_pr_status rf_pr_nvme_command(struct rf_pr_dev_path *p, enum rf_pr_verb verb,
				     uint64_t own, uint64_t other);
enum rf_pr_status rf_pr_nvme_read_state(struct rf_pr_dev_path *p, struct rf_pr_state *state,
					unsigned *commands);
enum rf_pr_status rf_pr_nvme_read_caps(struct rf_pr_dev_path *p, struct rf_pr_caps *caps);

#endif
