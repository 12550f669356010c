/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Walks the stack of a block device. The stack consists of the device, its partitions, and the
 * mapped, MD and loop devices above them. Each of these has its own page cache.
 */
#ifndef RF_DAEMON_LIB_CACHE_STACK_H
#define RF_DAEMON_LIB_CACHE_STACK_H

#include <argz.h>

#include "daemon/lib/sys/block.h"
#include "loops.h"

/* Iterates over the paths of an argz(3) vector. */
#define rf_each_path(vector, bytes, path) \
	for (const char *path = NULL; (path = argz_next(vector, bytes, path));)

/* Holds the parts of all stacks that sysfs does not show. One scan serves many walks. */
struct rf_stack_scan {
	struct rf_mounts mounts;
	struct rf_loop_devices loops;
};

/*
 * Finds the mounts of all namespaces and all loop devices. Returns 0 or -errno. The scan is
 * usable after an error too, but may be incomplete.
 */
[[nodiscard]] int rf_stack_scan_all(struct rf_stack_scan *scan);
/* Finds only the loop devices on block devices, and reads nothing in /proc. */
[[nodiscard]] int rf_stack_scan_devices(struct rf_stack_scan *scan);
void rf_stack_scan_free(struct rf_stack_scan *scan);

/* States how a device is related to the one from which the walk has reached it. */
enum rf_stack_link : uint8_t {
	RF_STACK_GIVEN, /* The walk has started here. */
	RF_STACK_PARTITION,
	RF_STACK_HOLDER,
	RF_STACK_LOOP,
	RF_STACK_PATH, /* A path of a multipath device. */
};

struct rf_stack_device {
	const struct rf_block *block; /* Is missing for a file or a removed device. */
	const char *path;             /* The device node. */
	const char *name;             /* The kernel name, or "" if `block` is missing. */
	dev_t number;                 /* Is 0 for a file. */
	enum rf_stack_link link;
	const struct rf_stack_device *origin; /* Is NULL for the given device. */
	/* The remaining members are valid only in the visitor. */
	unsigned holders, loops; /* Count the devices that are directly on this one. */
	bool has_partitions;
	int fd; /* A read-only descriptor with RF_STACK_OPEN, and otherwise -1. */
};

/* Selects what the visitor needs. A device that lacks it is not visited. */
enum rf_stack_access : uint8_t {
	RF_STACK_SYSFS, /* The walk accesses no device, so it does not block. */
	RF_STACK_NODE,  /* The device has a node in /dev. */
	RF_STACK_OPEN,  /* The walk opens the device. */
};

/* Returns 0 or -errno. -ENOENT means that the device has been removed, and is no error. */
typedef int rf_stack_visitor(const struct rf_stack_device *device, void *ctx);

struct rf_stack_walk {
	const struct rf_stack_scan *scan; /* If it is NULL, no loop device is followed. */
	enum rf_stack_access access;
	/* This optional function excludes a device and everything above it. */
	bool (*is_excluded)(const struct rf_stack_device *device);
	rf_stack_visitor *visit;
	void *ctx;
};

/*
 * Visits the stack of `path` from the top down, as a write moves. A missing path has no stack.
 * The walk continues after an error, and returns the first -errno or 0.
 */
int rf_stack_visit(const struct rf_stack_walk *walk, const char *path);
/* Visits the paths of the multipath device `path`, and their partitions. */
int rf_stack_visit_paths(const struct rf_stack_walk *walk, const char *path);

/* Returns true for a partition, and for a map that kpartx(8) has created for one. */
bool rf_stack_is_partition(const struct rf_stack_device *device);

#endif
