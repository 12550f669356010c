/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names and checks the shared devices of a new cluster. Functions that return int print any
 * error and return an exit code. */
#ifndef RF_TOOLS_CLI_LIB_DISK_LUNS_H
#define RF_TOOLS_CLI_LIB_DISK_LUNS_H

#include "daemon/lib/config/config.h"
#include "disk.h"

/* The length of the blank check at each end of a device, unless the area is longer. */
#define LUN_BLANK_BYTES (64ull << 20)

struct lun {
	struct disk disk; /* The open device. Messages use the name that the user has given. */
	/* The name for the configuration. If the device has a WWID, it is valid on every host.
	 */
	char shared_path[RF_CONFIG_PATH_BYTES];
};

/* Opens a block device for reading. A single path of a multipath device is refused. */
int lun_open(struct lun *lun, const char *path);
/* Fails if I/O to the device would bypass its multipath map. */
int lun_check_multipath(const char *path);
/* Fails if the device is mounted or otherwise in use on this host. */
int lun_check_unused(const char *path);
/*
 * Fails unless the start and the end of the device contain only zeros. If `own_area` is not
 * NULL, records of the quorum area with that UUID are also accepted.
 */
int lun_check_blank(const struct disk *d, const uint8_t *own_area, uint64_t area_bytes);

/* The space that a new quorum area claims. */
struct lun_area {
	uint64_t offset_bytes, bytes;
	bool is_whole; /* The area claims the device, so both of its ends are tested. */
};

/*
 * Fails unless the space contains only zeros, or the remains of a quorum area that an
 * interrupted command has left. The caller must check for an intact area. The error advises
 * `option`.
 */
int lun_check_area_blank(const struct disk *d, const struct lun_area *area, const char *option);

#endif
