/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the users of the stacks of some block devices, in all namespaces. Devices are compared
 * by number, so the name of a device node does not matter.
 *
 * The search opens no device except loop devices, so a hung device does not block it. It reads
 * the descriptors of all processes, so do not call it from an event loop.
 */
#ifndef RF_DAEMON_LIB_CACHE_USERS_H
#define RF_DAEMON_LIB_CACHE_USERS_H

#include "stack.h"

#define RF_USER_TEXT_BYTES 160u

/* The search reports the first three kinds first. */
enum rf_user_kind : unsigned {
	/* A filesystem, even if it is read-only or lazily unmounted. All its mounts are one
	   user. */
	RF_USER_MOUNT = 0x1,
	/* A loop device on a device of the stack, or on a file of a filesystem there. */
	RF_USER_LOOP = 0x2,
	/* A mapped or MD device, even if it is idle. A partition is no user, but a map of
	   kpartx(8) is. */
	RF_USER_DEVICE = 0x4,
	RF_USER_SWAP = 0x8,
	/* A process with a descriptor, a shared mapping or a registered file of an io_uring. */
	RF_USER_PROCESS = 0x10,
	/*
	 * An opener of a device-mapper device that the kernel counts, but that the search
	 * cannot name. A program that opens the device during the search also appears so.
	 */
	RF_USER_HIDDEN = 0x20,
	RF_USER_ANY = 0x3f,
};

/* Identifies a user in any number of searches. It has no padding, so memcmp(3) compares it. */
struct rf_user_id {
	uint64_t device; /* The device that is used, or the stacked or loop device itself. */
	/* The start time of a process, the disk sequence number of a device, the instance of a
	 * filesystem, or 0. */
	uint64_t generation;
	pid_t pid; /* Is 0 unless the user is a process. */
	enum rf_user_kind kind;
};

struct rf_user {
	struct rf_user_id id;
	bool is_reader; /* The process or loop device cannot write. */
	/* The mount point, the name of the device, or "123 (dd)". Valid only in the visitor. */
	const char *name;
	/* For example "the mount /srv/orders", "device vg-lv" or "process 123 (dd)". */
	char text[RF_USER_TEXT_BYTES];
	/* The device of the first three kinds, and otherwise NULL. Valid only in the visitor.
	 */
	const struct rf_stack_device *device;
};

/* Returns 0 to continue, or a positive value to end the search. */
typedef int rf_user_visitor(const struct rf_user *user, void *ctx);

struct rf_user_search {
	/* An argz(3) vector. Files and missing or removed devices have no users. */
	const char *devices;
	size_t devices_bytes;
	/* The wanted values of enum rf_user_kind. The last two take most of the time. */
	unsigned kinds;
	bool includes_readers; /* Also report users with `is_reader`. */
	/* Also search the paths of a multipath device, and nodes such as /dev/sg0. */
	bool includes_paths;
	bool is_shallow; /* Report only the users of the given devices themselves. */
	/*
	 * Also search for descriptors that wait in Unix sockets, if a given device has no count
	 * of openers. This can take 50 ms, and can report a process twice. process_users.c
	 * states the limits.
	 */
	bool includes_sockets;
	/* The next three members are optional, and narrow the search. */
	const struct rf_stack_scan *scan; /* Replaces rf_stack_scan_all(). */
	bool (*is_excluded)(
		const struct rf_stack_device *device); /* See struct rf_stack_walk. */
	bool (*wants_process)(pid_t pid, void *ctx);
	rf_user_visitor *visit;
	void *ctx;
};

/*
 * Calls the visitor for each user. A process appears once for each device that it writes, and
 * once for each that it reads. Returns the visitor's positive result, 0 if the search is
 * complete, or -errno if it may have missed a user.
 */
[[nodiscard]] int rf_users_visit(const struct rf_user_search *search);

/*
 * Describes the first user that must not outlast an epoch of a volume. That is any user except
 * a reader and a stacked device, whose own users count instead. Returns false only if there is
 * certainly none. After an error, the text is "an unknown user (CAUSE)".
 */
[[nodiscard]] bool rf_users_find_leftover(const char *devices, size_t devices_bytes,
					  char text[RF_USER_TEXT_BYTES]);

#endif
