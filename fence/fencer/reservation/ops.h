/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the operations on one LUN, which device.c implements and unit tests replace. */
#ifndef RF_FENCE_FENCER_RESERVATION_OPS_H
#define RF_FENCE_FENCER_RESERVATION_OPS_H

#include "hold.h"
#include "host_activity.h"
#include "paths.h"
#include "state.h"

/* Holds what the kernel showed about a path when the paths were last listed. */
struct rf_pr_condition {
	/*
	 * This value changes whenever the path may have lost its registration, which means that
	 * its session was down or that a command has failed.
	 */
	uint64_t events;
	struct rf_pr_nexus nexus;
	bool is_offline;
	bool is_deleted; /* The disk is gone, and only its hold remains. It is also offline. */
	bool is_passive; /* The target port accepts reservation commands, but no data. */
	/* The path guard keeps data off the path until admit_path(). That prevents only errors.
	 */
	bool is_failed;
	bool is_withdrawn; /* The path may carry no data until release_paths(). */
	bool is_held;      /* The kernel guarantees that the path carries no data (hold.h). */
};

/*
 * Return true if the path accepts other commands while this one is pending. A pool may have to
 * evict several hosts at once. A volume sends nothing beside its abort, which would select such
 * a command on Linux's SCSI target and deadlock. A pool sends no abort to that target.
 */
static inline bool rf_pr_is_separate_abort(bool is_pool, enum rf_pr_verb verb)
{
	return is_pool && verb == RF_PR_PREEMPT_ABORT;
}

struct rf_pr_ops {
	/*
	 * Store a unique ID for each current path of the device. Return the number of paths, or
	 * -errno with a message in `err`.
	 */
	int (*list_paths)(void *dev, uint64_t id[RF_PR_PATHS_MAX], char *err, size_t err_bytes);
	/* Return the description of the array. It is valid after list_paths() has succeeded. */
	const struct rf_array *(*get_array)(void *dev);
	struct rf_pr_condition (*get_condition)(void *dev, uint64_t path);
	/* Let a failed path carry data, unless it has been down since the paths were listed. */
	void (*admit_path)(void *dev, uint64_t path);
	/*
	 * Begin or end the holds of `count` paths. Return 0, or -errno as in hold.h.
	 * -EINPROGRESS means that the operation continues. The next listing shows the result.
	 */
	int (*hold_paths)(void *dev, const uint64_t path[], unsigned count, uint64_t key);
	int (*release_paths)(void *dev, const uint64_t path[], unsigned count);
	/* Fail the I/O that the multipath device queues because its paths are withdrawn. */
	void (*fail_queued_io)(void *dev);
	enum rf_pr_status (*run_command)(void *dev, uint64_t path, enum rf_pr_verb verb,
					 uint64_t own, uint64_t other);
	/*
	 * Read the keys and the reservation, and add the number of commands sent to
	 * `*commands`.
	 */
	enum rf_pr_status (*read_state)(void *dev, uint64_t path, struct rf_pr_state *state,
					unsigned *commands);
	enum rf_pr_status (*read_caps)(void *dev, uint64_t path, struct rf_pr_caps *caps);
	uint64_t (*now_ms)(void *dev);
	void (*sleep_ms)(void *dev, unsigned ms);
	/*
	 * Return true if a more urgent request is waiting, so that the caller should stop
	 * waiting.
	 */
	bool (*has_urgent_request)(void *dev);
	/*
	 * Return true if a test read passes through all I/O queues of this host, which shows
	 * that no earlier write is stuck in them. The call may block for seconds, unless
	 * `is_brief` is set.
	 */
	bool (*probe_queues)(void *dev, bool is_brief);
	/*
	 * Return true if the kernel counts no write on the device. Otherwise store the reason
	 * in `why`.
	 */
	bool (*is_idle)(void *dev, char *why, size_t why_bytes);
	/* Make the writes of programs to the device fail on this host, or allow them again. */
	void (*set_read_only)(void *dev, bool is_read_only);
	bool (*is_read_only)(void *dev);
	/* Return true if another process of this host waits for a PREEMPT AND ABORT or a
	 * REGISTER. */
	bool (*has_orphaned_command)(void *dev);
	/* Read the kernel's counters, and return the time of the last failure (failures.h) or
	 * 0. */
	uint64_t (*find_last_failure_ms)(void *dev);
	/* Forget the failures so far, because all earlier writes have ended. */
	void (*forget_failures)(void *dev);
	/* See rf_pr_find_user(). */
	bool (*find_user)(void *dev, enum rf_pr_users scope, char *user, size_t user_bytes);
};

struct rf_pr;
struct rf_pr_dev;
extern const struct rf_pr_ops rf_pr_dev_ops;
struct rf_pr_dev *rf_pr_dev_create(const char *path, bool (*urgent)(void));
void rf_pr_dev_free(struct rf_pr_dev *dev);
/* Select the reservation type and the command handling of a pool, before the first command. */
void rf_pr_dev_use_for_pool(struct rf_pr_dev *dev);
void rf_pr_dev_set_drain(struct rf_pr_dev *dev, enum rf_array_drain drain);
/* Use this firmware revision from the next description of the array on. */
void rf_pr_dev_set_revision(struct rf_pr_dev *dev, const char *revision);
/*
 * Keep this host from sending commands that the array does not fence, or that can hang it.
 * Return false if that has failed.
 */
bool rf_pr_dev_restrict_commands(struct rf_pr_dev *dev);
/*
 * Return true if the array has reported that it lacks APTPL or PTPL, or has rejected that flag
 * in a REGISTER.
 */
bool rf_pr_dev_loses_keys(const struct rf_pr_dev *dev);
/*
 * Fail the paths that the array may reject (path_guard.h). Call this after each
 * check, and before the reply to each request.
 */
void rf_pr_dev_guard_paths(const struct rf_pr *p);
/* End the holds of all listed and deleted paths. Return 0 or -errno. */
int rf_pr_dev_release_all(struct rf_pr_dev *dev);
/* Return the disk of a listed path. */
const struct rf_pr_blockdev *rf_pr_dev_get_blockdev(const struct rf_pr_dev *dev, uint64_t path);
/*
 * Make each command wait for its own path even if another path is available. `ringfence doctor`
 * needs the result of every path.
 */
void rf_pr_dev_wait_for_each_path(struct rf_pr_dev *dev);
/*
 * Record that a disk has appeared. For the next minute, a disk with the device's WWID counts as
 * a path even before multipathd has added it.
 */
void rf_pr_dev_expect_new_path(struct rf_pr_dev *dev);
/*
 * Return true if the kernel's I/O statistics (queue/iostats in sysfs) are disabled for the
 * device, so that the fencer cannot see writes in flight. `text` then holds the cause and the
 * remedy.
 */
bool rf_pr_dev_lacks_iostats(const struct rf_pr_dev *dev, char *text, size_t bytes);

#endif
