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
#include <stddef.h>

#define RF_FLIGHT_EVER (~(__u64)0)
/*
 * Each node publishes on the quorum disks how long its kernel may delay a write. This is the
 * largest time that the on-disk field can represent.
 */
#define RF_FLIGHT_MS_MAX 65534000u
#define RF_FLIGHT_NAME_BYTES 64u
#define RF_FLIGHT_PATH_BYTES 256u
#define RF_FLIGHT_TEXT_BYTES 640u

/* The timeouts that contribute to the in-flight time. */
enum rf_flight_cause {
	/* dm-multipath queues writes while it has no path (queue_if_no_path). */
	RF_FLIGHT_QUEUE = 0,
	/* FC, SRP, iSCSI and NVMe over Fabrics wait for a lost link to return. */
	RF_FLIGHT_LINK = 1,
	/* The device's command timeout applies again to each retry of a write. */
	RF_FLIGHT_COMMAND = 2,
	/* SCSI error handling can add a delay after each attempt of a write. */
	RF_FLIGHT_RECOVERY = 3,
	/*
	 * After an NVMe namespace loses its last path, the kernel can keep it for a while and
	 * queue its writes.
	 */
	RF_FLIGHT_REMOVAL = 4,
	RF_FLIGHT_DISCARD = 5, /* The SCSI UNMAP command has a fixed timeout. */
	RF_FLIGHT_ZEROES = 6,  /* The SCSI WRITE SAME command has a fixed timeout. */
	RF_FLIGHT_CAUSES = 7,
};

/* The reasons why a device's timeouts do not limit how long a write can stay in flight. */
enum rf_flight_unbounded {
	RF_FLIGHT_BOUNDED = 0,
	/*
	 * The driver has no known timeout (virtio-blk, xen-blkfront, rbd, loop, nbd and
	 * others).
	 */
	RF_UNBOUNDED_DRIVER = 1,
	/* The driver never enforces the command timeout (virtio-scsi, Hyper-V). */
	RF_UNBOUNDED_HYPERVISOR = 2,
	/* The stack contains md, or a device-mapper target that may queue writes. */
	RF_UNBOUNDED_STACKED = 3,
	/*
	 * The block device is, or is built on, a dm-multipath device that can retry a write
	 * without limit. This applies with several paths, and also with one path and a queueing
	 * timeout, because each reinstated path restarts that timeout.
	 */
	RF_UNBOUNDED_MULTIPATH = 4,
	RF_UNBOUNDED_NVME_MULTIPATH = 5,
	RF_UNBOUNDED_LINK = 6, /* Both link timeouts of an SRP port are disabled. */
	/*
	 * The I/O timeouts of the device and its lower layers add up to more than a node can
	 * publish on the quorum disks (RF_FLIGHT_MS_MAX, about 18 hours).
	 */
	RF_UNBOUNDED_TOO_LONG = 7,
	/* A cgroup throttles writes with io.max, io.latency or io.cost. */
	RF_UNBOUNDED_CGROUP = 8,
	RF_UNBOUNDED_UNREADABLE = 9,
};

/* Describes the longest timeout of one kind in a stack of block devices. */
struct rf_flight_part {
	/*
	 * Duration of this I/O timeout; 0 = neither the block device nor a device below it has
	 * such a timeout.
	 */
	__u64 ms;
	/*
	 * If the kernel retries a write after this timeout, the number of attempts. `ms` is
	 * then the total for all attempts. 0 means that no retries are involved.
	 */
	__u32 tries;
	char device[RF_FLIGHT_NAME_BYTES];
	/* The sysfs attribute (relative to /sys) or the multipath map that sets the timeout. */
	char setting[RF_FLIGHT_PATH_BYTES];
};

struct rf_flight {
	/*
	 * The sum of all known timeouts that can delay a write, or RF_FLIGHT_EVER if one of
	 * them is disabled. A write can take longer than this sum unless the field `unbounded`
	 * is RF_FLIGHT_BOUNDED.
	 */
	__u64 ms;
	struct rf_flight_part part[RF_FLIGHT_CAUSES];
	/* Name of the first device with an unbounded in-flight time; empty if there is none. */
	char unbounded_device[RF_FLIGHT_NAME_BYTES];
	enum rf_flight_unbounded unbounded;
	/*
	 * Name of the driver, device-mapper target or cgroup file that can delay a write
	 * indefinitely; may be empty.
	 */
	char detail[RF_FLIGHT_PATH_BYTES];
};

/*
 * This callback summarizes the table of a device-mapper device in `params`. It writes one line
 * with the name of each target type that the table uses. For a multipath target, the line also
 * contains the target's arguments. Returns 0 or -errno.
 */
typedef int (*rf_flight_table)(__u32 major, __u32 minor, char *params, size_t bytes);

/*
 * Compute the in-flight time of a device. `sysfs` is "/sys", or a copy for tests. Returns 0, or
 * -errno if the device does not exist.
 */
int rf_flight_find(const char *sysfs, __u32 major, __u32 minor, rf_flight_table table,
		   struct rf_flight *f);
/*
 * If a cgroup throttles writes to the device or to a device below it, mark the in-flight time
 * `f` as unbounded. With `root_only`, consider only the limits that apply to the root cgroup.
 */
void rf_flight_find_throttle(const char *sysfs, __u32 major, __u32 minor, bool root_only,
			     struct rf_flight *f);
/*
 * Compute the in-flight time of the device `path` on this host, without cgroup limits. Returns
 * 0 or -errno, which is -ENOTBLK if `path` is not a block device.
 */
int rf_flight_of(const char *path, struct rf_flight *f);
/*
 * Compute the in-flight time of `path` like rf_flight_of(), but include the cgroup I/O limits
 * that would apply to writes through a gate device on top of `path`. `is_stock` selects a gate
 * built from dm-flakey instead of the dm-ringfence module.
 */
int rf_flight_below_gate(const char *path, bool is_stock, struct rf_flight *f);

/* Return true if a write can stay in flight indefinitely, for any reason. */
bool rf_flight_is_unbounded(const struct rf_flight *f);
/* Return the kind of timeout that contributes most to the in-flight time. */
enum rf_flight_cause rf_flight_longest(const struct rf_flight *f);
/* Format a duration for a message, as "190 s", "250 ms" or "an unlimited time". */
void rf_flight_time(__u64 ms, char *text, size_t bytes);
/* Write a description of the timeout `cause` to `text`. */
void rf_flight_describe_cause(const struct rf_flight *f, enum rf_flight_cause cause, char *text,
			      size_t bytes);
/*
 * Formats advice on how an administrator can shorten the I/O timeout that `cause` selects. The
 * advice contains the command to run and is stored in `text`.
 */
void rf_flight_advise(const struct rf_flight *f, enum rf_flight_cause cause, char *text,
		      size_t bytes);
/*
 * Write to `text`, in at most 80 characters, why the in-flight time `f` has no upper bound.
 * Returns the remedy, a constant string of at most 55 characters.
 */
const char *rf_flight_explain_unbounded(const struct rf_flight *f, char *text, size_t bytes);

#endif
