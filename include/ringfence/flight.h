/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The maximum in-flight time of a block device: how long Linux may hold a write below it.
 *
 * A gate cannot recall a write that it has admitted. If the disk or its link is unavailable,
 * the drivers keep the write until their timeouts expire, and it can reach the medium until
 * then. Other nodes must wait that long before they take over (rules GRACE and HELD). The
 * timeouts are read from sysfs and from the tables of device-mapper.
 *
 * The times of stacked layers add up. Of parallel devices, the slowest one counts. A layer for
 * which no limit is known makes the whole stack unbounded.
 */
#ifndef RINGFENCE_FLIGHT_H
#define RINGFENCE_FLIGHT_H

#include <linux/types.h>
#include <stdbool.h>
#include <stddef.h>

#define RF_FLIGHT_EVER (~(__u64)0)
#define RF_FLIGHT_MS_MAX 65534000u /* the longest time that a slot record can announce */
#define RF_FLIGHT_NAME_BYTES 64u
#define RF_FLIGHT_PATH_BYTES 256u
#define RF_FLIGHT_TEXT_BYTES 640u

/* The timeouts that contribute to the in-flight time. */
enum rf_flight_cause {
	RF_FLIGHT_QUEUE = 0,    /* dm-multipath: queue_if_no_path */
	RF_FLIGHT_LINK = 1,     /* FC, SRP, iSCSI, NVMe over Fabrics: a lost link */
	RF_FLIGHT_COMMAND = 2,  /* the command timeout, times the number of attempts */
	RF_FLIGHT_RECOVERY = 3, /* SCSI error handling, times the number of attempts */
	RF_FLIGHT_REMOVAL = 4,  /* NVMe: delayed removal of a namespace without paths */
	RF_FLIGHT_DISCARD = 5,  /* SCSI: the fixed timeout of UNMAP */
	RF_FLIGHT_ZEROES = 6,   /* SCSI: the fixed timeout of WRITE SAME */
	RF_FLIGHT_CAUSES = 7,
};

/* Why the sum of the timeouts is not an upper bound. */
enum rf_flight_unbounded {
	RF_FLIGHT_BOUNDED = 0,
	RF_UNBOUNDED_DRIVER = 1,     /* virtio-blk, xen-blkfront, rbd, loop, nbd and others */
	RF_UNBOUNDED_HYPERVISOR = 2, /* virtio-scsi, Hyper-V: the timeout is never enforced */
	RF_UNBOUNDED_STACKED = 3,    /* md, or a dm target that may queue writes */
	RF_UNBOUNDED_MULTIPATH = 4,  /* dm-multipath with more than one path */
	RF_UNBOUNDED_NVME_MULTIPATH = 5,
	RF_UNBOUNDED_LINK = 6,     /* SRP with both timeouts off */
	RF_UNBOUNDED_TOO_LONG = 7, /* more than RF_FLIGHT_MS_MAX */
	RF_UNBOUNDED_CGROUP = 8,   /* io.max, io.latency or io.cost */
	RF_UNBOUNDED_UNREADABLE = 9,
};

/* The longest timeout of one kind in the stack. */
struct rf_flight_part {
	__u64 ms;    /* 0: there is none */
	__u32 tries; /* the number of attempts included in `ms`; 0: not applicable */
	char device[RF_FLIGHT_NAME_BYTES];
	char setting[RF_FLIGHT_PATH_BYTES]; /* path below /sys, or the name of a multipath map
					     */
};

struct rf_flight {
	/* The sum of the known timeouts, or RF_FLIGHT_EVER if one of them is switched off. It
	 * is an upper bound only if `unbounded` is RF_FLIGHT_BOUNDED. */
	__u64 ms;
	struct rf_flight_part part[RF_FLIGHT_CAUSES];
	char untold[RF_FLIGHT_NAME_BYTES]; /* the first device without a bound; "" = none */
	enum rf_flight_unbounded unbounded;
	char detail[RF_FLIGHT_PATH_BYTES]; /* its driver, dm target or cgroup file; or "" */
};

/* Store the table of a dm device in `params`, with one line for each target type in it. The
 * line of a multipath target continues with its arguments. Returns 0 or -errno. */
typedef int (*rf_flight_table)(__u32 major, __u32 minor, char *params, size_t bytes);

/* Compute the in-flight time of a device. `sysfs` is "/sys", or a copy for tests. Returns 0, or
 * -errno if the device does not exist. */
int rf_flight_find(const char *sysfs, __u32 major, __u32 minor, rf_flight_table table,
		   struct rf_flight *f);
/* Mark a bounded `f` as unbounded if a cgroup throttles writes to the device or to one below
 * it. With `root_only`, consider only the limits that apply to the root cgroup. */
void rf_flight_find_throttle(const char *sysfs, __u32 major, __u32 minor, bool root_only,
			     struct rf_flight *f);
/* Compute the in-flight time of the device `path` on this host, without cgroup limits. Returns
 * 0 or -errno, which is -ENOTBLK if `path` is not a block device. */
int rf_flight_of(const char *path, struct rf_flight *f);
/* Like rf_flight_of(), but include the cgroup limits that apply below a gate on `path`.
 * `is_stock` selects the dm-flakey gate instead of the loaded module. */
int rf_flight_below_gate(const char *path, bool is_stock, struct rf_flight *f);

/* Return true if no finite time bounds a write, for whichever reason. */
bool rf_flight_is_unbounded(const struct rf_flight *f);
/* Return the cause with the longest timeout. */
enum rf_flight_cause rf_flight_longest(const struct rf_flight *f);
/* Format a time to follow the word "for": "190 s", "250 ms" or "an unlimited time". */
void rf_flight_time(__u64 ms, char *text, size_t bytes);
/* Describe one timeout. */
void rf_flight_say(const struct rf_flight *f, enum rf_flight_cause cause, char *text,
		   size_t bytes);
/* Give the command that shortens one timeout. */
void rf_flight_advise(const struct rf_flight *f, enum rf_flight_cause cause, char *text,
		      size_t bytes);
/* Describe in at most 80 characters why `f` is unbounded. Returns the remedy, a constant string
 * of at most 55 characters. */
const char *rf_flight_explain_unbounded(const struct rf_flight *f, char *text, size_t bytes);

#endif
