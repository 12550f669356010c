/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Explains the write errors of a quorum disk that are not caused by the disk or its paths. */
#ifndef RF_DAEMON_LIB_AREA_WRITE_ERROR_H
#define RF_DAEMON_LIB_AREA_WRITE_ERROR_H

#include <errno.h>
#include <stddef.h>

#define RF_MOUNTED_DISK_REMEDY                                                                \
	"Unmount the device and mount its gate (fence = gate), or move the quorum area with " \
	"`ringfence change --disks`."

/* Return the cause and the remedy for a positive errno, or NULL if it has no specific cause. */
static inline const char *rf_write_error_advice(int error)
{
	switch (error) {
	case EBUSY:
		return "This kernel refuses writes to a mounted "
		       "device. " RF_MOUNTED_DISK_REMEDY;
	/* The block layer returns ENOSPC if a thin LUN cannot allocate a block (BLK_STS_NOSPC).
	 */
	case ENOSPC:
	case EDQUOT:
		return "The thin pool or filesystem that stores the disk is out of space. Add "
		       "or free space there. The nodes then resume automatically.";
	}
	return NULL;
}

#endif
