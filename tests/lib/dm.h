/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * These functions control one device-mapper device through ioctls. Starting dmsetup for each
 * request would take longer than the request itself on an emulated machine.
 */
#ifndef RF_TESTS_LIB_DM_H
#define RF_TESTS_LIB_DM_H

#include <linux/dm-ioctl.h>

#define DM_DIRECTORY "/dev/mapper/"

struct dm {
	int control;
	char name[DM_NAME_LEN];
	union {
		struct dm_ioctl io;
		char bytes[4096];
	};
};

/*
 * All functions that return int return 0 or -errno. The name of a device may also be given as a
 * path in DM_DIRECTORY.
 */
int dm_open(struct dm *d, const char *name);
void dm_close(struct dm *d);
/* Loads a table of one line and activates it. */
int dm_load(struct dm *d, const char *table);
/*
 * dm_message() and dm_status() set *reply to the reply of the device-mapper target, or to "" if
 * there is none. The reply is valid until the next request.
 */
int dm_message(struct dm *d, const char *text, const char **reply);
int dm_status(struct dm *d, const char **reply);

#endif
