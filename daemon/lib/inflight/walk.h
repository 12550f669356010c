/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares helpers that walk a stack of block devices in sysfs. See ringfence/flight.h. */
#ifndef RF_DAEMON_LIB_INFLIGHT_WALK_H
#define RF_DAEMON_LIB_INFLIGHT_WALK_H

#include <limits.h>
#include <stdint.h>

#include "ringfence/flight.h"

#define UNLIMITED_MS RF_FLIGHT_EVER

struct inflight_walk {
	char sysfs[PATH_MAX];
	rf_flight_table read_table;
	struct rf_flight *result;
	/* If set, this callback receives each transport object and its link timeout. */
	void (*on_link)(struct inflight_walk *w, const char *class, const char *dir,
			const char *setting, uint64_t ms);
	/* If set, this callback receives the sysfs directory of each SCSI disk. */
	void (*on_scsi_disk)(struct inflight_walk *w, const char *disk);
	void *ctx;
	bool has_dm_multipath, has_unreadable_table;
	bool is_in_nvme_multipath; /* True while the paths of an NVMe namespace are visited. */
};

/* Walk a device and all devices below it, and fill in w->result. Returns 0 or -errno. */
int rf_walk_device(struct inflight_walk *w, const char *sysfs, __u32 major, __u32 minor);

/* Add two durations. The sum saturates at UNLIMITED_MS. */
static inline uint64_t add_saturating(uint64_t a, uint64_t b)
{
	return a > UNLIMITED_MS - b ? UNLIMITED_MS : a + b;
}

static inline uint64_t multiply_saturating(uint64_t a, uint64_t n)
{
	return n && a > UNLIMITED_MS / n ? UNLIMITED_MS : a * n;
}

static inline uint64_t max_duration(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/* Store "dir/name" in `path`. Returns false if it does not fit. */
bool rf_walk_join_path(char path[PATH_MAX], const char *dir, const char *name);
bool rf_walk_exists(const char *dir, const char *name);
/* Read the first line of an attribute. Returns false if it cannot be read. */
bool rf_walk_read_attribute(char *text, size_t bytes, const char *dir, const char *name);
/*
 * Read a sysfs time attribute in units of `unit_ms`. "off", negative and invalid values yield
 * UNLIMITED_MS. Returns false if the attribute cannot be read.
 */
bool rf_walk_read_ms(const char *dir, const char *name, uint64_t unit_ms, uint64_t *ms);
/*
 * Read a retry limit from sysfs. Return the total number of attempts (retries plus one), or 0
 * if retries are unlimited.
 */
uint32_t rf_walk_read_attempts(const char *dir, const char *name);
/* Read how long the transport object at `dir` waits for a lost link. Returns the name of the
 * attribute that applies, or NULL if there is none. */
const char *rf_walk_read_link_ms(const char *dir, uint64_t *ms);

/*
 * Record that `device` can delay a write by `ms` for the reason `cause`. The result keeps only
 * the longest delay for each reason. Returns `ms`.
 */
__attribute__((format(printf, 6, 7))) uint64_t
rf_walk_record_timeout(struct inflight_walk *w, enum rf_flight_cause cause, const char *device,
		       uint64_t ms, uint32_t tries, const char *setting, ...);
/* Record and return the link timeout of the transport object at `dir`; 0 if it has none. */
uint64_t rf_walk_record_link(struct inflight_walk *w, const char *class, const char *dir);
/*
 * Record in `f` that `device` can delay a write indefinitely. If several devices can, `f` names
 * the first. Always returns 0, so that the caller adds nothing to its sum of timeouts.
 */
uint64_t rf_walk_record_unbounded(struct rf_flight *f, enum rf_flight_unbounded why,
				  const char *device, const char *detail);

/*
 * Return the sum of the timeouts of a SCSI or NVMe disk. `disk` is its sysfs directory, and
 * `device` is the directory to which its "device" symlink points.
 */
uint64_t rf_walk_measure_scsi(struct inflight_walk *w, const char *disk, const char *device);
uint64_t rf_walk_measure_nvme(struct inflight_walk *w, const char *disk, const char *device);

#endif
