/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects the writes that are still pending in this host's kernel for a device. */
#ifndef RF_FENCE_FENCER_RESERVATION_HOST_ACTIVITY_H
#define RF_FENCE_FENCER_RESERVATION_HOST_ACTIVITY_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct rf_pr_activity {
	/*
	 * `busy_reason` describes why a write may be pending, or is "" if the device is idle.
	 */
	char busy_reason[64];
	/*
	 * `no_iostats_device` names a device whose I/O statistics are disabled, or is "" if
	 * there is none.
	 */
	char no_iostats_device[32];
};

/* Read the request counters of a device, of all devices below it, and optionally of all devices
 * above it. A counter that cannot be read counts as busy. */
void rf_pr_read_activity(const char *sysfs, dev_t device, bool with_holders,
			 struct rf_pr_activity *activity);

/* Selects the users that count. A process or loop device that can only read never counts. */
enum rf_pr_users : uint8_t {
	RF_PR_USERS_OUTSIDE_GATE, /* As the next value, but nothing above a gate device counts.
				   */
	RF_PR_USERS_ACTIVE, /* Mounts, loop devices and processes, but no idle mapped device. */
	RF_PR_USERS_MAPPED, /* Also each mapped device that needs a lock. */
	RF_PR_USERS_DISCONNECTED, /* Also an open logical volume that could be reconnected. */
};

/*
 * Return true if `device` may have such a user, and name it in `user`. Otherwise write back the
 * page cache, so that no write of a former user remains.
 */
bool rf_pr_find_user(const char *device, enum rf_pr_users scope, char *user, size_t user_bytes);
/* Let one such search cover all LUNs of a volume. Call this for each, before any search. */
void rf_pr_share_search(const char *device);

/* Set or clear the kernel's read-only flag of `device`. Returns 0 or -errno. */
int rf_pr_set_read_only(const char *device, bool is_read_only);
/* Return true if that flag is set or cannot be read. */
bool rf_pr_is_read_only(const char *device);

/* A queue probe tests whether a device processes requests, with a read in a worker thread. */

struct rf_pr_queue_probe;

/*
 * Create a probe that uses test reads to check whether the I/O queues of `device` are stuck.
 * Return NULL if memory or a thread is unavailable.
 */
struct rf_pr_queue_probe *rf_pr_queue_probe_create(const char *device);
/* Return true if a new read completes within `limit_ms` and before `is_urgent` returns true. */
bool rf_pr_queue_probe_run(struct rf_pr_queue_probe *probe, unsigned limit_ms,
			   bool (*is_urgent)(void));
/* Free the probe as soon as its last read has completed. Does not block. */
void rf_pr_queue_probe_destroy(struct rf_pr_queue_probe *probe);

#endif
